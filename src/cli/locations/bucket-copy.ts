/** Applies the check of bucket copies to `cp`, `mv` and `sync`. Files and folders are not checked: that is how one publishes. */
import type { Client } from "../../client/connect.ts";
import type { Path } from "../../core/base/ids.ts";
import { ROOT } from "../../core/base/path.ts";
import { markerOf } from "../../core/base/register-name.ts";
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

/** The names of the directories in a tree's top directory, each with a slash at its end. */
async function foldersOf({ client, directory }: Tree): Promise<readonly string[]> {
  const entries = await Array.fromAsync(client.list(directory));
  return entries.filter((entry) => entry.directory).map(({ path }) => markerOf(path).slice(markerOf(directory).length));
}
