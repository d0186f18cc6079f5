import { Command, Option } from "clipanion";
import { tokenIn } from "../../../core/access/token.ts";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { parseAddresses } from "../../../core/base/units.ts";
import { QdfsCommand } from "../../base/base-command.ts";
import { addressesOf, type Clusters, readClusters, writeClusters } from "../../locations/clusters.ts";
import { type Output, table } from "../../output/output.ts";
import type { CommandGroup } from "../../parsing/verb.ts";

class ClusterLsCommand extends QdfsCommand {
  static override paths = [["cluster", "ls"]];
  static override usage = Command.Usage({
    examples: [["List the saved clusters", "$0 cluster ls"]],
  });

  override async run(output: Output): Promise<Exit> {
    return list(output, readClusters());
  }
}

class ClusterAddCommand extends QdfsCommand {
  static override paths = [["cluster", "add"]];
  static override usage = Command.Usage({
    details: `
      Saves the addresses of a cluster under a name, and replaces any addresses that the name had before. The first saved
      cluster becomes the default for commands that name none.
    `,
    examples: [["Name a cluster", "$0 cluster add home 10.0.0.9:7000,10.0.0.1:7101"]],
  });

  readonly cluster = Option.String({ name: "NAME" });
  readonly addresses = Option.String({ name: "HOST:PORT[,…]" });

  override async run(output: Output): Promise<Exit> {
    const clusters = readClusters();
    const parsed = parseAddresses(this.addresses);
    tokenIn(parsed); // Throws if the addresses contain a damaged token.
    writeClusters(new Map(clusters).set(this.cluster, parsed.join(",")));
    output.row(rowOf(this.cluster, parsed));
    if (clusters.size === 0) sayDefault(output, this.cluster);
    return Exit.DONE;
  }
}

class ClusterRmCommand extends QdfsCommand {
  static override paths = [["cluster", "rm"]];
  static override usage = Command.Usage({
    details: `
      Removes a name from the list on this machine. The cluster itself is not changed.
    `,
    examples: [["Forget a cluster", "$0 cluster rm home"]],
  });

  readonly cluster = Option.String({ name: "NAME" });

  override async run(output: Output): Promise<Exit> {
    const others = new Map(readClusters());
    const [first, second] = others.keys();
    if (!others.delete(this.cluster)) throw new QdfsError("NOT_FOUND", `there is no cluster called ${this.cluster}`);
    writeClusters(others);
    output.row({ name: this.cluster, removed: true });
    if (first === this.cluster) sayDefault(output, second);
    return Exit.DONE;
  }
}

export const CLUSTER_COMMANDS: CommandGroup = {
  details: `
    Saves clusters under names, so that you need not type their addresses. \`-c NAME\` selects a cluster for one command, and so
    does a path such as NAME:/docs/a.txt. Without a name, commands use QDFS_SUPERNODE, or else the first cluster in the list.

    Only \`sync\` and \`diff\` work on two clusters. Other commands refuse paths and flags that mean different clusters.
  `,
  examples: [
    ["Name a cluster", "$0 cluster add home 10.0.0.9:7000,10.0.0.1:7101"],
    ["Use the name", "$0 ls home:/docs"],
  ],
  subcommands: [
    { name: "cluster ls", summary: "list the saved clusters", command: ClusterLsCommand },
    { name: "cluster add", summary: "save or change the addresses of a cluster", command: ClusterAddCommand },
    { name: "cluster rm", summary: "forget a cluster", command: ClusterRmCommand },
  ],
};

function sayDefault(output: Output, name: string | undefined): void {
  const variable = ["QDFS_SUPERNODE", "QDFS_SUPERNODE_FILE"].find((one) => process.env[one]);
  const unless = variable === undefined ? "" : `, unless ${variable} is set, as it is here`;
  output.notice(`the default cluster is now ${name ?? "the one on this machine"}: commands that name no cluster use it${unless}`);
}

function rowOf(name: string, addresses: readonly string[]) {
  const token = tokenIn(addresses); // must not be shown
  return { name, addresses: token?.addresses ?? addresses, secure: token !== undefined };
}

function list(output: Output, clusters: Clusters): Exit {
  const rows = [...clusters.keys()].map((name) => rowOf(name, addressesOf(name, clusters) ?? []));
  if (output.options.json) for (const row of rows) output.row(row);
  else if (rows.length === 0) output.notice("no cluster has a name; `qdfs cluster add NAME HOST:PORT` adds one");
  else {
    const columns = [
      { title: "name", cell: (row: (typeof rows)[number]) => row.name },
      { title: "addresses", cell: (row: (typeof rows)[number]) => row.addresses.join(",") },
    ];
    output.text(table(rows, columns));
  }
  return Exit.DONE;
}
