/** Refuses a restore that would not leave the file readable and in place. */
import { ignoreFailure, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { typedName } from "../../core/base/path.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { rulesInForce } from "../../core/bucket-settings/settings.ts";
import { expiresAtMs, ruleApplies } from "../../core/cluster/retention/lifecycle.ts";
import type { Version } from "../../core/wire/generated/messages.ts";
import { bucketOf } from "../buckets/bucket-name.ts";
import type { PastStore } from "./coverage.ts";
import { damageOf } from "./readable.ts";

type Store = Pick<PastStore, "client" | "buckets">;
type Source = Pick<Version, "version" | "sizeBytes" | "headers">;

/** Call this before `source` becomes current again. `verifies` reads all its content. @throws QdfsError WRONG_STATE, CORRUPT */
export async function requireRestorable(store: Store, path: Path, source: Source, verifies: boolean = true): Promise<void> {
  await requireNoExpiry(store, path, source);
  const damage = verifies && source.sizeBytes > 0 ? await damageOf(store.client, path, source.version) : undefined;
  if (damage !== undefined) throw unreadable(path, source.version, damage);
}

export function unreadable(path: Path, version: number, damage: string): QdfsError {
  const command = shellCommand`qdfs restore-backup --from TARGET ${path}`;
  return new QdfsError("CORRUPT", `${typedName(path)}@${version} is not restored, because it cannot be read: ${damage}`, {
    path,
    hint: `choose another version, or take the file from a backup with \`${command}\``,
  });
}

/** A restored version is new, so only a rule with a date in the past expires it at once. */
async function requireNoExpiry({ client, buckets }: Store, path: Path, source: Source): Promise<void> {
  const bucket = bucketOf(path);
  if (bucket === undefined) return;
  // A caller whose rights cover only a part of the bucket may be unable to read its settings.
  const settings = await buckets.settings(bucket).catch(ignoreFailure);
  const [key, nowMs] = [path.slice(bucket.length + 2), client.timeMs()];
  if (settings === undefined || key === "") return;
  const rule = rulesInForce(settings).find(
    (one) => ruleApplies(one, key, source) && (expiresAtMs(one, nowMs) ?? Number.POSITIVE_INFINITY) <= nowMs,
  );
  if (rule === undefined) return;
  const why = `the lifecycle rule ${JSON.stringify(rule.id)} would delete it again`;
  throw new QdfsError("WRONG_STATE", `${typedName(path)} is not restored, because ${why}`, {
    path,
    hint: "disable the rule first, or copy the version to another bucket",
  });
}
