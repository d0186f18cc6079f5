import { Command, Option } from "clipanion";
import { formatToken, type Token, tokenIn } from "../../../core/access/token.ts";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { parseAddresses } from "../../../core/base/units.ts";
import { readSmallFile, STDIN } from "../../../host/local/small-file.ts";
import { QdfsCommand } from "../../base/base-command.ts";
import { blockedPortError } from "../../base/blocked-ports.ts";
import { supernodeIn } from "../../config/token-file.ts";
import { type Clusters, readClusters, writeClusters } from "../../locations/clusters.ts";
import { askSecret } from "../../output/ask-secret.ts";
import type { Output } from "../../output/output.ts";

const MAIN = "main";

export class LoginCommand extends QdfsCommand {
  static override paths = [["login"]];
  static override usage = Command.Usage({
    details: `
      Saves a token on this machine, so that all later commands use its cluster. The first SuperNode of a secure cluster prints
      the token of its administrator. Other users get their tokens from \`qdfs token create\`.

      The command asks for the token, or reads it from standard input. To give a NAME, write - for TOKEN. A token also works as an
      argument, but other users of the machine can then see it in the process list.

      The cluster is saved as NAME, by default as "main" (see \`qdfs help cluster\`). If you are logged in to another cluster as
      "main", that cluster keeps its name and its token, and the new cluster is saved as "main-2". \`qdfs cluster rm NAME\` logs
      out, and deletes the saved token.
    `,
    examples: [
      ["Use a secure cluster, and paste its token", "$0 login"],
      ["Read the token from a file, and name the cluster", "$0 login - office < token"],
    ],
  });

  readonly token = Option.String({ name: "TOKEN", required: false });
  readonly name = Option.String({ name: "NAME", required: false });

  override async run(output: Output): Promise<Exit> {
    const addresses = parseAddresses(await tokenFrom(this.token));
    const token = tokenIn(addresses);
    if (token === undefined) throw noToken();
    const { clusterId, supernodes = [], blocked } = await checkToken(addresses);
    const clusters = readClusters();
    const name = this.name ?? nameFor(token, clusters);
    const others = [...clusters].filter(([other]) => other !== name);
    // Save the addresses of all current SuperNodes, because some may have joined since the token was issued.
    const saved = formatToken({
      ...token,
      addresses: [...new Set([...token.addresses, ...(supernodes.length > 1 ? supernodes : [])])],
    });
    writeClusters(new Map([[name, saved], ...others])); // the first one is used if a command names none
    const then = process.env.QDFS_SUPERNODE
      ? "Commands use it once you have unset QDFS_SUPERNODE"
      : "All commands use it from now on";
    const cluster = clusterId === undefined ? "the cluster" : `cluster ${clusterId}`;
    output.row({ cluster: name, clusterId }, `logged in to ${cluster}${name === MAIN ? "" : ` as ${name}`}. ${then}`);
    if (blocked !== undefined) output.warning(`warning: ${blocked.message}\n  ${blocked.details.hint}`, { grpcOnly: true });
    return Exit.DONE;
  }
}

function noToken(): QdfsError {
  return new QdfsError("BAD_USAGE", "login takes a token, as in qdfs1-…@10.0.0.9:7000. An open cluster needs none");
}

/** @throws QdfsError BAD_USAGE, LOCAL_FILE */
async function tokenFrom(argument = "-"): Promise<string> {
  if (argument !== "-") return argument;
  const line = process.stdin.isTTY ? await askSecret("Token: ") : readSmallFile(STDIN).trim();
  if (line === "") throw noToken();
  return supernodeIn(line, "standard input");
}

interface CheckedToken {
  readonly clusterId?: string;
  readonly supernodes?: readonly string[];
  /** Why only the service Files could be asked, which tells neither of the other fields. */
  readonly blocked?: QdfsError;
}

/** @throws QdfsError ACCESS_DENIED, CLUSTER_UNREACHABLE */
async function checkToken(addresses: readonly string[]): Promise<CheckedToken> {
  const { connect } = await import("../../../client/connect.ts");
  try {
    const client = await connect({ addresses });
    const { clusterId, supernodes } = client.map;
    await client.close();
    return { clusterId, supernodes };
  } catch (error) {
    const blocked = await blockedPortError(error, addresses);
    if (blocked === undefined) throw error;
    const { connectFiles } = await import("../../../frontends/files-service/connect.ts");
    await (await connectFiles({ addresses })).close();
    return { blocked };
  }
}

/** The default name for a cluster. A name that another cluster has is never reused, since that would overwrite its token. */
export function nameFor({ fingerprint }: Token, clusters: Clusters): string {
  for (let number = 1; ; number += 1) {
    const name = number === 1 ? MAIN : `${MAIN}-${number}`;
    const known = clusters.get(name);
    if (known === undefined) return name;
    const itsToken = tokenIn(parseAddresses(known));
    if (itsToken !== undefined && Buffer.compare(itsToken.fingerprint, fingerprint) === 0) return name;
  }
}
