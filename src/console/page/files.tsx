/** The file browser: a directory listing, and the details of the selected file beside it. */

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
  /** The listing cursors of the current page and of all earlier pages. */
  const [pages, turnTo] = useState<readonly string[]>([""]);
  const after = pages.at(-1) ?? "";
  const { answer, failure, again } = useAnswer(after, () => ask<Folder>("files", { path: directory, after }), AGAIN_MS);
  const isLarge = pages.length > 1 || Boolean(answer?.next);
  const begin = isLarge ? wanted : "";
  const found = useAnswer(begin, async () => (begin === "" ? undefined : await ask<Folder>("names", { path: directory, begin })));
  const { uploads, start } = useUploads(again);
  const add = (files: readonly File[]): void => {
    // Some systems store letters such as é decomposed (NFD), but users type them composed (NFC).
    void start(files.map((file) => [`${directory === "/" ? "" : directory}/${file.name.normalize("NFC")}`, file]));
  };
  useDrop(add);
  const hasWanted = ({ path }: Entry): boolean => nameOf(path).toLowerCase().includes(wanted.toLowerCase());
  const entries = found.answer?.entries ?? answer?.entries.filter(hasWanted) ?? [];
  const isSearched = answer !== undefined && (begin === "" || found.answer !== undefined);
  const hint = isLarge ? "Search by prefix" : "Search this folder";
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
      {answer?.incomplete ? <p class="banner warning">This list may be incomplete: {answer.incomplete}.</p> : null}
      {answer?.entries.length === 0 ? (
        <Empty directory={directory} />
      ) : (
        <div class={isFile ? "browser" : ""}>
          <div class="scroll">
            <Entries entries={entries} chosen={isFile ? path : ""} need={need} />
            {entries.some(({ isDirectory }) => !isDirectory) && (
              <p class="copies-legend soft">
                Each square is a copy or a shard: filled if current, half filled if outdated, empty if missing, and crossed out if
                unreachable. The line below the squares marks a quorum.
              </p>
            )}
            {isSearched && entries.length === 0 && (
              <p class="soft">
                {isLarge ? `No name here begins with “${wanted}”.` : `Nothing here has “${wanted}” in its name.`}
              </p>
            )}
            {found.answer?.next ? <p class="soft">There are more matches. Type more of the name.</p> : null}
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

/** Breadcrumb links to the parent directories. */
function Above({ directory }: { readonly directory: string }) {
  const parts = directory.split("/").slice(1, -1);
  return (
    <nav aria-label="Breadcrumb" class="row">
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
      <p class="soft">Drop files here, or upload a folder from a terminal:</p>
      <Command>{shellCommand`qdfs put -r photos ${`${directory === "/" ? "" : directory}/photos`}`}</Command>
    </div>
  );
}

interface EntriesProps {
  readonly entries: readonly Entry[];
  /** The path of the selected file, or empty if none is selected. */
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
          <th class="wide">Modified</th>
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
                {isDirectory && <FolderIcon />}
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

function FolderIcon() {
  return (
    <svg class="folder" width="14" height="12" viewBox="0 0 14 12" aria-hidden="true">
      <path d="M0 1h5l1.5 2H14v8H0Z" fill="currentColor" />
    </svg>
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

/** Moves the focus to the next or previous row when an arrow key is pressed. */
function moveFocus(event: KeyboardEvent & { readonly currentTarget: HTMLElement }): void {
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  if (step === undefined) return;
  event.preventDefault();
  const names = [...event.currentTarget.querySelectorAll<HTMLElement>(".name")];
  names[names.findIndex((name) => name.matches(":focus")) + step]?.focus();
}
