/**
 * A bucket with stored settings keeps its directory until it is deleted by name. Otherwise the settings would apply to later
 * files of a bucket that seems to be gone.
 */
import type { Client } from "../../client/client.ts";
import { QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { ifFound } from "../../core/base/if-found.ts";
import { bucketName } from "../../core/base/register-name.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { decodeSettings, isBeingDeleted } from "../../core/bucket-settings/settings.ts";
import { bucketOf } from "./bucket-name.ts";

const RULE = "bucketStays";

export function isBucketMarker(path: Path): boolean {
  return path.length > 2 && path.indexOf("/", 1) === path.length - 1 && path.startsWith("/");
}

/** Whether `path` is the marker of such a bucket. */
export async function staysWhenEmptied(client: Client, path: Path): Promise<boolean> {
  if (!isBucketMarker(path)) return false;
  const stored = await ifFound(client.read(bucketName(path.slice(0, -1))));
  return stored !== undefined && !isBeingDeleted(decodeSettings(stored.bytes), client.timeMs());
}

/** Call this before a marker is removed. @throws QdfsError NOT_ALLOWED */
export async function refuseIfBucketStays(client: Client, path: Path): Promise<void> {
  if (!(await staysWhenEmptied(client, path))) return;
  const bucket = bucketOf(path) ?? "";
  const details = { path, bucket, rule: RULE, hint: shellCommand`to delete it: qdfs bucket rm ${bucket}` };
  throw new QdfsError("NOT_ALLOWED", `the bucket ${bucket} stays with its settings until it is deleted by name`, details);
}

/** Call this after a marker was moved away. */
export async function renewIfBucketStays(client: Client, path: Path): Promise<void> {
  if (await staysWhenEmptied(client, path)) await client.makeDirectory(path.slice(0, -1));
}

/** Whether `refuseIfBucketStays` has thrown this error. A command that deletes a tree goes on then. */
export function isBucketStaying(error: unknown): boolean {
  return error instanceof QdfsError && error.details.rule === RULE;
}
