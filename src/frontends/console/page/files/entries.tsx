/** The table of a folder's entries, with sorting and selection. */

import { useEffect, useRef, useState } from "preact/hooks";
import { formatSize } from "../../../../core/base/units.ts";
import type { CopiesByPath, Entry, FileCopies } from "../../models/model.ts";
import { isBucket, storedName } from "../../models/places.ts";
import { Icon, iconOfFile } from "../common/icons.tsx";
import { Copies, ExactName, worstCopies } from "../common/parts.tsx";
import { directoryOf, nameOf, routeOf } from "../common/routes.ts";
import { ask, useAnswer } from "../common/server.ts";
import { when } from "../common/times.ts";
import { PublicBadge } from "../sharing/public.tsx";
import { FolderSize } from "./folder-size.tsx";
import { focusRow, ROW_PX, useRowRange } from "./rows.ts";

const AGAIN_MS = 5_000;
/** The copies of rows are requested once scrolling has paused for this long. */
const PAUSE_MS = 150;
/** Limits of one request for copies. Reverse proxies refuse URLs of more than about 8 KiB. */
const [COPIES_MAX, QUERY_LENGTH_MAX] = [100, 6_000];

export interface Order {
  readonly by: "name" | "size" | "time";
  readonly isDescending: boolean;
}

const NAMES = new Intl.Collator(undefined, { numeric: true });

/** Puts buckets and folders first. By name, a large folder keeps the server's order, so that loading more moves no row. */
export function sorted(entries: readonly Entry[], { by, isDescending }: Order, isLarge: boolean): readonly Entry[] {
  if (by === "name" && isLarge) return isDescending ? entries.toReversed() : entries;
  const compare = {
    name: (a: Entry, b: Entry) => NAMES.compare(a.path, b.path),
    size: (a: Entry, b: Entry) => a.sizeBytes - b.sizeBytes,
    time: (a: Entry, b: Entry) => a.changedAtMs - b.changedAtMs,
  }[by];
  const rank = (entry: Entry): number => Number(entry.isDirectory) + Number(isBucket(entry));
  return entries.toSorted((a, b) => rank(b) - rank(a) || (isDescending ? -1 : 1) * compare(a, b));
}

interface EntriesProps {
  readonly entries: readonly Entry[];
  /** False while the folder has more entries than are loaded. */
  readonly isComplete: boolean;
  /** The path of the file whose details are open, or empty. */
  readonly opened: string;
  /** How many copies a read or a write needs. With 0, copies are not shown. */
  readonly need: number;
  readonly order: Order;
  readonly onOrder: (order: Order) => void;
  /** The stored names of the selected entries. */
  readonly selected: ReadonlySet<string>;
  readonly onSelect: (selected: ReadonlySet<string>) => void;
  readonly onSelectAll: () => void;
  /** Called with the number of rows up to the last rendered one. */
  readonly onReach: (count: number) => void;
}

