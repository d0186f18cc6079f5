/** A command that qdfs suggests must reach the same cluster as the command that the user has typed. */
import { shellCommand } from "../../core/base/shell.ts";

export interface ClusterChoice {
  readonly cluster: string | undefined;
  readonly supernode: string | undefined;
  readonly supernodeFile?: string | undefined;
}

/** The flags that select the cluster again. A token must not be an argument, so a placeholder stands for its file. */
export function sameClusterFlags({ cluster, supernode, supernodeFile = "TOKEN_FILE" }: ClusterChoice): readonly string[] {
  if (supernode) return supernode.includes("@") ? ["--supernode-file", supernodeFile] : ["--supernode", supernode];
  return cluster === undefined ? [] : ["-c", cluster];
}

/** Matches the start of each command that takes these flags, and quoted text, which has to stay as it is. */
const CLIENT_COMMAND =
  /'[^']*'|(?<=^|&& )qdfs (?!(supernode|datanode|server|up|compact|encrypt|salvage|renumber|login|help|--version)( |$))/g;

/** Adds the flags to a suggested line of commands, which would otherwise change the default cluster. */
export function aimAtSameCluster(line: string, choice: ClusterChoice): string {
  const flags = sameClusterFlags(choice);
  return flags.length === 0
    ? line
    : line.replace(CLIENT_COMMAND, (found) => (found === "qdfs " ? shellCommand`qdfs ${flags} ` : found));
}
