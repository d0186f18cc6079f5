/** The deleted files below a folder, which can be restored or deleted permanently. */

import { useState } from "preact/hooks";
import { markerOf, unmarked } from "../../../../core/base/register-name.ts";
import { formatCount, formatSize } from "../../../../core/base/units.ts";
import type { FolderRights, TrashEntry } from "../../models/file-model.ts";
import { Confirmation, ConfirmButton } from "../common/dialog.tsx";
import { Icon, iconOfFile } from "../common/icons.tsx";
import { Loaded } from "../common/loaded.tsx";
import { ExactName } from "../common/parts.tsx";
import { routeOf } from "../common/routes.ts";
import { useAnswer } from "../common/server.ts";
import { useSession } from "../common/session.ts";
import { when } from "../common/times.ts";
import { formatTotal, Notice, useClosing } from "./file-dialogs.tsx";
import { Above } from "./files.tsx";
import { useFolderRights } from "./folder-rights.ts";
import { announce, formatItems, startJob } from "./jobs.tsx";
import { hasMore, LISTED_MAX, ListingLimits, searchable, useListing, wholeListing } from "./listing.tsx";

const SHOWN_STEP = 100;
const ABOUT_SPACE = "Disk space is freed later, in the background. An administrator can free it at once on the bucket's page.";

function restore(entries: readonly TrashEntry[]): void {
  startJob({ call: "restore-files", items: entries.map(({ path }) => ({ path })), doing: "Restoring", done: () => "restored" });
}

function purge(entries: readonly TrashEntry[]): void {
  const items = entries.map(({ path, version }) => ({ path, version }));
  startJob({ call: "purge-files", items, doing: "Deleting", done: () => "permanently deleted" });
}

/** A file that is restored and deleted again is no longer selected. */
function keyOf({ path, version }: TrashEntry): string {
  return `${version}${path}`;
}

