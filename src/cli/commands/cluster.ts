import { Command, Option } from "clipanion";
import { tokenIn } from "../../access/token.ts";
import { Exit, QdfsError } from "../../base/errors.ts";
import { parseAddresses } from "../../base/units.ts";
import { QdfsCommand } from "../base-command.ts";
import { addressesOf, type Clusters, readClusters, writeClusters } from "../locations/clusters.ts";
import { type Output, table } from "../output/output.ts";

export class ClusterCommand extends QdfsCommand {
  static override paths = [["cluster"]];
  static override usage = Command.Usage({
    details: `
      Gives names to clusters, so that you need not type addresses. \`-c NAME\` chooses one for a command, and so does a path
      as in NAME:/docs/a.txt. Without a name, QDFS_SUPERNODE decides, and then the first cluster of the list.

      \`qdfs cluster ls\` lists them, \`qdfs cluster add NAME HOST:PORT[,…]\` adds or changes one, and \`qdfs cluster rm NAME\`
      forgets one. Nothing happens to the clusters themselves.
    `,
    examples: [
      ["Name a cluster", "$0 cluster add home 10.0.0.9:7000,10.0.0.1:7101"],
      ["Use it", "$0 ls home:/docs"],
    ],
  });

  readonly action = Option.String({ name: "ls|add|rm" });
  readonly cluster = Option.String({ name: "NAME", required: false });
  readonly addresses = Option.String({ name: "HOST:PORT[,…]", required: false });

  override async run(output: Output): Promise<Exit> {
    const { action, cluster, addresses } = this;
    const clusters = readClusters();
    if (action === "ls" && cluster === undefined) return list(output, clusters);
    if (action === "add" && cluster !== undefined && addresses !== undefined) {
      const parsed = parseAddresses(addresses);
      tokenIn(parsed); // refuses a damaged one
      writeClusters(new Map(clusters).set(cluster, parsed.join(",")));
      output.row(rowOf(cluster, parsed));
    } else if (action === "rm" && cluster !== undefined && addresses === undefined) {
      const others = new Map(clusters);
      if (!others.delete(cluster)) throw new QdfsError("NOT_FOUND", `there is no cluster called ${cluster}`);
      writeClusters(others);
      output.row({ name: cluster, removed: true });
    } else {
      throw new QdfsError("BAD_USAGE", "cluster takes ls, add NAME HOST:PORT, or rm NAME");
    }
    return Exit.DONE;
  }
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
