/** The dialogs that create a folder, and delete, rename or move files and folders. */

import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { isMarker, markerOf, unmarked } from "../../../../core/base/register-name.ts";
import { hasControls } from "../../../../core/base/text.ts";
import { likelyMistake, typedFolder } from "../../../../core/base/typed-path.ts";
import { DAY_MS, formatCount, formatDuration, formatMany, formatSize } from "../../../../core/base/units.ts";
import type { BatchItem, DeletionRule, Outcome } from "../../models/file-model.ts";
import type { MoveAccess } from "../../models/grant-model.ts";
import type { Entry, Folder } from "../../models/model.ts";
import { isBucket, isInBucket, storedName } from "../../models/places.ts";
import { Confirmation, Dialog } from "../common/dialog.tsx";
import { type Fields, Form, FormDialog, Input } from "../common/form.tsx";
import { Icon } from "../common/icons.tsx";
import { Loaded } from "../common/loaded.tsx";
import { directoryOf, nameOf } from "../common/routes.ts";
import { ask, FinalRefusal, post, Refusal, useAnswer } from "../common/server.ts";
import { filesChanged } from "../common/signal.ts";
import { accessOutlasting, useAccessEnding } from "../sharing/deleted-access.tsx";
import { changesOfMove, MoveQuestion } from "../sharing/rename-access.tsx";
import { useFolderRights } from "./folder-rights.ts";
import { formatItems, startJob } from "./jobs.tsx";
import { FIRST_PAGE, LISTED_MAX, wholeListing } from "./listing.tsx";
import { MoveOrder } from "./move-order.ts";
import { formatObstacle, ifListed, obstaclesTo } from "./taken-names.ts";

export interface ActionProps {
  /** The folder that contains the entries. */
  readonly directory: string;
  readonly entries: readonly Entry[];
  readonly onClose: () => void;
  /** Called when the user has confirmed. */
  readonly onStart?: () => void;
}

/** A signal that aborts when the dialog closes. */
export function useClosing(): AbortSignal {
  const { current } = useRef(new AbortController());
  useEffect(() => () => current.abort(), []);
  return current.signal;
}

/** The selected files, and all names below the selected folders. The markers of buckets are left out. @throws Refusal */
async function expanded(entries: readonly Entry[], signal: AbortSignal): Promise<readonly Entry[]> {
  let all = entries.filter(({ isDirectory }) => !isDirectory);
  for (const { path } of entries.filter(({ isDirectory }) => isDirectory)) {
    const below = await wholeListing({ call: "tree", query: { path } }, signal);
    all = all.concat(below.entries.filter((entry) => !isBucket(entry)));
    if (below.next !== "" || all.length > LISTED_MAX)
      throw new FinalRefusal(`The selection has more than ${formatCount(LISTED_MAX)} files. Select fewer, or use an S3 client.`);
  }
  return all;
}

function subjectOf(entries: readonly Entry[]): string {
  const [only] = entries.length === 1 ? entries : [];
  if (only === undefined) return formatMany(entries.length, "item");
  return only.isDirectory ? `the folder ${nameOf(only.path)}` : nameOf(only.path);
}

export function formatTotal(entries: readonly Entry[]): string {
  return `${formatItems(entries)} (${formatSize(entries.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0))})`;
}

/** A dialog without an action: it waits for a listing, or says why nothing can be done. */
export function Notice({
  title,
  text,
  onClose,
}: {
  readonly title: string;
  readonly text: string;
  readonly onClose: () => void;
}) {
  return (
    <Dialog title={title} onClose={onClose}>
      <p role="status">{text}</p>
      <div class="row buttons">
        <button type="button" onClick={onClose}>
          Cancel
        </button>
      </div>
    </Dialog>
  );
}

function fateOf({ isInTrash }: Outcome): string {
  return isInTrash ? "in the trash" : isInTrash === null ? "deleted" : "permanently deleted";
}

function formatPeriod(ms: number): string {
  return ms % DAY_MS === 0 ? formatMany(ms / DAY_MS, "day") : formatDuration(ms);
}

function undoOf(rules: readonly DeletionRule[]): string | null {
  if (rules.some(({ keeps }) => keeps === "nothing" || keeps === "unknown")) return null;
  const trashMs = rules.find(({ keeps }) => keeps === "trash")?.trashMs;
  const sooner = [
    rules.some(({ hasLifecycle }) => hasLifecycle) ? " A lifecycle rule may delete it sooner." : "",
    rules.some(({ hasAutoPurge }) => hasAutoPurge) ? " If a disk runs low, the trash is emptied early." : "",
  ].join("");
  if (trashMs === undefined)
    return `You can restore it from the trash. Versioning keeps it until somebody deletes its versions.${sooner}`;
  return `You can restore it from the trash for ${formatPeriod(trashMs)}.${sooner}`;
}

