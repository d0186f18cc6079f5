/** `--supernode-file` of the servers that join a cluster. */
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
export function givenSupernode({ supernode, supernodeFile }: SuperNodeFlags): string | undefined {
  const given = secretOfFlag("--supernode", supernode, supernodeFile);
  if (given === undefined) return supernodeOfVariable();
  return supernodeFile === undefined ? given : supernodeIn(given, supernodeFile);
}
