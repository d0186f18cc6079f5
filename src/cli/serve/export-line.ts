/** The line that a starting server prints to point commands at its cluster. */
import { existsSync } from "node:fs";
import { shellCommand } from "../../core/base/shell.ts";
import { DEFAULT_SUPERNODE } from "../base/base-command.ts";
import { clustersFile } from "../locations/clusters.ts";

/**
 * A terminal does not get the line if the address is the default anyway. People paste it, and the variable then makes the
 * DataNodes of a later trial join a real store. Scripts that read the output always get it.
 */
export function exportLines(address: string): readonly string[] {
  const isRedirected = process.env.QDFS_SUPERNODE || process.env.QDFS_SUPERNODE_FILE;
  if (process.stdout.isTTY && address === DEFAULT_SUPERNODE && !isRedirected && !existsSync(clustersFile())) return [];
  return [shellCommand`  export QDFS_SUPERNODE=${address}`];
}