/** Deletes exactly the versions that it has counted for the question. */
function DeleteDialog({ directory, entries, onClose, onStart }: ActionProps) {
  const signal = useClosing();
  const { mayWrite, maySeeTrash } = useFolderRights(directory);
  // Each folder in the root folder is a bucket with its own settings.
  const folders = new Set(entries.map(({ path, isDirectory }) => (directory === "/" && isDirectory ? path : directory)));
  const markers = entries.flatMap((entry) => (entry.isDirectory && isInBucket(storedName(entry)) ? storedName(entry) : []));
  const { answer, failure } = useAnswer("plan", async () => {
    const rules: DeletionRule[] = [];
    for (const path of folders) rules.push(await ask<DeletionRule>("keeping", { path }, { signal }));
    const isUnknown = rules.some(({ keeps }) => keeps === "unknown");
    return { undo: undoOf(rules), isUnknown, all: await expanded(entries, signal), access: await accessOutlasting(markers) };
  });
  const ending = useAccessEnding(markers, answer?.access);
  const title = `Delete ${subjectOf(entries)}?`;
  if (answer === undefined) return <Notice title={title} text={failure ?? "Counting the files …"} onClose={onClose} />;
  const { undo, isUnknown, all } = answer;
  const hasBuckets = entries.some(isBucket);
  const aboutBuckets = hasBuckets ? " A bucket is only emptied here, and keeps its settings." : "";
  if (all.length === 0) return <Notice title={title} text={`There are no files to delete.${aboutBuckets}`} onClose={onClose} />;
  const confirm = async (): Promise<void> => {
    // The access ends first, so that neither a failure nor a closed tab leaves it behind without its folder.
    await ending.end();
    const items = all.map(({ path, version }) => ({ path, version }));
    startJob({
      call: "remove-files",
      query: undo === null ? {} : { toTrash: "" },
      items,
      doing: "Deleting",
      done: fateOf,
      mayUndo: mayWrite && maySeeTrash,
    });
    onStart?.();
  };
  return (
    <Confirmation
      title={title}
      action={undo === null ? "Delete permanently" : "Move to trash"}
      undo={undo && ending.endsAny ? `${undo} Restoring does not bring back the access that ends.` : undo}
      isDestructive
      onConfirm={confirm}
      onClose={onClose}
    >
      <p>
        This deletes {formatTotal(all)}.{aboutBuckets}
        {isUnknown && " Your token may not read whether the bucket has a trash, so assume that it has none."}
        {undo === null && !isUnknown && (folders.size > 1 ? " Some of the buckets have no trash." : " There is no trash here.")}
      </p>
      {ending.choices}
    </Confirmation>
  );
}

/** @throws Refusal */
function checkedSegment(typed: string): string {
  if (typed === "" || typed === "." || typed === ".." || typed.includes("/") || hasControls(typed))
    throw new Refusal("A name cannot be empty, “.” or “..”, and cannot contain “/” or control characters.", "name");
  return typed;
}

/** `entries` are those of the folder. The server does not notice a folder that exists only through its files. */
export function NewFolderDialog({ directory, entries, onClose }: ActionProps) {
  const create = async ({ name = "" }: Fields): Promise<void> => {
    const path = markerOf(directory) + checkedSegment(name.trim());
    const taken = entries.find((entry) => entry.path === path);
    if (taken !== undefined)
      throw new Refusal(`There is already a ${taken.isDirectory ? "folder" : "file"} with this name.`, "name");
    await post("create-folder", { path });
    filesChanged.now();
  };
  return (
    <FormDialog title="New folder" action="Create" onSubmit={create} onClose={onClose}>
      <Input label="Name" name="name" isRequired />
    </FormDialog>
  );
}

const ABOUT_MOVES =
  "You can undo this by moving the files back. No file is replaced, and a folder is merged with one of the same name.";

