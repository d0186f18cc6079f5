/** Shows the queue of uploads, and lets users choose or drop files and folders. */
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { sumBy } from "../../../../core/base/arithmetic.ts";
import { formatCount, formatFiles, formatSize } from "../../../../core/base/units.ts";
import { Gauge } from "../common/parts.tsx";
import { nameOf } from "../common/routes.ts";
import { Refusal } from "../common/server.ts";
import { useSignal } from "../common/signal.ts";
import { LISTED_MAX } from "./listing.tsx";
import {
  allUploads,
  type ChosenFile,
  cancel,
  clearUploads,
  isFinished,
  queueChanged,
  resume,
  type Upload,
} from "./upload-queue.ts";

const SHOWN_MAX = 50;

export function UploadQueue() {
  useSignal(queueChanged);
  const uploads = allUploads();
  if (uploads.length === 0) return null;
  const {
    waiting = [],
    sending = [],
    asking = [],
    clashing = [],
    failed = [],
    unknown = [],
    done = [],
    skipped = [],
  } = Object.groupBy(uploads, ({ state }) => state);
  const isBusy = waiting.length + sending.length > 0;
  const counted = [done, sending, waiting].flat();
  const [sentBytes, sizeBytes] = [sumBy(counted, (upload) => upload.sentBytes), sumBy(counted, ({ file }) => file?.size ?? 0)];
  const others = [
    [done.filter(({ replaces }) => replaces !== undefined), "replaced"],
    [[...asking, ...clashing], "to confirm"],
    [failed, "failed"],
    [unknown, "without an answer"],
    [skipped, "cancelled"],
  ] as const;
  const summary = [
    isBusy
      ? `Uploading ${formatFiles(uploads.length)}`
      : `${formatCount(done.length)} of ${formatFiles(uploads.length)} uploaded`,
    ...others.filter(([some]) => some.length > 0).map(([some, what]) => `${formatCount(some.length)} ${what}`),
  ];
  const retriable = [...failed, ...unknown];
  const open = [asking, clashing, retriable, sending, waiting].flat();
  const isPermanent = asking.some(({ replaces }) => replaces?.isLostForGood);
  return (
    <section
      class={`banner report${retriable.length + asking.length + clashing.length > 0 ? " warning" : isBusy ? "" : " fades"}`}
      onAnimationEnd={clearUploads}
      aria-label="Uploads"
    >
      <div class="row apart">
        <p role="status">{summary.join(", ")}.</p>
        <div class="row">
          {isBusy && (
            <small>
              {formatCount(done.length)} done, {formatSize(sentBytes)} of {formatSize(sizeBytes)}
            </small>
          )}
          {asking.length > 1 && (
            <button type="button" onClick={() => resume(asking)}>
              {isPermanent ? "Replace all permanently" : "Replace all"}
            </button>
          )}
          {clashing.length > 1 && (
            <button type="button" onClick={() => resume(clashing)}>
              Upload all anyway
            </button>
          )}
          {retriable.length > 1 && (
            <button type="button" onClick={() => resume(retriable)}>
              Retry all
            </button>
          )}
          <button type="button" onClick={uploads.every(isFinished) ? clearUploads : () => cancel(open)}>
            {open.length > 0 ? "Cancel all" : "Close"}
          </button>
        </div>
      </div>
      {isBusy && <Gauge done={(sentBytes + done.length) / (sizeBytes + counted.length)} />}
      {open.length > 0 && (
        <ul class="list">
          {open.slice(0, SHOWN_MAX).map((upload) => (
            <OneUpload upload={upload} key={upload.id} />
          ))}
          {open.length > SHOWN_MAX && <li>and {formatCount(open.length - SHOWN_MAX)} more</li>}
        </ul>
      )}
    </section>
  );
}

