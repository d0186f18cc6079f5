/**
 * A directory that exists, and that the user names as the target of `get -r`, keeps its mode: it may be a home or /tmp. If it
 * admits users whom the stored directory keeps out, the downloaded files keep them out instead.
 */
import { stat } from "node:fs/promises";
import { shellQuote } from "../../core/base/shell.ts";
import { asLocalFailure } from "../../host/local/local-failure.ts";
import { isLocalDirectory } from "../../host/local/local-source.ts";
import type { LocalSideOptions } from "../../host/sync/local-side.ts";
import type { TreeSide } from "../../host/sync/side.ts";
import type { Output } from "../output/output.ts";

const ACCESS_BITS = 0o777;
const ENTER_BITS = 0o111;
const GROUP_BITS = 0o070;
const OTHER_BITS = 0o007;

/** Call it before the download begins. A directory that does not exist yet needs no options. */
export async function keepingMode(output: Output, directory: string, source: TreeSide): Promise<LocalSideOptions> {
  if (!(await isLocalDirectory(directory))) return {};
  const found = await stat(directory).catch((error: unknown) => {
    throw asLocalFailure(error, directory);
  });
  const stored = await modeOfRoot(source);
  const opened = stored === 0 ? 0 : found.mode & ~stored & ACCESS_BITS;
  const umask = [GROUP_BITS, OTHER_BITS].reduce((all, bits) => ((opened & bits & ENTER_BITS) === 0 ? all : all | bits), 0);
  if (opened !== 0) {
    const [mode, storedMode] = [octal(found.mode), octal(stored)];
    const effect = umask === 0 ? "a new directory would get it" : `so the downloaded files get the umask ${octal(umask)}`;
    output.warning(
      `warning: ${shellQuote(directory)} keeps its mode ${mode}, but the stored mode ${storedMode} is stricter; ${effect}`,
      { file: directory, mode, storedMode },
    );
  }
  // Only the owner may set the time of a directory. A mode of 0 is not restored.
  const isOwn = found.uid === process.geteuid?.();
  return { umask, rootAttributes: (attributes) => (isOwn ? { ...attributes, mode: 0 } : undefined) };
}

/** The mode of a tree's own directory, which precedes everything below it. 0 if it has none. */
async function modeOfRoot(source: TreeSide): Promise<number> {
  // The copy reports the items that cannot be listed.
  for await (const item of source.items(() => {})) {
    if (item.name === "" && item.kind === "directory")
      return item.mode ?? (await source.read(item, async ({ attributes }) => attributes?.mode ?? 0));
    if (item.location !== source.locationOf("")) break;
  }
  return 0;
}

function octal(mode: number): string {
  return (mode & ACCESS_BITS).toString(8).padStart(3, "0");
}