/** What a file loses by a move. Its old name is treated like that of a deleted file. */
function lossesOfMove({ keeps, trashMs, hasLifecycle, hasAutoPurge, hasObjectLock }: DeletionRule): string {
  const fate = {
    versions: `Versioning keeps them under the old name${hasLifecycle ? ", unless a lifecycle rule deletes them" : ""}.`,
    trash: `They are erased after ${formatPeriod(trashMs)}${hasLifecycle || hasAutoPurge ? " or sooner" : ""}, even if you move the files back.`,
    nothing: "This bucket keeps none.",
    unknown: "They are erased like those of a deleted file.",
  }[keeps];
  const locks =
    " A legal hold or a retention protects only the version under the old name. The moved file has no legal hold, and only its bucket's default retention.";
  return `Earlier versions are not moved. ${fate}${hasObjectLock ? locks : ""}`;
}

interface MoveProps extends ActionProps {
  /** Called with the new path of the first entry, if all have been moved. */
  readonly onMoved?: (path: string) => void;
}

/** The server would refuse each file. This check reports a mistyped destination once, in the dialog. @throws Refusal */
async function requireBucket(folder: string, signal: AbortSignal): Promise<void> {
  const [, bucket = ""] = folder.split("/");
  if (!isInBucket(markerOf(folder))) throw new Refusal("Choose a bucket, or a folder in a bucket.");
  const found = await ifListed(ask<Folder>("tree", { path: `/${bucket}`, limit: 1 }, { signal }));
  if (found?.entries.length === 0)
    throw new Refusal(`There is no bucket called ${bucket}. The destination must begin with the name of a bucket.`);
}

interface PlannedMove {
  readonly changes: readonly MoveAccess[];
  readonly start: () => void;
}

/** `newName` gives the new stored name of a selected entry. @throws Refusal */
async function planMove(props: MoveProps, signal: AbortSignal, newName: (entry: Entry) => string): Promise<PlannedMove> {
  const { directory, entries, onStart, onMoved } = props;
  const targets = new Map(entries.map((entry) => [storedName(entry), newName(entry)]));
  for (const [from, to] of targets) {
    if (from === to) throw new Refusal("The new name is the same as the old one.", "name");
    if (isMarker(from) && to.startsWith(from)) throw new Refusal("A folder cannot be moved into itself.");
  }
  const items = (await expanded(entries, signal)).map(({ path }) => {
    const entry = path.slice(0, path.indexOf("/", markerOf(directory).length) + 1 || undefined);
    return { path, to: targets.get(entry) + path.slice(entry.length) };
  });
  if (items.length === 0) throw new Refusal("The selection does not exist any more.");
  const selected = new Set(targets.values());
  const [first = ""] = selected;
  const isRename = directoryOf(first) === directory;
  const order = new MoveOrder(directory, directoryOf(first), targets.keys());
  const stageOf = ({ path }: BatchItem): number => order.stageOf(path);
  items.sort((a, b) => stageOf(a) - stageOf(b));
  const newNames = items.map(({ to }) => to);
  const top = isRename ? markerOf(directory) : first.slice(0, first.indexOf("/", 1) + 1);
  // When folders are merged, a file that exists in both stays behind, and the report names it.
  for (const [name, obstacle] of await obstaclesTo(newNames, top, signal))
    if ((obstacle.isOtherKind || selected.has(name)) && !order.frees(obstacle.name))
      throw new Refusal(formatObstacle(obstacle), "name");
  const done = ({ path }: Outcome, isOnly: boolean): string => {
    if (!isOnly) return `moved to ${selected.size === 1 ? unmarked(first) : directoryOf(first)}`;
    const to = items.find((item) => item.path === path)?.to ?? first;
    return directoryOf(to) === directoryOf(path) ? `renamed to ${nameOf(unmarked(to))}` : `moved to ${directoryOf(to)}`;
  };
  const start = (): void => {
    startJob({ call: "move-files", items, stageOf, doing: "Moving", done, onSuccess: () => onMoved?.(first) });
    onStart?.();
  };
  return { changes: await changesOfMove(targets, signal), start };
}

interface MoveFormProps extends Pick<ActionProps, "directory" | "entries" | "onClose"> {
  readonly action: "Rename" | "Move";
  readonly plan: (fields: Fields) => Promise<PlannedMove>;
  readonly children: ComponentChildren;
}

