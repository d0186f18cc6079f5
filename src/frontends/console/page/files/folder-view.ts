/** The state of the file browser: which entries of a folder are loaded, searched for, sorted and selected. */

import { useEffect, useMemo, useState } from "preact/hooks";
import type { Entry } from "../../models/model.ts";
import { storedName } from "../../models/places.ts";
import { nameOf } from "../common/routes.ts";
import { type Order, sorted } from "./entries.tsx";
import { AHEAD, FIRST_PAGE, hasMore, LISTED_MAX, type Listing, searchable, useListing } from "./listing.tsx";

export const NOTHING: ReadonlySet<string> = new Set();

export interface FolderView {
  readonly listing: Listing<Entry>;
  readonly isEmpty: boolean;
  readonly isLarge: boolean;
  /** The rest of the folder is being loaded, in order to sort or select all of it. */
  readonly isLoading: boolean;
  /** The entries that match the search, in order. */
  readonly entries: readonly Entry[];
  readonly search: string;
  readonly order: Order;
  /** The stored names of the selected entries, and those entries. */
  readonly selected: ReadonlySet<string>;
  readonly chosen: readonly Entry[];
  searchFor(text: string): void;
  sortBy(order: Order): void;
  select(names: ReadonlySet<string>): void;
  selectAll(): void;
  /** Reports how far down the user has scrolled. */
  reach(row: number): void;
}

export function useFolderView(directory: string): FolderView {
  const [search, setSearch] = useState("");
  const [order, setOrder] = useState<Order>({ by: "name", isDescending: false });
  const [selected, select] = useState(NOTHING);
  const [isSelectingAll, setSelectingAll] = useState(false);
  const [reached, reach] = useState(0);
  // The server lists by name, so any other order needs all entries.
  const needsAll = isSelectingAll || order.by !== "name" || order.isDescending;
  const { listing, isLarge, matches } = useFolder(directory, search, needsAll ? LISTED_MAX : reached + AHEAD);
  const { listed } = listing;
  const isLoading = listed !== undefined && needsAll && hasMore(listed);
  const entries = useMemo(() => sorted(matches, order, isLarge), [matches, order, isLarge]);
  const chosen = useMemo(
    () => (selected.size === 0 ? [] : entries.filter((one) => selected.has(storedName(one)))),
    [entries, selected],
  );
  useEffect(() => {
    if (!isSelectingAll || listed === undefined || isLoading) return;
    select(new Set(entries.map(storedName)));
    setSelectingAll(false);
  }, [isSelectingAll, isLoading, entries]);
  const searchFor = (text: string): void => {
    setSearch(text);
    select(NOTHING);
    setSelectingAll(false);
  };
  // The headings stay in sight, so they can be clicked far down the list.
  const sortBy = (next: Order): void => {
    setOrder(next);
    scrollTo(0, 0);
  };
  const isEmpty = listed?.entries.length === 0 && search === "" && !listed.incomplete;
  const actions = { searchFor, sortBy, select, selectAll: () => setSelectingAll(true), reach };
  return { listing, isEmpty, isLarge, isLoading, entries, search, order, selected, chosen, ...actions };
}

/** A small folder is searched in the browser, for any part of a name. A large one is searched by the server, for a prefix. */
function useFolder(path: string, search: string, wanted: number) {
  const all = useListing({ call: "files", query: { path } }, search === "" ? wanted : 0);
  const isLarge = all.listed !== undefined && (all.listed.next !== "" || all.listed.entries.length > FIRST_PAGE);
  const isRemote = isLarge && search !== "";
  // With a "/", the server would list a subfolder, whose entries would look like those of this folder.
  const [begin = ""] = search.split("/");
  const found = useListing(
    isRemote ? { call: "names", query: { path, begin } } : undefined,
    begin === search ? wanted : LISTED_MAX,
  );
  const listing = isRemote ? found : all;
  const { listed } = listing;
  const matches = useMemo(() => {
    const entries = listed?.entries ?? [];
    if (search === "" || (isRemote && begin === search)) return entries;
    return entries.filter((one) => searchable(nameOf(one.path) + (one.isDirectory ? "/" : "")).includes(searchable(search)));
  }, [listed, search]);
  return { listing, isLarge, matches };
}
