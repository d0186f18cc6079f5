/** Uploads from this browser. Larger files are sent in parts, so that the progress is known and any size is possible. */
import { useEffect, useRef, useState } from "preact/hooks";
import { formatSize } from "../../base/units.ts";
import { CHUNK_BYTES_MAX, PARTS_MAX } from "../../limits.ts";
import type { AtStake } from "../model.ts";
import { Gauge } from "./parts.tsx";
import { nameOf } from "./routes.ts";
import { ask, Refusal, reasonOf } from "./server.ts";

const PART_BYTES = 8 * 2 ** 20;
/** The largest request body that a server accepts. */
const PART_BYTES_MAX = CHUNK_BYTES_MAX;

/** Resolves when the file is stored. @throws Refusal; AbortError */
async function send(path: string, file: File, signal: AbortSignal, onSent: (bytes: number) => void): Promise<void> {
  if (file.size <= PART_BYTES) {
    await ask("content", { path }, { method: "PUT", body: file, signal });
    return;
  }
  const partBytes = Math.max(PART_BYTES, Math.ceil(file.size / PARTS_MAX));
  if (partBytes > PART_BYTES_MAX) throw new Refusal("The file is too large for a browser. In a terminal, run: qdfs put");
  const parts = Math.ceil(file.size / partBytes);
  let upload: Readonly<Record<string, string>> = {};
  for (let number = 1; number <= parts; number++) {
    const body = file.slice((number - 1) * partBytes, number * partBytes);
    upload = await ask("part", { path, number, totalBytes: file.size, ...upload }, { method: "PUT", body, signal });
    onSent(Math.min(file.size, number * partBytes));
  }
  await ask("upload", { path, parts, ...upload }, { method: "POST", signal });
}

/** Asks the user before content is replaced permanently. @throws Refusal */
async function mayWrite(path: string): Promise<boolean> {
  const { isLostForGood } = await ask<AtStake>("at-stake", { path });
  return !isLostForGood || confirm(`Replace ${nameOf(path)} permanently? No old versions are kept here.`);
}

export interface Upload {
  readonly path: string;
  readonly sizeBytes: number;
  readonly sentBytes: number;
  readonly failure?: string;
  readonly cancel: () => void;
}

export interface Uploads {
  readonly uploads: readonly Upload[];
  /** Sends files one after the other to these paths. */
  readonly start: (files: readonly (readonly [path: string, file: File])[]) => Promise<void>;
}

export function useUploads(onDone: () => void): Uploads {
  const [uploads, set] = useState<readonly Upload[]>([]);
  const start: Uploads["start"] = async (files) => {
    const abort = new AbortController();
    for (const [path, file] of files) {
      const change = (some: Partial<Upload>): void =>
        set((all) => all.map((one) => (one.path === path ? { ...one, ...some } : one)));
      const remove = (): void => set((all) => all.filter((one) => one.path !== path));
      const cancel = (): void => {
        abort.abort();
        remove();
      };
      remove();
      set((all) => [...all, { path, sizeBytes: file.size, sentBytes: 0, cancel }]);
      try {
        if (await mayWrite(path)) await send(path, file, abort.signal, (sentBytes) => change({ sentBytes }));
        remove();
        onDone();
      } catch (error) {
        if (abort.signal.aborted) return;
        change({ failure: reasonOf(error) });
      }
    }
  };
  return { uploads, start };
}

export function UploadList({ uploads }: { readonly uploads: readonly Upload[] }) {
  return (
    <>
      {uploads.map(({ path, sizeBytes, sentBytes, failure, cancel }) => (
        <div class={`banner upload${failure === undefined ? "" : " warning"}`} role="status" key={path}>
          <span>
            {nameOf(path)}: {failure ?? `${formatSize(sentBytes)} of ${formatSize(sizeBytes)} uploaded`}
          </span>
          {failure === undefined ? <Gauge done={sizeBytes === 0 ? 1 : sentBytes / sizeBytes} /> : <span />}
          <button type="button" class="bare" onClick={cancel}>
            {failure === undefined ? "Cancel" : "Close"}
          </button>
        </div>
      ))}
    </>
  );
}

interface ChooserProps {
  readonly label: string;
  readonly kind: "main" | "bare";
  readonly isMultiple?: boolean;
  readonly onChoose: (files: readonly File[]) => void;
}

/** A button that lets people choose files from their machine. */
export function Chooser({ label, kind, isMultiple = false, onChoose }: ChooserProps) {
  const input = useRef<HTMLInputElement>(null);
  return (
    <>
      <button type="button" class={kind} onClick={() => input.current?.click()}>
        {label}
      </button>
      <input
        ref={input}
        type="file"
        hidden
        multiple={isMultiple}
        aria-label={label}
        onChange={({ currentTarget }) => {
          onChoose([...(currentTarget.files ?? [])]);
          currentTarget.value = ""; // so that the same file can be chosen again
        }}
      />
    </>
  );
}

/** Files can also be dropped anywhere on the page. */
export function useDrop(onDrop: (files: readonly File[]) => void): void {
  const drop = useRef(onDrop);
  drop.current = onDrop;
  useEffect(() => {
    const over = (event: DragEvent): void => event.preventDefault();
    const dropped = (event: DragEvent): void => {
      event.preventDefault();
      drop.current([...(event.dataTransfer?.files ?? [])]);
    };
    addEventListener("dragover", over);
    addEventListener("drop", dropped);
    return () => {
      removeEventListener("dragover", over);
      removeEventListener("drop", dropped);
    };
  }, []);
}
