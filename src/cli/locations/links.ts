/** Symbolic links in a cluster. As with Unix, `get`, `cat` and `cp` without -r follow them. With -r, they stay links. */
import { posix } from "node:path";
import type { ReadableFile } from "../../client/file-access.ts";
import { codeOf, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { Kind } from "../../core/wire/generated/messages.ts";
import { readWholeContent } from "../../host/local/local-source.ts";

/** As many as Linux follows. */
const LINKS_MAX = 40;

/**
 * What a symbolic link leads to. Any other file is returned as it is.
 * @param get finds the file at a path
 * @throws QdfsError NOT_FOUND, BAD_USAGE (a loop of links), and what `get` throws
 */
export async function followLinks<File extends ReadableFile>(file: File, get: (path: Path) => Promise<File>): Promise<File> {
  let found = file;
  for (let links = 0; found.version.kind === Kind.LINK; links += 1) {
    if (links === LINKS_MAX) throw new QdfsError("BAD_USAGE", `${file.path}: too many symbolic links`, { path: file.path });
    const link = new TextDecoder().decode(await readWholeContent(found.body));
    const target = posix.resolve(posix.dirname(found.path), link);
    try {
      found = await get(target);
    } catch (error) {
      if (codeOf(error) !== "NOT_FOUND") throw error;
      const why = `${file.path} is a symbolic link, and ${target} does not exist`;
      throw new QdfsError("NOT_FOUND", why, { path: file.path, hint: "`qdfs get -r` gets the link itself" });
    }
  }
  return found;
}
