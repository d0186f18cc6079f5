/** The size of a folder in a listing. Counting is expensive, so folders are counted one at a time, while they are shown. */
import { useEffect, useRef } from "preact/hooks";
import { formatFiles, formatSize } from "../../../../core/base/units.ts";
import type { Space } from "../../models/admin-model.ts";
import { ask, useAnswer } from "../common/server.ts";
import { filesChanged } from "../common/signal.ts";

/** A known size is counted again when this browser has changed no file for this long. */
const QUIET_MS = 1_500;
const AGAIN_MS = 60_000;

let queue: Promise<Space["count"]> = Promise.resolve(null);

export function FolderSize({ path }: { readonly path: string }) {
  const isShown = useRef(true);
  const count = async (): Promise<Space["count"]> => (isShown.current ? (await ask<Space>("space", { path })).count : null);
  const enqueue = (): Promise<Space["count"]> => {
    queue = queue.then(count).catch(() => null);
    return queue;
  };
  const { answer, failure, again } = useAnswer(path, enqueue, AGAIN_MS);
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    const unsubscribe = filesChanged.subscribe(() => {
      clearTimeout(timer);
      timer = setTimeout(again, QUIET_MS);
    });
    return () => {
      isShown.current = false;
      unsubscribe();
      clearTimeout(timer);
    };
  }, []);
  if (answer) return <span title={formatFiles(answer.objects)}>{formatSize(answer.sizeBytes)}</span>;
  return <span class="soft">{answer === undefined && failure === undefined ? "…" : "unknown"}</span>;
}
