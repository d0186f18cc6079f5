/** Refuses an upload whose announced size cannot fit, before its chunks fill the disks and so make them purge the trash (P60). */
import { sumBy } from "../../core/base/arithmetic.ts";
import { ignoreFailure, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { ROOT } from "../../core/base/path.ts";
import { fileOf } from "../../core/base/register-name.ts";
import { formatSize } from "../../core/base/units.ts";
import { largestPutBytes } from "../../core/cluster/capacity/fitting-put.ts";
import { MIB, PROBE_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import type { MapHolder } from "../cluster/map-holder.ts";
import type { SuperNodes } from "../cluster/super-node.ts";

/** A smaller upload fits on every disk that is not purging already. */
const CHECKED_BYTES_MIN = 16 * MIB;
/** For this long, uploads that fit by the last answer need no new one. */
const KNOWN_MS = 30_000;

export interface SizePorts {
  readonly holder: MapHolder;
  readonly superNodes: SuperNodes;
  readonly runtime: Runtime;
}

/** What fitted without purging at the latest question of the clients that share a map. */
const asked = new WeakMap<MapHolder, { readonly atMs: number; readonly roomBytes: Promise<number> }>();

/**
 * `sizeBytes` is how much the upload is still expected to store. Puts need no SuperNode, so without an answer, everything fits.
 * @throws QdfsError STORAGE_FULL
 */
export async function requireRoom({ holder, runtime, superNodes }: SizePorts, path: Path, sizeBytes: number): Promise<void> {
  const [known, atMs] = [asked.get(holder), runtime.clock.monotonicMs()];
  if (known !== undefined && atMs - known.atMs < KNOWN_MS && sizeBytes <= (await known.roomBytes)) return;
  const patience = { reachMs: 2 * PROBE_MS };
  const asking = superNodes.call((server) => server.status({ eventual: true }), patience).catch(ignoreFailure);
  const roomBytes = asking.then((status) => (status ? largestPutBytes(holder.map, status, 0) : Number.POSITIVE_INFINITY));
  asked.set(holder, { atMs, roomBytes });
  const status = await asking;
  if (status === undefined || sizeBytes <= (await roomBytes)) return;
  // A caller who may see only some directories gets no answer, so all that is stored may be old.
  const usage = await superNodes
    .call((server) => server.usage({ prefix: ROOT, reclaimable: true }), patience)
    .catch(ignoreFailure);
  const oldBytes = usage?.incomplete === "" ? sumBy(usage.reclaimable ?? [], (row) => row.sizeBytes) : Number.POSITIVE_INFINITY;
  const largestBytes = largestPutBytes(holder.map, status, oldBytes);
  // With nothing to lose, it is worth a try, because chunks of zeros take no room.
  if (oldBytes === 0 || sizeBytes <= largestBytes) return;
  const room = `even without its trash and old versions, the store has room for only ${formatSize(largestBytes)}`;
  throw new QdfsError("STORAGE_FULL", `${fileOf(path)} needs ${formatSize(sizeBytes)}, but ${room}; nothing was done`, { path });
}

export function needsRoomCheck({ holder }: SizePorts, sizeBytes: number): boolean {
  return holder.map.policy.autoPurge === true && sizeBytes >= CHECKED_BYTES_MIN;
}
