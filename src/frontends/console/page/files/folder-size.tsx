/** The size of a folder in a listing. Counting is expensive, so folders are counted one at a time, while they are shown. */
import { useEffect, useState } from "preact/hooks";
import { formatFiles, formatSize } from "../../../../core/base/units.ts";
import type { Space } from "../../models/admin-model.ts";
import { ask } from "../common/server.ts";
import { filesChanged, useSignal } from "../common/signal.ts";

/** A known size is counted again when this browser has changed no file for this long. */
const QUIET_MS = 1_500;

let queue: Promise<void> = Promise.resolve();

export function FolderSize({ path }: { readonly path: string }) {
  const [count, setCount] = useState<Space["count"]>();
  const changes = useSignal(filesChanged);
  useEffect(() => {
    let isWanted = true;
    const load = async (): Promise<void> => {
      if (isWanted) setCount((await ask<Space>("space", { path }).catch(() => undefined))?.count ?? null);
    };
    const enqueue = (): void => {
      queue = queue.then(load);
    };
    const timer = setTimeout(enqueue, count === undefined ? 0 : QUIET_MS);
    return () => {
      isWanted = false;
      clearTimeout(timer);
    };
  }, [path, changes]);
  return count ? <span title={formatFiles(count.objects)}>{formatSize(count.sizeBytes)}</span> : null;
}
