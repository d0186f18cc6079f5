/**
 * The buttons and dialogs that restore deleted files, or delete them permanently. A folder always stands for all that is in it.
 */

import { useState } from "preact/hooks";
import { isMarker, markerOf, unmarked } from "../../../../core/base/register-name.ts";
import { LIST_PAGE_MAX } from "../../../../core/limits.ts";
import type { Outcome, TrashEntry, TrashPage } from "../../models/file-model.ts";
import { Confirmation, ConfirmButton } from "../common/dialog.tsx";
import { ask, useAnswer } from "../common/server.ts";
import { formatTotal, Notice, useClosing } from "./file-dialogs.tsx";
import { announce, formatItems, startJob } from "./jobs.tsx";

const ABOUT_SPACE = "Disk space is freed later, in the background. An administrator can free it at once on the bucket's page.";
const ABOUT_KEPT =
  "Versions that object lock protects stay. So does the copy that a moved file has left in another bucket, if that has versioning or a history, or if you may not delete there.";

type Action = "restore" | "purge";

/** What a dialog is about. */
export interface Choice {
  readonly action: Action;
  readonly title: string;
  /** The folders whose whole trash is meant. */
  readonly folders: readonly Pick<TrashEntry, "path" | "isMoved">[];
  /** Rows that were chosen themselves. */
  readonly entries: readonly TrashEntry[];
}

function restore(entries: readonly TrashEntry[]): void {
  const items = entries.map(({ path, isMoved }) => ({ path, ...(isMoved && { isMoved }) }));
  startJob({ call: "restore-files", items, doing: "Restoring", done: () => "restored" });
}

function purge(entries: readonly TrashEntry[]): void {
  const items = entries.map(({ path, version, isMoved }) => ({ path, version, isMoved }));
  const done = ({ keptBy }: Outcome): string =>
    keptBy === undefined ? "permanently deleted" : `deleted here, but kept under a former name by ${keptBy}`;
  startJob({ call: "purge-files", items, doing: "Deleting", done });
}

export function wholeTrash(action: Action, path: string): Choice {
  const title = `${action === "purge" ? "Empty" : "Restore everything in"} the trash${path === "/" ? "" : ` of ${path}`}?`;
  return { action, title, folders: [{ path: markerOf(path), isMoved: false }], entries: [] };
}

interface ButtonProps {
  readonly action: Action;
  readonly entries: readonly TrashEntry[];
  /** Whether the button is for the selection, and not for one row. */
  readonly isSelection?: boolean;
  /** Opens a TrashDialog. That is not a part of the row, which a reload of the list may take away. */
  readonly onChoose: (choice: Choice) => void;
}

export function TrashButton({ action, entries, isSelection = false, onChoose }: ButtonProps) {
  const verb = action === "purge" ? "Delete" : "Restore";
  const label = isSelection ? `${verb} selected` : verb;
  const folders = entries.filter(({ path }) => isMarker(path));
  if (action === "purge" && folders.length === 0)
    return <PurgeButton label={label} entries={entries} isSelection={isSelection} />;
  const path = entries[0]?.path ?? "";
  const subject = entries.length === 1 ? `the folder ${unmarked(path)}` : "the selection";
  const title = `${verb} ${subject}${action === "purge" ? " permanently" : ""}?`;
  return (
    <button
      type="button"
      class={action === "purge" ? "destructive" : undefined}
      aria-label={isSelection ? undefined : `${verb} ${path}`}
      aria-haspopup={folders.length > 0 ? "dialog" : undefined}
      onClick={() => (folders.length > 0 ? onChoose({ action, title, folders, entries }) : restore(entries))}
    >
      {label}
    </button>
  );
}

function aboutHistory(entries: readonly TrashEntry[]): string {
  const kept = formatItems(entries.filter(({ isInHistory }) => isInHistory));
  return `${kept} cannot be deleted permanently yet, because a bucket's history keeps all that was deleted within its period.`;
}

function PurgeButton({ label, entries, isSelection }: Pick<ButtonProps, "entries" | "isSelection"> & { readonly label: string }) {
  const free = entries.filter(({ isInHistory }) => !isInHistory);
  if (free.length === 0) return null;
  const subject = isSelection ? formatItems(free) : (free[0]?.path ?? "");
  return (
    <ConfirmButton
      label={label}
      subject={subject}
      title={`Delete ${subject} permanently?`}
      action="Delete permanently"
      undo={null}
      onConfirm={() => purge(free)}
    >
      <p>This deletes all versions. {ABOUT_KEPT}</p>
      {free.length < entries.length && <p>{aboutHistory(entries)}</p>}
      <p class="soft">{ABOUT_SPACE}</p>
    </ConfirmButton>
  );
}

/** The chosen rows, and all deleted names in the chosen folders, however many they are. @throws Refusal */
async function expanded({ folders, entries }: Choice, signal: AbortSignal): Promise<Omit<TrashPage, "next">> {
  const found = new Map(entries.map((entry) => [entry.path, entry]));
  let incomplete = "";
  const isInner = ({ path, isMoved }: Choice["folders"][number]): boolean =>
    folders.some((outer) => outer.path !== path && outer.isMoved === isMoved && path.startsWith(outer.path));
  for (const { path, isMoved } of folders.filter((folder) => !isInner(folder))) {
    const query = { path: unmarked(path), limit: LIST_PAGE_MAX, ...(isMoved && { withMoved: "" }) };
    let after = "";
    do {
      const page = await ask<TrashPage>("trash", { ...query, after }, { signal });
      // The listing of a folder without deleted files can have a deleted file of the folder's name.
      for (const entry of page.entries) if (entry.path.startsWith(path) && !found.has(entry.path)) found.set(entry.path, entry);
      incomplete ||= page.incomplete;
      after = page.next;
    } while (after !== "");
  }
  return { entries: [...found.values()], incomplete };
}

/** Restores or purges exactly the files that it has counted for the question. */
export function TrashDialog({ choice, onClose }: { readonly choice: Choice; readonly onClose: () => void }) {
  const { action, title } = choice;
  const signal = useClosing();
  const { answer, failure } = useAnswer(title, () => expanded(choice, signal));
  const [withVersioned, setWithVersioned] = useState(false);
  const [withMoved, setWithMoved] = useState(choice.entries.some(({ isMoved }) => isMoved));
  if (answer === undefined) return <Notice title={title} text={failure ?? "Counting the files …"} onClose={onClose} />;
  const { entries, incomplete } = answer;
  const rest = incomplete !== "" && <p>The trash may have more files, because {incomplete}.</p>;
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
      <p>
        This deletes {formatTotal(chosen)} with all earlier versions. {ABOUT_KEPT}
      </p>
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
