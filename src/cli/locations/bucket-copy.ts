/** Applies the check of bucket copies to `cp`, `mv` and `sync`. Files and folders are not checked: that is how one publishes. */
import type { Client } from "../../client/connect.ts";
import { QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { ROOT } from "../../core/base/path.ts";
import { markerOf } from "../../core/base/register-name.ts";
import { canEncrypt } from "../../core/cluster/levels/encryption.ts";
import { refuseWiderCopy, storedExposure } from "../../frontends/iam/reach/wider-copy.ts";

export interface Tree {
  readonly client: Client;
  readonly directory: Path;
}

/** @throws QdfsError WRONG_STATE: the source is a bucket or the root, and the target would publish its files */
export async function checkBucketCopy(source: Tree, target: Tree): Promise<void> {
  if (source.directory.includes("/", 1)) return;
  const runtime = (await import("../../adapters/runtime/runtime.ts")).realRuntime("quiet");
  const [from, to] = [markerOf(source.directory), markerOf(target.directory)];
  const folders = from === ROOT || to === ROOT ? await foldersOf(source) : [""];
  for (const folder of folders)
    await refuseWiderCopy(await storedExposure(target.client, runtime, to + folder), () =>
      storedExposure(source.client, runtime, from + folder),
    );
}

/** The target of a sync may be another cluster, which may lack the encryption, too. @throws QdfsError NOT_ALLOWED, WRONG_STATE */
export async function checkSync(
  source: Tree,
  target: Tree,
  flags: Readonly<Record<"acceptsWiderAccess" | "acceptsUnencrypted", boolean>>,
): Promise<void> {
  if (!flags.acceptsUnencrypted && canEncrypt(source.client.map) && !canEncrypt(target.client.map))
    throw new QdfsError("NOT_ALLOWED", "nothing was copied, because the source is encrypted, and the target is not", {
      hint: "encrypt the target (docs/operations/security.md#encryption-at-rest), or add --accept-unencrypted",
    });
  if (!flags.acceptsWiderAccess) await checkBucketCopy(source, target);
}

/** What follows the bucket in a pattern that picks no files by their names, such as `*`, `**` or `*.*`. */
const ANY_NAME = /^(?=.*\*)(?:[*?./{},]|\[[^\]]*\])+$/s;

/** The buckets that a pattern stands for, although it names what is in them. `matches` has the paths that it has matched. */
export function bucketsMeantBy(pattern: Path, matches: readonly Path[]): readonly Path[] {
  const [, first = "", below = ""] = /^\/([^/]*)\/?(.*)$/s.exec(pattern) ?? [];
  if (!ANY_NAME.test(below)) return [];
  const glob = new Bun.Glob(first);
  const names = matches.flatMap((path) => /^\/([^/]+)\/./s.exec(path)?.[1] ?? []);
  return [...new Set(names)].filter((name) => glob.match(name)).map((name) => ROOT + name);
}

/** The names of the directories in a tree's top directory, each with a slash at its end. */
async function foldersOf({ client, directory }: Tree): Promise<readonly string[]> {
  const entries = await Array.fromAsync(client.list(directory));
  return entries.filter((entry) => entry.directory).map(({ path }) => markerOf(path).slice(markerOf(directory).length));
}
