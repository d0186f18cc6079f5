/**
 * The administrator's token of a secure store with one directory, with the addresses of its last start. Commands on the machine
 * read it, so the file's permissions decide who needs no login. A list has its token in the machine's record.
 */
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { KeyFiles } from "../../adapters/storage/files/key-file.ts";
import { messageOf } from "../../core/base/errors.ts";
import type { Reporter } from "../../core/base/reporter.ts";
import { OWN_TOKEN } from "./up-directory.ts";

/** Undefined if the store has none. @throws QdfsError LOCAL_FILE, WRONG_KEY */
export async function readOwnToken(root: string): Promise<string | undefined> {
  if (!existsSync(join(root, OWN_TOKEN))) return undefined;
  const stored = (await import("./private-file.ts")).readPrivateFile(root, OWN_TOKEN, "recorded");
  return typeof stored === "object" && stored !== null && "token" in stored ? String(stored.token) : undefined;
}

/** `token` is undefined for an open store. A failure, as on a full disk, does not stop the server. */
export async function noteOwnToken(
  output: Pick<Reporter, "notice">,
  root: string,
  token: string | undefined,
  keyFiles: KeyFiles | undefined,
): Promise<void> {
  try {
    if (token === undefined) return existsSync(join(root, OWN_TOKEN)) ? rmSync(join(root, OWN_TOKEN)) : undefined;
    const { keyFileOf, writePrivateFile } = await import("./private-file.ts");
    const isCurrent =
      (await readOwnToken(root).catch(() => undefined)) === token && keyFileOf(root, OWN_TOKEN) === keyFiles?.current;
    if (!isCurrent) writePrivateFile(root, OWN_TOKEN, { token }, keyFiles);
  } catch (error) {
    output.notice(`commands on this machine may need \`qdfs login\`, because the token could not be stored: ${messageOf(error)}`);
  }
}
