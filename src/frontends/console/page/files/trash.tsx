/** The deleted files below a folder, which can be restored or deleted permanently. */

import { useState } from "preact/hooks";
import { isMarker, markerOf, unmarked } from "../../../../core/base/register-name.ts";
import { formatCount, formatMany, formatSize } from "../../../../core/base/units.ts";
import type { FolderRights, TrashEntry } from "../../models/file-model.ts";
import { Icon, iconOfFile } from "../common/icons.tsx";
import { Loaded } from "../common/loaded.tsx";
import { ExactName } from "../common/parts.tsx";
import { directoryOf, routeOf } from "../common/routes.ts";
import { useSession } from "../common/session.ts";
import { when } from "../common/times.ts";
import { formatTotal } from "./file-dialogs.tsx";
import { Above } from "./files.tsx";
import { useFolderRights } from "./folder-rights.ts";
import { formatItems } from "./jobs.tsx";
import { hasMore, LISTED_MAX, type ListedEntries, ListingLimits, searchable, useListing } from "./listing.tsx";
import { type Choice, TrashButton, TrashDialog, wholeTrash } from "./trash-actions.tsx";

const SHOWN_STEP = 100;

/** A file that is restored and deleted again is no longer selected. */
function keyOf({ path, version }: TrashEntry): string {
  return `${version}${path}`;
}

function searchStatus(listed: ListedEntries<TrashEntry>, found: readonly TrashEntry[]): string {
  if (hasMore(listed)) return "Searching …";
  return `Found ${formatItems(found)}${listed.next === "" ? "" : ` among the first ${formatCount(LISTED_MAX)}`}.`;
}

export function Trash({ path }: { readonly path: string }) {
  const [shown, show] = useState(SHOWN_STEP);
  const [choice, choose] = useState<Choice>();
  const [search, setSearch] = useState<string>();
  const [selection, select] = useState<ReadonlySet<string>>(new Set());
  const wanted = searchable(search?.trim() ?? "");
  const { isOperator } = useSession();
  const [withMoved, setWithMoved] = useState(false);
  // The server reads the whole trash for each sorted page. A search needs all pages, so it sorts them here.
  const query = { path, ...(wanted === "" && { newestFirst: "" }), ...(withMoved && { withMoved: "" }) };
  const listing = useListing<TrashEntry>({ call: "trash", query }, wanted === "" ? shown : LISTED_MAX);
  const { listed } = listing;
  const entries = (listed?.entries ?? [])
    .filter((entry) => searchable(entry.path).includes(wanted))
    .sort((a, b) => b.changedAtMs - a.changedAtMs);
  const visible = entries.slice(0, shown);
  const isCut = listed !== undefined && (entries.length > shown || hasMore(listed));
  const offersAll = wanted === "" && !withMoved;
  const selected = visible.filter((entry) => selection.has(keyOf(entry)));
  const toggle = (entry: TrashEntry): void => {
    const changed = new Set(selection);
    if (!changed.delete(keyOf(entry))) changed.add(keyOf(entry));
    select(changed);
  };
  const rights = useFolderRights(path);
  // A field that was just cleared keeps its focus while the list is loaded again.
  const isSearching = search !== undefined && (search !== "" || listed === undefined);
  return (
    <div class="files">
      <header>
        <Above path={markerOf(path)} />
        <div class="row apart">
          <h1>Trash</h1>
          {(entries.length > 0 || isSearching) && (
            <div class="row tools">
              <input
                type="search"
                placeholder="Search the trash"
                aria-label="Search the trash"
                value={search ?? ""}
                onInput={(event) => setSearch(event.currentTarget.value)}
              />
              {rights.mayWrite && offersAll && (
                <button type="button" aria-haspopup="dialog" onClick={() => choose(wholeTrash("restore", path))}>
                  Restore all
                </button>
              )}
              {rights.mayPurge && offersAll && (
                <button
                  type="button"
                  class="destructive"
                  aria-haspopup="dialog"
                  onClick={() => choose(wholeTrash("purge", path))}
                >
                  Empty trash
                </button>
              )}
            </div>
          )}
        </div>
        <p class="soft">
          Deleted files{path === "/" ? "" : ` of ${path} and its subfolders`}, most recently deleted first.{" "}
          {!isOperator && "In a bucket without versioning, you see only those that you may delete. "}
          {path !== "/" && <a href="#/trash">Show all deleted files</a>}
        </p>
        {isOperator && (
          <label class="check">
            <input type="checkbox" checked={withMoved} onChange={() => setWithMoved(!withMoved)} />
            Also show the old names of moved files
          </label>
        )}
      </header>
      {choice !== undefined && <TrashDialog choice={choice} onClose={() => choose(undefined)} />}
      <Loaded from={listing}>
        {({ entries: all, incomplete }) =>
          all.length === 0 &&
          !incomplete && <p>{isOperator ? "The trash is empty." : "There are no deleted files here that you may see."}</p>
        }
      </Loaded>
      <ListingLimits listing={listing} />
      {wanted !== "" && listed !== undefined && <p role="status">{searchStatus(listed, entries)}</p>}
      {visible.length > 0 && (
        <Selection
          selected={selected}
          isAll={selected.length === visible.length}
          onChoose={choose}
          rights={rights}
          onSelectAll={(isOn) => select(new Set(isOn ? visible.map(keyOf) : []))}
        />
      )}
      {isCut && <PartSelected selected={selected.length} shown={visible.length} offersAll={offersAll} />}
      <ul class="list deleted">
        {visible.map((entry) => (
          <Deleted
            entry={entry}
            shownFolder={path}
            onChoose={choose}
            rights={rights}
            isSelected={selection.has(keyOf(entry))}
            onToggle={() => toggle(entry)}
            key={keyOf(entry)}
          />
        ))}
      </ul>
      {isCut && (
        <div>
          <button type="button" onClick={() => show(shown + SHOWN_STEP)}>
            Show more
          </button>
        </div>
      )}
    </div>
  );
}

