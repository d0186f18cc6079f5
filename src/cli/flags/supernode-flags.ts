/** `--supernode-file` of commands, and of the servers that join a cluster. */
import { Option } from "clipanion";
import { secretOfFlag } from "../../host/local/small-file.ts";
import { supernodeIn, supernodeOfVariable } from "../config/token-file.ts";

export function supernodeFileOption() {
  return Option.String("--supernode-file", {
    description: "FILE read the value of --supernode from this file, to keep a token out of the process list",
  });
}

interface SuperNodeFlags {
  readonly supernode: string | undefined;
  readonly supernodeFile: string | undefined;
}

/** Addresses or a token; undefined: nothing says where the cluster is. @throws QdfsError BAD_USAGE, LOCAL_FILE */
export function givenSupernode(flags: SuperNodeFlags): string | undefined {
  return supernodeOfFlags(flags) ?? supernodeOfVariable();
}

/** The value of --supernode, or the content of --supernode-file. @throws QdfsError BAD_USAGE, LOCAL_FILE */
export function supernodeOfFlags({ supernode, supernodeFile }: SuperNodeFlags): string | undefined {
  const given = secretOfFlag("--supernode", supernode, supernodeFile);
  return given === undefined || supernodeFile === undefined ? given : supernodeIn(given, supernodeFile);
}
