/**
 * The state of a DataNode whose directory was restored automatically (P39). Nobody has said yet that this is the right backup, or
 * that it was copied completely. So the DataNode serves, but until an operator confirms it, only a low disk makes it
 * delete anything in the background (P60).
 */
import { formatSnapshotTime } from "../core/cluster/map/snapshot.ts";
import type { NodeStore } from "../core/datanode-ports.ts";
import { readableHead } from "../core/wire/codec.ts";
import type { ConfirmRestoreReply } from "../core/wire/generated/messages.ts";
import type { Alarms } from "./health/alarms.ts";
import type { Replica } from "./replica/replica.ts";

const NEWEST_AMONG = 100;
/** The stored time of a restored directory without files. */
const NO_FILES = 1;

/** When the newest file was written. Repairs also log older ones, so this looks at the last NEWEST_AMONG changes. */
export function newestFileMs(store: NodeStore): number {
  let newestMs = 0;
  // Unlike the change log, this scan passes over damaged rows.
  for (let after: number | undefined = Math.max(0, store.sequence - NEWEST_AMONG); after !== undefined;) {
    const rows = store.headsAfter(after, NEWEST_AMONG);
    newestMs = Math.max(newestMs, ...rows.map(({ head }) => readableHead(head)?.current.writtenAtMs ?? 0));
    after = rows.at(-1)?.sequence;
  }
  return newestMs;
}

/** Marks the database of a stopped DataNode, before the restore begins. */
export async function markRestored(store: NodeStore): Promise<void> {
  const restoredAsOfMs = Math.max(NO_FILES, newestFileMs(store));
  await store.commit({ accepts: [], trims: [], chunks: [], droppedChunks: [], restoredAsOfMs });
}

export interface UnconfirmedRestoreParts {
  readonly store: NodeStore;
  readonly replica: Replica;
  readonly alarms: Alarms;
  readonly garbage: { start(): void };
}

export class UnconfirmedRestore {
  readonly #parts: UnconfirmedRestoreParts;

  constructor(parts: UnconfirmedRestoreParts) {
    this.#parts = parts;
  }

  /** Starts expiry and garbage collection, or raises an alarm if they have to wait. */
  startCollectors(): void {
    const { alarms, garbage, store } = this.#parts;
    const { restoredAsOfMs } = store.diskState;
    alarms.set("restored", restoredAsOfMs === undefined ? "" : formatWarning(restoredAsOfMs));
    if (restoredAsOfMs === undefined) garbage.start();
  }

  async confirm(): Promise<ConfirmRestoreReply> {
    const { replica, store } = this.#parts;
    if (store.diskState.restoredAsOfMs === undefined) return { changed: false };
    await replica.write({ restoredAsOfMs: 0 });
    this.startCollectors();
    return { changed: true };
  }
}

function formatWarning(asOfMs: number): string {
  const age = asOfMs === NO_FILES ? "without files" : `whose newest file is from ${formatSnapshotTime(asOfMs)}`;
  return `this store was salvaged, or restored from a backup ${age}. Changes may be missing, so keys and users that were revoked since may work again. Expiry and garbage collection are paused until you run \`qdfs confirm-restore\`. After a salvage, first bring back what was lost with \`qdfs restore-backup\``;
}