export function Trash({ path }: { readonly path: string }) {
  const [shown, show] = useState(SHOWN_STEP);
  const [open, setOpen] = useState<"restore" | "purge">();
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
              {rights.mayWrite && wanted === "" && !withMoved && (
                <button type="button" aria-haspopup="dialog" onClick={() => setOpen("restore")}>
                  Restore all
                </button>
              )}
              {rights.mayPurge && wanted === "" && !withMoved && (
                <button type="button" class="destructive" aria-haspopup="dialog" onClick={() => setOpen("purge")}>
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
      {open !== undefined && <WholeTrash path={path} action={open} onClose={() => setOpen(undefined)} />}
      <Loaded from={listing}>
        {({ entries: all, incomplete }) =>
          all.length === 0 &&
          !incomplete && <p>{isOperator ? "The trash is empty." : "There are no deleted files here that you may see."}</p>
        }
      </Loaded>
      <ListingLimits listing={listing} />
      {wanted !== "" && listed !== undefined && (
        <p role="status">
          {hasMore(listed)
            ? "Searching …"
            : `Found ${formatItems(entries)}${listed.next === "" ? "" : ` among the first ${formatCount(LISTED_MAX)}`}.`}
        </p>
      )}
      {visible.length > 0 && (
        <Selection
          selected={selected}
          isAll={selected.length === visible.length}
          rights={rights}
          onSelectAll={(isOn) => select(new Set(isOn ? visible.map(keyOf) : []))}
        />
      )}
      <ul class="list deleted">
        {visible.map((entry) => (
          <Deleted
            entry={entry}
            rights={rights}
            isSelected={selection.has(keyOf(entry))}
            onToggle={() => toggle(entry)}
            key={keyOf(entry)}
          />
        ))}
      </ul>
      {listed !== undefined && (entries.length > shown || hasMore(listed)) && (
        <div>
          <button type="button" onClick={() => show(shown + SHOWN_STEP)}>
            Show more
          </button>
        </div>
      )}
    </div>
  );
}

interface SelectionProps {
  readonly selected: readonly TrashEntry[];
  readonly isAll: boolean;
  readonly rights: FolderRights;
  readonly onSelectAll: (isOn: boolean) => void;
}

function Selection({ selected, isAll, rights, onSelectAll }: SelectionProps) {
  return (
    <div class={`selection${selected.length > 0 ? " active" : ""}`}>
      <label class="check">
        <input type="checkbox" checked={isAll} onChange={() => onSelectAll(!isAll)} />
        Select all shown
      </label>
      {selected.length > 0 && (
        <div class="row">
          <span class="soft wide">{formatTotal(selected)}</span>
          {rights.mayWrite && (
            <button type="button" onClick={() => restore(selected)}>
              Restore selected
            </button>
          )}
          {rights.mayPurge && <PurgeButton label="Delete selected" entries={selected} />}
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
}

function Deleted({ entry, rights, isSelected, onToggle }: DeletedProps) {
  const { path, sizeBytes, changedAtMs, expiresAtMs, by, isMoved } = entry;
  const isFile = unmarked(path) === path;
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
          {formatSize(sizeBytes)}, {isMoved ? "moved or renamed" : "deleted"} {when(changedAtMs)}
          {by && ` by ${by}`}. {expiry}
          {entry.mayExpireEarlier && ", unless a lifecycle rule deletes it earlier"}.
          {entry.isInHistory && " The bucket's history keeps it."}
        </small>
      </span>
      <div class="row">
        {rights.mayWrite && (
          <button type="button" aria-label={`Restore ${path}`} onClick={() => restore([entry])}>
            Restore
          </button>
        )}
        {rights.mayPurge && <PurgeButton label="Delete" entries={[entry]} />}
      </div>
    </li>
  );
}

function aboutHistory(entries: readonly TrashEntry[]): string {
  const kept = formatItems(entries.filter(({ isInHistory }) => isInHistory));
  return `${kept} cannot be deleted permanently yet, because a bucket's history keeps all that was deleted within its period.`;
}

interface PurgeProps {
  readonly label: "Delete" | "Delete selected";
  readonly entries: readonly TrashEntry[];
}

function PurgeButton({ label, entries }: PurgeProps) {
  const free = entries.filter(({ isInHistory }) => !isInHistory);
  if (free.length === 0) return null;
  const subject = label === "Delete" ? (free[0]?.path ?? "") : formatItems(free);
  return (
    <ConfirmButton
      label={label}
      subject={subject}
      title={`Delete ${subject} permanently?`}
      action="Delete permanently"
      undo={null}
      onConfirm={() => purge(free)}
    >
      <p>This deletes all versions, except for those that object lock protects.</p>
      {free.length < entries.length && <p>{aboutHistory(entries)}</p>}
      <p class="soft">{ABOUT_SPACE}</p>
    </ConfirmButton>
  );
}

interface WholeTrashProps {
  readonly path: string;
  readonly action: "restore" | "purge";
  readonly onClose: () => void;
}

/** Restores or purges exactly the files that it has counted for the question. */
function WholeTrash({ path, action, onClose }: WholeTrashProps) {
  const signal = useClosing();
  const { answer, failure } = useAnswer(path, () => wholeListing<TrashEntry>({ call: "trash", query: { path } }, signal));
  const [withVersioned, setWithVersioned] = useState(false);
  const [withMoved, setWithMoved] = useState(false);
  const title = `${action === "purge" ? "Empty" : "Restore everything in"} the trash${path === "/" ? "" : ` of ${path}`}?`;
  if (answer === undefined) return <Notice title={title} text={failure ?? "Counting the files …"} onClose={onClose} />;
  const { entries, next, incomplete } = answer;
  const rest = (next !== "" || incomplete !== "") && (
    <p>The trash may have more files, because {incomplete || `only the first ${formatCount(LISTED_MAX)} are counted`}.</p>
  );
  const moved = entries.filter(({ isMoved }) => isMoved);
  const restored = withMoved ? entries : entries.filter(({ isMoved }) => !isMoved);
  if (action === "restore")
    return (
      <Confirmation
        title={title}
        action="Restore all"
        undo="You can delete the files again."
        onConfirm={() => (restored.length > 0 ? restore(restored) : announce("Nothing was restored."))}
        onClose={onClose}
      >
        <p>This restores {formatTotal(restored)}.</p>
        {moved.length > 0 && (
          <label class="check">
            <input type="checkbox" checked={withMoved} onChange={() => setWithMoved(!withMoved)} />
            Also restore what was moved or renamed ({formatItems(moved)})
          </label>
        )}
        {rest}
      </Confirmation>
    );
  const free = entries.filter(({ isInHistory }) => !isInHistory);
  if (free.length === 0 && entries.length > 0) return <Notice title={title} text={aboutHistory(entries)} onClose={onClose} />;
  const versioned = free.filter(({ isVersioned }) => isVersioned);
  const chosen = withVersioned ? free : free.filter(({ isVersioned }) => !isVersioned);
  const confirm = (): void => (chosen.length > 0 ? purge(chosen) : announce("Nothing was deleted."));
  return (
    <Confirmation title={title} action="Delete permanently" undo={null} onConfirm={confirm} onClose={onClose}>
      <p>This deletes {formatTotal(chosen)} with all earlier versions, except for those that object lock protects.</p>
      {free.length < entries.length && <p>{aboutHistory(entries)}</p>}
      <p class="soft">{ABOUT_SPACE}</p>
      {versioned.length > 0 && (
        <label class="check">
          <input type="checkbox" checked={withVersioned} onChange={() => setWithVersioned(!withVersioned)} />
          Also delete the {formatItems(versioned)} that versioning keeps
        </label>
      )}
      {rest}
    </Confirmation>
  );
}
