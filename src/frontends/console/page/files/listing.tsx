/** Loads the listing of a folder or of the trash, page by page and only as far as it is needed. */

import { useEffect, useRef, useState } from "preact/hooks";
import { LIST_PAGE_MAX } from "../../../../core/limits.ts";
import type { Entry, Folder } from "../../models/model.ts";
import { afterFailure, ask, type Reading } from "../common/server.ts";
import { filesChanged, useSignal } from "../common/signal.ts";
import { timeOfDay } from "../common/times.ts";

/** The first page is small, so that a folder of any size opens at once. */
export const FIRST_PAGE = 500;
/** The next page is loaded when the screen is this many rows from the last loaded one. */
export const AHEAD = 200;
/** The most entries that the browser holds of one listing, or changes in one action. */
export const LISTED_MAX = 250_000;
/** A listing of one page is reloaded at this interval. */
const AGAIN_MS = 5_000;

export interface Source {
  readonly call: "files" | "names" | "tree" | "trash";
  readonly query: Readonly<Record<string, string>>;
}

export interface ListedEntries<Item extends Entry> extends Folder {
  readonly entries: readonly Item[];
}

/** Adds the next page to a listing, or loads the first. @throws Refusal */
export async function loadNextPage<Item extends Entry>(
  { call, query }: Source,
  before: ListedEntries<Item> | undefined,
  limit = LIST_PAGE_MAX,
  signal?: AbortSignal,
): Promise<ListedEntries<Item>> {
  const page = await ask<ListedEntries<Item>>(call, { ...query, after: before?.next ?? "", limit }, { signal });
  return { ...page, entries: (before?.entries ?? []).concat(page.entries), incomplete: before?.incomplete || page.incomplete };
}

export function hasMore({ entries, next }: ListedEntries<Entry>): boolean {
  return next !== "" && entries.length < LISTED_MAX;
}

/** Loads a whole listing, up to LISTED_MAX entries. @throws Refusal */
export async function wholeListing<Item extends Entry>(source: Source, signal?: AbortSignal): Promise<ListedEntries<Item>> {
  let listed = await loadNextPage<Item>(source, undefined, undefined, signal);
  while (hasMore(listed)) listed = await loadNextPage(source, listed, undefined, signal);
  return listed;
}

/** A search ignores case, and whether accents are composed. */
export function searchable(text: string): string {
  return text.normalize().toLowerCase();
}

export interface Listing<Item extends Entry> extends Reading<ListedEntries<Item>> {
  /** The current entries, or else the stale ones. */
  readonly listed: ListedEntries<Item> | undefined;
  readonly isPolled: boolean;
}

interface Held<Item extends Entry> extends Reading<ListedEntries<Item>> {
  readonly key: string;
  /** Differs from the current one after a change, or when it is time to poll. */
  readonly generation: number;
}

/** Loads at least `wanted` entries, if there are so many. A reload replaces the old entries only when it has as many. */
export function useListing<Item extends Entry>(source: Source | undefined, wanted: number): Listing<Item> {
  const key = JSON.stringify(source) ?? "";
  const [polls, setPolls] = useState(0);
  const generation = useSignal(filesChanged) + polls;
  const [held, hold] = useState<Held<Item>>();
  const [isLoading, setLoading] = useState(false);
  const own: Held<Item> = held?.key === key ? held : { key, generation: -1, atMs: 0 };
  const { stale, answer: listed = stale } = own;
  const isDue = own.generation !== generation;
  const isShort = own.answer !== undefined && hasMore(own.answer) && own.answer.entries.length < wanted;
  const abort = useRef<AbortController | undefined>(undefined);
  useEffect(() => () => abort.current?.abort(), [key]);
  useEffect(() => {
    if (source === undefined || isLoading || !(isDue || isShort)) return;
    abort.current = new AbortController();
    const { signal } = abort.current;
    const load = async (): Promise<ListedEntries<Item>> => {
      if (!isDue) return await loadNextPage(source, listed, LIST_PAGE_MAX, signal);
      let loaded = await loadNextPage<Item>(source, undefined, FIRST_PAGE, signal);
      while (hasMore(loaded) && loaded.entries.length < (listed?.entries.length ?? 0))
        loaded = await loadNextPage(source, loaded, LIST_PAGE_MAX, signal);
      return loaded;
    };
    setLoading(true);
    load()
      .then(
        (answer) => hold({ key, generation, answer, atMs: isDue ? Date.now() : own.atMs }),
        (error: unknown) => signal.aborted || hold({ key, generation, ...afterFailure(own, error) }),
      )
      .finally(() => setLoading(false));
  }, [key, held, isLoading, isDue, isShort]);
  // The server reads the whole trash to sort it, so a large one is not polled.
  const isSmall = listed !== undefined && listed.entries.length <= FIRST_PAGE && !(source?.call === "trash" && listed.next);
  const isPolled = own.failure !== undefined || isSmall;
  useEffect(() => {
    const timer = isPolled ? setInterval(() => document.hidden || setPolls((before) => before + 1), AGAIN_MS) : undefined;
    return () => clearInterval(timer);
  }, [isPolled]);
  return { ...own, listed, isPolled };
}

/** Says why a listing may differ from what is stored. */
export function ListingLimits({ listing: { listed, isPolled, atMs } }: { readonly listing: Listing<Entry> }) {
  return (
    <>
      {listed?.incomplete ? <p class="banner warning">This list may be incomplete: {listed.incomplete}.</p> : null}
      {listed !== undefined && !isPolled && (
        <p class="row soft">
          This list is from {timeOfDay(atMs)}. It is too long to be updated by itself.
          <button type="button" class="bare" onClick={() => filesChanged.now()}>
            Update
          </button>
        </p>
      )}
    </>
  );
}