/** Starts the move at once, unless it changes who has access. */
function MoveForm({ action, directory, entries, plan, onClose, children }: MoveFormProps) {
  const [pending, askAbout] = useState<PlannedMove>();
  const signal = useClosing();
  const { answer: rule } = useAnswer(directory, () => ask<DeletionRule>("keeping", { path: directory }, { signal }));
  const begin = ({ start }: PlannedMove): void => {
    start();
    onClose();
  };
  const submit = async (fields: Fields): Promise<void> => {
    const planned = await plan(fields);
    if (signal.aborted) return;
    if (planned.changes.length === 0) begin(planned);
    else askAbout(planned);
  };
  return (
    <Dialog title={`${action} ${subjectOf(entries)}`} onClose={onClose}>
      <Form action={action} onSubmit={submit} onCancel={onClose}>
        {children}
        <p class="banner">{ABOUT_MOVES}</p>
        <p class={rule?.hasObjectLock ? "banner warning" : "soft"}>{lossesOfMove(rule ?? { keeps: "unknown", trashMs: 0 })}</p>
      </Form>
      {pending && (
        <MoveQuestion
          action={action}
          changes={pending.changes}
          onConfirm={() => begin(pending)}
          onClose={() => askAbout(undefined)}
        />
      )}
    </Dialog>
  );
}

function RenameDialog(props: MoveProps) {
  const { directory, entries, onClose } = props;
  const signal = useClosing();
  // Typing replaces the name, and keeps its extension.
  useEffect(() => {
    const field = document.activeElement;
    if (!(field instanceof HTMLInputElement)) return;
    const dot = entries[0]?.isDirectory ? -1 : field.value.lastIndexOf(".");
    field.setSelectionRange(0, dot > 0 ? dot : field.value.length);
  }, []);
  const rename = async ({ name = "" }: Fields): Promise<PlannedMove> => {
    const path = markerOf(directory) + checkedSegment(name.trim());
    return await planMove(props, signal, (entry) => storedName({ ...entry, path }));
  };
  return (
    <MoveForm directory={directory} entries={entries} action="Rename" plan={rename} onClose={onClose}>
      <Input label="New name" name="name" first={nameOf(entries[0]?.path ?? "")} isRequired />
    </MoveForm>
  );
}

/** The subfolders of a folder. Above a user's own folders, where the listing is refused, it returns those. */
async function destinationsIn(path: string): Promise<readonly string[]> {
  return await ask<Folder>("files", { path, limit: FIRST_PAGE }).then(
    ({ entries }) => entries.flatMap((entry) => (entry.isDirectory && isInBucket(storedName(entry)) ? entry.path : [])),
    async () => (await ask<readonly string[]>("own-folders", { path })).map(unmarked),
  );
}

function MoveDialog(props: MoveProps) {
  const { directory, entries, onClose } = props;
  const signal = useClosing();
  const [typed, type] = useState(directory);
  const [browsed, browse] = useState(directory);
  const field = useRef<HTMLInputElement>(null);
  const folders = useAnswer(browsed, () => destinationsIn(browsed));
  const open = (path: string): void => {
    type(path);
    browse(path);
    field.current?.focus();
  };
  const move = async (): Promise<PlannedMove> => {
    const target = typed === browsed ? browsed : unmarked(typedFolder(typed));
    const mistake = target === browsed ? undefined : likelyMistake(markerOf(target));
    if (mistake !== undefined) throw new Refusal(mistake);
    if (hasControls(target) && target !== browsed) throw new Refusal("A name cannot contain control characters.");
    const newName = (entry: Entry): string => markerOf(target) + storedName(entry).slice(markerOf(directory).length);
    await requireBucket(target, signal);
    return await planMove(props, signal, newName);
  };
  return (
    <MoveForm directory={directory} entries={entries} action="Move" plan={move} onClose={onClose}>
      <label>
        Destination folder
        <input ref={field} value={typed} onInput={(event) => type(event.currentTarget.value)} autocapitalize="off" required />
      </label>
      <ul class="folders" aria-label={`Folders in ${browsed}`}>
        {browsed !== "/" && (
          <li>
            <button type="button" class="bare" onClick={() => open(directoryOf(browsed))}>
              Parent folder
            </button>
          </li>
        )}
        {folders.answer?.map((path) => (
          <li key={path}>
            <button type="button" class="bare" onClick={() => open(path)}>
              <Icon name="folder" />
              {markerOf(path).slice(markerOf(browsed).length)}
            </button>
          </li>
        ))}
      </ul>
      <Loaded from={folders}>{() => null}</Loaded>
    </MoveForm>
  );
}

/** The dialogs for selected entries, by the label of their button. */
export const DIALOGS = { Rename: RenameDialog, Move: MoveDialog, Delete: DeleteDialog };