export function Entries(props: EntriesProps) {
  const { entries, isComplete, opened, need, selected, onSelect, onReach } = props;
  const body = useRef<HTMLTableSectionElement>(null);
  const [from, to] = useRowRange(body, entries.length);
  useEffect(() => onReach(to), [to]);
  const shown = entries.slice(from, to);
  const copies = useCopies(need === 0 ? [] : shown);
  const anchor = useRef(0);
  const toggle = (index: number, isRange: boolean): void => {
    const [clicked, next] = [entries[index], new Set(selected)];
    const isOn = clicked !== undefined && !selected.has(storedName(clicked));
    const other = isRange ? anchor.current : index;
    for (const entry of entries.slice(Math.min(index, other), Math.max(index, other) + 1))
      next[isOn ? "add" : "delete"](storedName(entry));
    anchor.current = index;
    onSelect(next);
  };
  const pressed = (event: KeyboardEvent): void => {
    const row = event.target instanceof Element ? event.target.closest<HTMLElement>("[data-row]") : null;
    if (row === null) return;
    const index = Number(row.dataset.row);
    const page = Math.floor(innerHeight / ROW_PX) - 3;
    const step = { ArrowDown: 1, ArrowUp: -1, PageDown: page, PageUp: -page, Home: -index, End: entries.length }[event.key];
    if (step !== undefined) focusRow(body.current, Math.max(0, Math.min(entries.length - 1, index + step)));
    else if (event.key === " " && event.target instanceof HTMLAnchorElement) toggle(index, event.shiftKey);
    else return;
    event.preventDefault();
  };
  // When the details of a file are closed, its row gets the focus back.
  const before = useRef(opened);
  useEffect(() => {
    const index = opened === "" ? entries.findIndex(({ path, isDirectory }) => !isDirectory && path === before.current) : -1;
    if (index !== -1) focusRow(body.current, index);
    before.current = opened;
  }, [opened]);
  return (
    <table class="entries" aria-rowcount={isComplete ? entries.length + 1 : -1} onKeyDown={pressed}>
      <Head {...props} />
      <tbody ref={body}>
        <Gap rows={from} />
        {shown.map((entry, at) => {
          const { path, isDirectory, sizeBytes, changedAtMs } = entry;
          const name = nameOf(path) + (isDirectory ? "/" : "");
          return (
            <tr key={storedName(entry)} data-row={from + at} aria-rowindex={from + at + 2}>
              <td class="select">
                <label>
                  <input
                    type="checkbox"
                    aria-label={`Select ${name}`}
                    checked={selected.has(storedName(entry))}
                    onClick={({ shiftKey }) => toggle(from + at, shiftKey)}
                  />
                </label>
              </td>
              <td>
                <div class="labelled">
                  <a
                    class="name"
                    href={routeOf(isDirectory ? "files" : "file", path)}
                    title={name}
                    aria-current={!isDirectory && path === opened ? "true" : undefined}
                  >
                    <Icon name={isBucket(entry) ? "bucket" : isDirectory ? "folder" : iconOfFile(name)} />
                    <ExactName name={name} />
                  </a>
                  <PublicBadge name={storedName(entry)} />
                  {directoryOf(path) === "/" && !isBucket(entry) && (
                    <span class="badge">{isDirectory ? "Invalid bucket name" : "Not in a bucket"}</span>
                  )}
                </div>
              </td>
              <td class="number">{isDirectory ? <FolderSize path={path} key={path} /> : formatSize(sizeBytes)}</td>
              <td class="soft time">{changedAtMs > 0 ? when(changedAtMs) : ""}</td>
              {need > 0 && <td class="wide">{!isDirectory && <CountedCopies found={copies[path]} need={need} />}</td>}
            </tr>
          );
        })}
        <Gap rows={entries.length - to} />
      </tbody>
    </table>
  );
}

function Head({ entries, isComplete, need, order, onOrder, selected, onSelect, onSelectAll }: EntriesProps) {
  const isAll = isComplete && entries.length > 0 && selected.size >= entries.length;
  const column = (by: Order["by"], label: string, kind: string) => {
    const isOwn = order.by === by;
    return (
      <th class={kind} aria-sort={isOwn ? (order.isDescending ? "descending" : "ascending") : undefined}>
        <button type="button" onClick={() => onOrder({ by, isDescending: isOwn ? !order.isDescending : by !== "name" })}>
          {label}
        </button>
      </th>
    );
  };
  return (
    <thead>
      <tr aria-rowindex={1}>
        <td class="select">
          <label>
            <input
              type="checkbox"
              aria-label="Select all"
              checked={isAll}
              indeterminate={selected.size > 0 && !isAll}
              onClick={() => (isAll ? onSelect(new Set()) : onSelectAll())}
            />
          </label>
        </td>
        {column("name", "Name", "")}
        {column("size", "Size", "number size")}
        {column("time", "Modified", "time")}
        {need > 0 && <th class="wide count">Copies</th>}
      </tr>
    </thead>
  );
}

/** Takes the place of the rows that are not rendered. */
function Gap({ rows }: { readonly rows: number }) {
  if (rows === 0) return null;
  // biome-ignore lint/a11y/noAriaHiddenOnFocusable: the row is empty, and cannot get the focus
  return <tr class="gap" aria-hidden="true" style={{ height: `${rows * ROW_PX}px` }} />;
}

/** The copies of the rendered files. Those of the previous rows stay until the answer arrives. */
function useCopies(shown: readonly Entry[]): CopiesByPath {
  const files = shown.filter(({ isDirectory }) => !isDirectory);
  const wanted = files.map(({ path, version }) => `${path} ${version}`).join("\n");
  const [key, setKey] = useState(wanted);
  useEffect(() => {
    const timer = setTimeout(() => setKey(wanted), PAUSE_MS);
    return () => clearTimeout(timer);
  }, [wanted]);
  const { answer, failure } = useAnswer(key, () => copiesOf(files), AGAIN_MS);
  const last = useRef<CopiesByPath>({});
  last.current = failure === undefined ? (answer ?? last.current) : {};
  return last.current;
}

async function copiesOf(files: readonly Entry[]): Promise<CopiesByPath> {
  const query = files.map(({ path }) => ["path", path] as [string, string]);
  if (files.length === 0) return {};
  if (files.length === 1 || (files.length <= COPIES_MAX && String(new URLSearchParams(query)).length <= QUERY_LENGTH_MAX))
    return await ask<CopiesByPath>("copies", query);
  const half = Math.floor(files.length / 2);
  return { ...(await copiesOf(files.slice(0, half))), ...(await copiesOf(files.slice(half))) };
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
