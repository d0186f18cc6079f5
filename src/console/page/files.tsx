/** A directory, and beside it the file that was chosen. */

import { useState } from "preact/hooks";
import { shellCommand } from "../../base/shell.ts";
import { formatSize } from "../../base/units.ts";
import type { CopiesByPath, Entry, FileCopies, Folder } from "../model.ts";
import { OneFile } from "./file.tsx";
import { Command, Copies, worstCopies } from "./parts.tsx";
import { directoryOf, nameOf, routeOf } from "./routes.ts";
import { ask, useAnswer } from "./server.ts";
import { when } from "./times.ts";
import { Chooser, UploadList, useDrop, useUploads } from "./uploads.tsx";

const AGAIN_MS = 5_000;

interface FilesProps {
  /** A directory, or with `isFile` a file in it. */
  readonly path: string;
  readonly isFile: boolean;
  /** How many copies of a file a read or a write needs. */
  readonly need: number;
}

export function Files({ path, isFile, need }: FilesProps) {
  const directory = isFile ? directoryOf(path) : path;
  const [wanted, want] = useState("");
  /** Where this page and those before it begin. */
  const [pages, turnTo] = useState<readonly string[]>([""]);
  const after = pages.at(-1) ?? "";
  const { answer, failure, again } = useAnswer(after, () => ask<Folder>("files", { path: directory, after }), AGAIN_MS);
  const isLarge = pages.length > 1 || Boolean(answer?.next);
  const begin = isLarge ? wanted : "";
  const found = useAnswer(begin, async () => (begin === "" ? undefined : await ask<Folder>("names", { path: directory, begin })));
  const { uploads, start } = useUploads(again);
  const add = (files: readonly File[]): void => {
    // Some systems decompose letters such as é. Names as people type them are composed.
    void start(files.map((file) => [`${directory === "/" ? "" : directory}/${file.name.normalize("NFC")}`, file]));
  };
  useDrop(add);
  const hasWanted = ({ path }: Entry): boolean => nameOf(path).toLowerCase().includes(wanted.toLowerCase());
  const entries = found.answer?.entries ?? answer?.entries.filter(hasWanted) ?? [];
  const isSearched = answer !== undefined && (begin === "" || found.answer !== undefined);
  const hint = isLarge ? "Find by the first letters" : "Find in this folder";
  return (
    <>
      <header>
        {directory !== "/" && <Above directory={directory} />}
        <div class="row apart">
          <h1>{nameOf(directory) || "All files"}</h1>
          <div class="row">
            <a href="#/trash">Trash</a>
            <input
              type="search"
              placeholder={hint}
              aria-label={hint}
              value={wanted}
              onInput={(event) => want(event.currentTarget.value)}
            />
            <Chooser label="Upload" kind="main" isMultiple onChoose={add} />
          </div>
        </div>
      </header>
      <UploadList uploads={uploads} />
      {failure !== undefined && <p class="banner warning">{failure}</p>}
      {answer?.incomplete ? <p class="banner warning">Something may be missing here: {answer.incomplete}.</p> : null}
      {answer?.entries.length === 0 ? (
        <Empty directory={directory} />
      ) : (
        <div class={isFile ? "browser" : ""}>
          <div class="scroll">
            <Entries entries={entries} chosen={isFile ? path : ""} need={need} />
            {isSearched && entries.length === 0 && (
              <p class="soft">
                {isLarge ? `No name here begins with “${wanted}”.` : `Nothing here has “${wanted}” in its name.`}
              </p>
            )}
            {found.answer?.next ? <p class="soft">There are more. Type more of the name.</p> : null}
            {isLarge && wanted === "" && (
              <div class="row turn">
                <button type="button" disabled={pages.length === 1} onClick={() => turnTo(pages.slice(0, -1))}>
                  Previous page
                </button>
                <button type="button" disabled={!answer?.next} onClick={() => turnTo([...pages, answer?.next ?? ""])}>
                  Next page
                </button>
              </div>
            )}
          </div>
          {isFile && <OneFile path={path} need={need} onReplace={start} onChange={again} key={path} />}
        </div>
      )}
    </>
  );
}

/** The directories above this one. */
function Above({ directory }: { readonly directory: string }) {
  const parts = directory.split("/").slice(1, -1);
  return (
    <nav aria-label="Folders above" class="row">
      <a href="#/files/">All files</a>
      {parts.map((name, index) => {
        const path = `/${parts.slice(0, index + 1).join("/")}`;
        return (
          <span class="row" key={path}>
            <span class="soft">/</span>
            <a href={routeOf("files", path)}>{name}</a>
          </span>
        );
      })}
    </nav>
  );
}

function Empty({ directory }: { readonly directory: string }) {
  return (
    <div class="empty">
      <h2>No files yet</h2>
      <p class="soft">Drop files here, or store a folder from a terminal:</p>
      <Command>{shellCommand`qdfs put -r photos ${`${directory === "/" ? "" : directory}/photos`}`}</Command>
    </div>
  );
}

interface EntriesProps {
  readonly entries: readonly Entry[];
  /** The path of a file; empty: none. */
  readonly chosen: string;
  readonly need: number;
}

function Entries({ entries, chosen, need }: EntriesProps) {
  const files = entries.filter(({ isDirectory }) => !isDirectory).map(({ path }) => ["path", path] as const);
  const versions = entries.map(({ path, version }) => `${path} ${version}`).join("\n");
  const { answer: copies } = useAnswer(versions, () => ask<CopiesByPath>("copies", files), AGAIN_MS);
  return (
    <table class="entries" onKeyDown={moveFocus}>
      <thead>
        <tr>
          <th>Name</th>
          <th class="number">Size</th>
          <th class="wide">Changed</th>
          <th>Copies</th>
        </tr>
      </thead>
      <tbody>
        {entries.map(({ path, isDirectory, sizeBytes, changedAtMs }) => (
          <tr key={path}>
            <td>
              <a
                class="name"
                href={routeOf(isDirectory ? "files" : "file", path)}
                aria-current={path === chosen ? "true" : undefined}
              >
                {nameOf(path)}
                {isDirectory ? "/" : ""}
              </a>
            </td>
            <td class="number">{isDirectory ? "" : formatSize(sizeBytes)}</td>
            <td class="soft wide">{changedAtMs > 0 ? when(changedAtMs) : ""}</td>
            <td>
              <CountedCopies found={copies?.[path]} need={need} />
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function CountedCopies({ found, need: copiesNeeded }: { readonly found: FileCopies | undefined; readonly need: number }) {
  if (found === undefined) return null;
  const copies = worstCopies(found);
  const { shards } = found;
  const need = shards !== null && shards.fewest < shards.k + shards.m ? shards.k : copiesNeeded;
  const current = copies.filter(({ state }) => state === "current").length;
  return (
    <span class="state">
      <Copies copies={copies} need={need} />
      <small class={current < need ? "warning" : "soft"}>
        {current} of {copies.length}
      </small>
    </span>
  );
}

/** The arrow keys go from name to name. */
function moveFocus(event: KeyboardEvent & { readonly currentTarget: HTMLElement }): void {
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  if (step === undefined) return;
  event.preventDefault();
  const names = [...event.currentTarget.querySelectorAll<HTMLElement>(".name")];
  names[names.findIndex((name) => name.matches(":focus")) + step]?.focus();
}