/** Says that all rows are not all files. */
function PartSelected({
  selected,
  shown,
  offersAll,
}: {
  readonly selected: number;
  readonly shown: number;
  readonly offersAll: boolean;
}) {
  if (selected === 0 || selected < shown) return null;
  return (
    <p class="banner" role="status">
      There are more deleted files than the {formatCount(shown)} that are shown and selected.
      {offersAll && " The buttons beside the search field act on all of them."}
    </p>
  );
}

interface SelectionProps {
  readonly selected: readonly TrashEntry[];
  readonly isAll: boolean;
  readonly rights: FolderRights;
  readonly onSelectAll: (isOn: boolean) => void;
  readonly onChoose: (choice: Choice) => void;
}

function Selection({ selected, isAll, rights, onSelectAll, onChoose }: SelectionProps) {
  return (
    <div class={`selection${selected.length > 0 ? " active" : ""}`}>
      <label class="check">
        <input type="checkbox" checked={isAll} onChange={() => onSelectAll(!isAll)} />
        Select all shown
      </label>
      {selected.length > 0 && (
        <div class="row">
          <span class="soft wide">
            {selected.some(({ path }) => isMarker(path)) ? formatMany(selected.length, "item") : formatTotal(selected)}
          </span>
          {rights.mayWrite && <TrashButton action="restore" entries={selected} isSelection onChoose={onChoose} />}
          {rights.mayPurge && <TrashButton action="purge" entries={selected} isSelection onChoose={onChoose} />}
        </div>
      )}
    </div>
  );
}

interface DeletedProps {
  readonly entry: TrashEntry;
  readonly rights: FolderRights;
  readonly isSelected: boolean;
  readonly onToggle: () => void;
  /** The folder whose trash the page shows. */
  readonly shownFolder: string;
  readonly onChoose: (choice: Choice) => void;
}

function Deleted({ entry, rights, isSelected, onToggle, shownFolder, onChoose }: DeletedProps) {
  const { path, sizeBytes, changedAtMs, expiresAtMs, by, isMoved } = entry;
  const isFile = unmarked(path) === path;
  const folder = isFile ? directoryOf(path) : unmarked(path);
  const name = <ExactName name={path} />;
  const expiry =
    expiresAtMs === null
      ? "Kept by versioning"
      : expiresAtMs > Date.now()
        ? `Expires ${when(expiresAtMs)}`
        : "Expires at any moment";
  return (
    <li>
      <input type="checkbox" aria-label={`Select ${path}`} checked={isSelected} onChange={onToggle} />
      <Icon name={isFile ? iconOfFile(path) : "folder"} />
      <span>
        {isFile ? <a href={routeOf("file", path)}>{name}</a> : name}
        <small>
          {isFile ? formatSize(sizeBytes) : "Folder"}, {isMoved ? "moved or renamed" : "deleted"} {when(changedAtMs)}
          {by && ` by ${by}`}. {expiry}
          {entry.mayExpireEarlier && ", unless a lifecycle rule deletes it earlier"}.
          {entry.coversDeleted && " An earlier file of this name is in the trash, too. To list it, hide the old names."}
          {entry.isInHistory && " The bucket's history keeps it."}{" "}
          {markerOf(folder) !== markerOf(shownFolder) && (
            <a href={routeOf("trash", folder)} aria-label={`Show only this folder: ${folder}`}>
              Show only this folder
            </a>
          )}
        </small>
      </span>
      <div class="row">
        {rights.mayWrite && <TrashButton action="restore" entries={[entry]} onChoose={onChoose} />}
        {rights.mayPurge && <TrashButton action="purge" entries={[entry]} onChoose={onChoose} />}
      </div>
    </li>
  );
}
