/** Files that say where the cluster is: `--supernode-file` and QDFS_SUPERNODE_FILE. They hold a token, or addresses. */

import { tokenIn } from "../../core/access/token.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { parseAddresses } from "../../core/base/units.ts";
import { secretOfVariable } from "../../host/local/small-file.ts";

/** Servers print a token within a command, and people save that whole line. */
const COMMAND = /(?:^|\s)qdfs\s/;
const TOKEN = /qdfs1-[\w-]+@[^\s'"]+/;

/**
 * The token or the addresses in the line of a file.
 * @throws QdfsError BAD_USAGE, which names the file
 */
export function supernodeIn(line: string, file: string): string {
  const value = (COMMAND.test(line) ? TOKEN.exec(line)?.[0] : undefined) ?? line;
  try {
    tokenIn(parseAddresses(value));
  } catch (error) {
    if (!(error instanceof QdfsError)) throw error;
    throw new QdfsError(error.code, `${file}: ${error.message}`, { ...error.details, origin: file });
  }
  return value;
}

/** QDFS_SUPERNODE, or the content of QDFS_SUPERNODE_FILE. @throws QdfsError BAD_USAGE, LOCAL_FILE */
export function supernodeOfVariable(): string | undefined {
  const given = secretOfVariable("QDFS_SUPERNODE");
  const file = process.env.QDFS_SUPERNODE_FILE;
  return given !== undefined && file ? supernodeIn(given, file) : given;
}