function OneUpload({ upload }: { readonly upload: Upload }) {
  const { path, file, state, sentBytes, reason, replaces } = upload;
  const [name, size] = [nameOf(path), formatSize(file?.size ?? 0)];
  const consequence = replaces?.isLostForGood
    ? "Replacing it cannot be undone."
    : "If you replace it, you can restore its version for as long as the bucket keeps it.";
  const words: Partial<Record<Upload["state"], string>> = {
    waiting: `${size}, waiting`,
    sending: `${formatSize(sentBytes)} of ${size}`,
    asking: `This file ${replaces?.hasChanged ? "has changed since you were asked" : "exists"}. ${consequence}`,
    clashing: `${reason} A mount or a download can have only one of the two.`,
    failed: reason,
    unknown: reason,
  };
  const actions: Partial<Record<Upload["state"], string>> = {
    asking: replaces?.isLostForGood ? "Replace permanently" : "Replace",
    clashing: "Upload anyway",
    failed: "Retry",
    unknown: "Retry",
  };
  const action = actions[state];
  return (
    <li>
      <span>
        {path}
        <small>{words[state]}</small>
      </span>
      <span class="row">
        {action !== undefined && (
          <button type="button" aria-label={`${action} ${name}`} onClick={() => resume([upload])}>
            {action}
          </button>
        )}
        <button type="button" aria-label={`Cancel ${name}`} onClick={() => cancel([upload])}>
          Cancel
        </button>
      </span>
    </li>
  );
}

interface ChooserProps {
  readonly label: string;
  readonly kind?: "main";
  readonly takes: "file" | "files" | "folder";
  readonly onChoose: (files: readonly ChosenFile[]) => void;
}

/** A button that lets people choose files from their machine. */
export function Chooser({ label, kind, takes, onChoose }: ChooserProps) {
  const input = useRef<HTMLInputElement>(null);
  useEffect(() => void input.current?.toggleAttribute("webkitdirectory", takes === "folder"), [takes]);
  return (
    <>
      <button type="button" class={kind} onClick={() => input.current?.click()}>
        {label}
      </button>
      <input
        ref={input}
        type="file"
        hidden
        multiple={takes === "files"}
        aria-label={label}
        onChange={({ currentTarget }) => {
          onChoose([...(currentTarget.files ?? [])].map((file) => [file.webkitRelativePath || file.name, file]));
          currentTarget.value = ""; // so that the same file can be chosen again
        }}
      />
    </>
  );
}

/** Files and folders can be dropped anywhere on the page. Returns whether some are being dragged over it. */
export function useDrop(onDrop: (files: Promise<readonly ChosenFile[]>) => void): boolean {
  const [isOver, setOver] = useState(false);
  const drop = useRef(onDrop);
  drop.current = onDrop;
  useLayoutEffect(() => {
    const handle = (event: DragEvent): void => {
      if (!event.dataTransfer?.types.includes("Files")) return;
      event.preventDefault();
      setOver(event.type === "dragover" || (event.type === "dragleave" && event.relatedTarget !== null));
      if (event.type === "drop") drop.current(droppedIn(event.dataTransfer));
    };
    const events = ["dragover", "dragleave", "drop"] as const;
    for (const name of events) addEventListener(name, handle);
    return () => {
      for (const name of events) removeEventListener(name, handle);
    };
  }, []);
  return isOver;
}

/** @throws Refusal */
async function droppedIn({ items }: DataTransfer): Promise<readonly ChosenFile[]> {
  // The items are valid only during the event.
  const dropped = [...items].map((item) => item.webkitGetAsEntry() ?? item.getAsFile());
  const found: ChosenFile[] = [];
  for (const one of dropped) {
    if (one instanceof File) found.push([one.name, one]);
    else if (one !== null) await collect(one, one.name, found);
  }
  return found;
}

async function collect(entry: FileSystemEntry, name: string, found: ChosenFile[]): Promise<void> {
  if (found.length >= LISTED_MAX) throw new Refusal(`Nothing was uploaded. Drop at most ${formatFiles(LISTED_MAX)} at a time.`);
  const read = <Result,>(start: (resolve: (result: Result) => void, reject: () => void) => void): Promise<Result> =>
    new Promise((resolve, reject) =>
      start(resolve, () => reject(new Refusal(`Nothing was uploaded, because ${name} cannot be read.`))),
    );
  if (entry.isFile) return void found.push([name, await read<File>((...ends) => (entry as FileSystemFileEntry).file(...ends))]);
  const reader = (entry as FileSystemDirectoryEntry).createReader();
  const before = found.length;
  // Each call returns only some of the entries.
  const next = () => read<FileSystemEntry[]>((...ends) => reader.readEntries(...ends));
  for (let some = await next(); some.length > 0; some = await next())
    for (const child of some) await collect(child, `${name}/${child.name}`, found);
  if (found.length === before) found.push([name, undefined]);
}
