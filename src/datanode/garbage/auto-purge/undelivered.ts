/**
 * Finds the changes that webhooks and queues have not accepted yet (P60). It reads the catalogue's log from each target's stored
 * position, as a gateway would that took over now. No clock is involved.
 */
import * as v from "valibot";
import { QdfsError } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import { parseJson } from "../../../core/base/json.ts";
import { ROOT } from "../../../core/base/path.ts";
import { isAtOrBelow, webhookName } from "../../../core/base/register-name.ts";
import { isAboutKey, targetIn } from "../../../core/bucket-settings/notification-rules.ts";
import type { NotificationRule } from "../../../core/bucket-settings/settings.ts";
import { continuedProgress, resumePoint, StoredLease } from "../../../core/bucket-settings/webhook-progress.ts";
import { parsePosition } from "../../../core/cluster/map/position.ts";
import { CONTROL_CALL_MS } from "../../../core/limits.ts";
import type { SuperNodeApi } from "../../../core/ports.ts";
import { isLive } from "../../../core/register/head.ts";
import { ListKind } from "../../../core/wire/generated/messages.ts";
import { bucketOf } from "../../coordinator/bucket-settings.ts";
import type { SuperNodes } from "../../membership/supernodes.ts";
import type { ChunkCollectorParts } from "../chunks/chunk-collector.ts";

/** If a target is more pages of the log behind than this, all changes of its bucket count as undelivered. */
const PAGES_MAX = 100;

export interface UndeliveredChangesParts extends ChunkCollectorParts {
  readonly supernodes: SuperNodes;
}

/** For each file, the lowest version that a target has not accepted. */
type Backlog = Map<Path, number>;

/** Reads each backlog once. So its answers hold only for versions that were chosen before it was created. */
export class UndeliveredChanges {
  readonly #parts: UndeliveredChangesParts;
  /** By target and bucket. */
  readonly #backlogs = new Map<string, Promise<Backlog>>();

  constructor(parts: UndeliveredChangesParts) {
    this.#parts = parts;
  }

  /**
   * Whether a target still has to be notified of this version of the file, or of an earlier one.
   * @throws QdfsError if that cannot be found out now
   */
  async has(path: Path, version: number): Promise<boolean> {
    const bucket = bucketOf(path);
    if (bucket === undefined) return false;
    const { notifications } = await this.#parts.coordinator.buckets.require(bucket);
    for (const rule of notifications.filter((one) => isAboutKey(one, path.slice(bucket.length + 1)))) {
      const key = `${rule.arn} ${bucket}`;
      const backlog = this.#backlogs.get(key) ?? this.#backlog(bucket, rule);
      this.#backlogs.set(key, backlog);
      const first = (await backlog).get(path);
      if (first !== undefined && first <= version) return true;
    }
    return false;
  }

  async #backlog(bucket: Path, { arn, since }: NotificationRule): Promise<Backlog> {
    const { coordinator, supernodes, maps } = this.#parts;
    const target = targetIn(arn);
    if (target === undefined) throw new QdfsError("BAD_USAGE", `${arn} is not a notification target`);
    const register = webhookName(target);
    const head = await coordinator.settledHead(register, "settle");
    const bytes = isLive(head) ? await coordinator.inlineBytes(register, head.current) : undefined;
    const lease = bytes && parseJson(new TextDecoder().decode(bytes));
    const places = v.is(StoredLease, lease) ? lease.places : {};
    const stored = new Map(Object.entries(places)).get(bucket.slice(1));
    const { position, objects } = resumePoint(continuedProgress(stored, since) ?? { position: since });
    const backlog = await supernodes.call(async (supernode) => {
      // Unlike joins and heartbeats, the following requests do not name their cluster.
      const { clusterId } = (await supernode.getMap()).map;
      if (clusterId !== maps.map.clusterId) throw new QdfsError("WRONG_CLUSTER", `the SuperNode belongs to cluster ${clusterId}`);
      return await changesAfter(supernode, bucket, position);
    }, CONTROL_CALL_MS);
    for (const { key } of objects) backlog.set(`${bucket}/${key}`, 0);
    return backlog;
  }
}

/** @throws QdfsError if the SuperNode cannot name all changes of the bucket after the position */
async function changesAfter(supernode: SuperNodeApi, bucket: Path, position: string): Promise<Backlog> {
  // After a complete listing, the log has every version that was chosen before it (P20).
  const listing = { prefix: bucket, recursive: true, node: 0, limit: 1, after: "", eventual: false, kind: ListKind.FILES };
  const { incomplete } = await supernode.list(listing);
  if (incomplete !== "") throw new QdfsError("QUORUM_UNAVAILABLE", incomplete);
  const end = (await supernode.watch({ prefix: ROOT, after: "" })).position;
  const { log, sequence } = parsePosition(end);
  const backlog: Backlog = new Map();
  for (let [after, pages] = [position, 0]; pages < PAGES_MAX; pages += 1) {
    const reached = parsePosition(after);
    // A stored position beyond the end is from a catalogue that was lost. The SuperNode then begins again at the start.
    if (reached.log === log && (pages === 0 ? reached.sequence === sequence : reached.sequence >= sequence)) return backlog;
    const page = await supernode.watch({ prefix: ROOT, after }); // a watch of the bucket alone would wait for its next change
    for (const { path, first } of page.files) if (isAtOrBelow(path, bucket) && !backlog.has(path)) backlog.set(path, first);
    after = page.position;
  }
  throw new QdfsError("OVERLOADED", `a target of ${bucket} is far behind`);
}
