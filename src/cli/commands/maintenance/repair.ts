import { Command, Option } from "clipanion";
import { nodeUnreachable } from "../../../client/admin/maintenance.ts";
import type { Client, NodeRepair } from "../../../client/connect.ts";
import { listingFailure } from "../../../client/files/incomplete.ts";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { worseOf } from "../../../core/base/failure.ts";
import { type NodeNumber, nodeName, type Path } from "../../../core/base/ids.ts";
import { parseFilePath, parseName } from "../../../core/base/path.ts";
import { isInternalName, isRegisterName } from "../../../core/base/register-name.ts";
import { formatCount, formatFiles } from "../../../core/base/units.ts";
import { withPlace } from "../../../core/cluster/membership/places.ts";
import type { ClusterMap } from "../../../core/wire/generated/messages.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { nodesFor } from "../../flags/node-flag.ts";
import { formatFinding } from "../../output/format-finding.ts";
import type { Output } from "../../output/output.ts";
import { startProgress } from "../../output/progress.ts";

/** Files in one request to a DataNode. */
const BATCH = 100;

export class RepairCommand extends ClientCommand {
  static override paths = [["repair"]];
  static override usage = Command.Usage({
    details: `
      Compares the replicas of a file: the metadata, the content of every stored version, and every chunk. Copies that are
      stale, missing or corrupt are repaired from good ones. Without PATH it covers every file, including deleted ones that can
      be restored, on all DataNodes or on --node.

      The cluster is also self-healing: readers report bad copies, DataNodes catch up, and \`qdfs scrub\` finds corruption in
      files that nobody reads.

      --give-up permanently deletes a record that is damaged on all replicas, with its versions and their locks, so that the name
      can be used again. Older versions that are intact remain. PATH may also be an internal name that \`qdfs doctor\` prints. See
      docs/operations/runbooks.md#a-damaged-database.

      The exit code is 9 if something could not be repaired, and 5 if a DataNode does not answer.
    `,
    examples: [
      ["One file, at every replica", "$0 repair /photos/1.jpg"],
      ["Everything that one DataNode holds", "$0 repair --node dn-2"],
      ["Everything on all DataNodes", "$0 repair"],
    ],
  });

  readonly node = Option.String("--node", {
    description: "NODE repair only the copies on this DataNode or machine, as in dn-2 or /mnt/disk2",
  });
  readonly giveUp = Option.Boolean("--give-up", {
    description: "permanently delete the record of PATH if no DataNode has an intact copy; all replicas must answer",
  });
  readonly remote = Option.String({ name: "PATH", required: false });

  override async run(output: Output): Promise<Exit> {
    if (this.giveUp) return await this.#giveUp(output);
    const path = this.remote === undefined ? undefined : parseFilePath(this.remote);
    return await this.withClient(async (client) => {
      const worst = path === undefined ? await this.#all(client, output) : await this.#one(client, output, path);
      if (worst !== undefined) throw worst;
      return Exit.DONE;
    });
  }

  async #giveUp(output: Output): Promise<Exit> {
    const { remote } = this;
    if (remote === undefined || this.node !== undefined)
      throw new QdfsError("BAD_USAGE", "--give-up needs a PATH, and cannot be combined with --node");
    const path = isInternalName(remote) && isRegisterName(remote) ? remote : parseName(remote);
    const name = JSON.stringify(path);
    return await this.withClient(async (client) => {
      const { changed, version } = await client.records.giveUp(path);
      if (!changed && version === 0) throw new QdfsError("NOT_FOUND", `${name} does not exist`, { path });
      if (!changed)
        throw new QdfsError("WRONG_STATE", `nothing was given up, because a DataNode has an intact record of ${name}`, {
          hint: "`qdfs doctor` names versions whose content is lost",
        });
      const left = version === 0 ? "nothing of it remains" : `the older version ${version} is current now`;
      output.row({ path, version }, `gave up the damaged record of ${name}; ${left}`);
      return Exit.DONE;
    });
  }

  /** Prints a line for each replica. */
  async #one(client: Client, output: Output, path: Path): Promise<QdfsError | undefined> {
    const repairs =
      this.node === undefined
        ? await client.repair(path)
        : await Promise.all((await nodesFor(client, this.node)).map((node) => client.repairAt(node, [path])));
    let worst: QdfsError | undefined;
    for (const repair of repairs) {
      const { node, findings, failure } = repair;
      const state = stateOf(repair);
      const words = [`${node}: ${failure ?? STATE_LABELS[state]}`, ...findings.map((finding) => `  ${formatFinding(finding)}`)];
      output.row({ path, node, state, findings, failure }, withPlace(client.map, words.join("\n")));
      worst = worseFor(worst, repair, client.map);
    }
    return worst;
  }

  /** Prints a line for each bad copy, and a summary for each DataNode. */
  async #all(client: Client, output: Output): Promise<QdfsError | undefined> {
    let worst: QdfsError | undefined;
    for (const number of await nodesFor(client, this.node)) {
      const totals = { files: 0, found: 0, repaired: 0, unrepaired: 0 };
      const node = nodeName(number);
      const progress = startProgress(output, node, "files");
      try {
        for await (const paths of batches(client, output, number)) {
          const repair = await client.repairAt(number, paths);
          if (repair.failure === undefined) totals.files += paths.length;
          totals.found += repair.findings.length;
          totals.repaired += repair.findings.filter(({ repaired }) => repaired).length;
          totals.unrepaired += repair.unrepaired.length;
          for (const finding of repair.findings) output.row({ node, ...finding }, `${node}: ${formatFinding(finding)}`);
          progress.advance(paths.length);
          worst = worseFor(worst, repair, client.map);
          if (repair.failure !== undefined) break;
        }
      } finally {
        progress.stop();
      }
      const words = `${node}: ${formatFiles(totals.files)} compared; ${formatCount(totals.found)} bad, old or missing ${totals.found === 1 ? "copy" : "copies"}, ${formatCount(totals.repaired)} repaired`;
      const left = totals.unrepaired === 0 ? "" : `; ${formatFiles(totals.unrepaired)} could not be repaired yet`;
      output.row({ node, ...totals }, withPlace(client.map, words + left));
    }
    return worst;
  }
}

async function* batches(client: Client, output: Output, node: NodeNumber): AsyncGenerator<readonly Path[]> {
  let batch: Path[] = [];
  const options = { recursive: true, node, allowIncomplete: true };
  for (const listing of [client.list("/", options), client.trash("/", options)]) {
    for await (const { path, directory } of listing) {
      if (directory) continue;
      batch.push(path);
      if (batch.length < BATCH) continue;
      yield batch;
      batch = [];
    }
    output.failLater(listingFailure("/", listing));
  }
  if (batch.length > 0) yield batch;
}

const STATE_LABELS = {
  whole: "all copies are good",
  repaired: "repaired",
  unrepaired: "not repaired yet",
  unreachable: "no answer",
} as const;

function stateOf({ findings, unrepaired, failure }: NodeRepair): keyof typeof STATE_LABELS {
  if (failure !== undefined) return "unreachable";
  if (unrepaired.length > 0) return "unrepaired";
  return findings.length > 0 ? "repaired" : "whole";
}

/** The worse of `worst` and the failure of this repair, if it has one. */
export function worseFor(worst: QdfsError | undefined, repair: NodeRepair, { nodes }: ClusterMap): QdfsError | undefined {
  const { node, unrepaired, failure, findings } = repair;
  if (failure !== undefined) return worseOf(worst, nodeUnreachable(node, failure));
  if (unrepaired.length === 0) return worst;
  const example = findings.find(({ repaired, isObsolete }) => !repaired && !isObsolete);
  const words = example === undefined ? `its copies of ${unrepaired.join(", ")} are not repaired yet` : formatFinding(example);
  const why = nodes.some(({ number, full }) => full && nodeName(number) === node) ? "; its disk is full" : "";
  return worseOf(worst, new QdfsError("CORRUPT", `${node}: ${words}${why}; it keeps trying`, { node, unrepaired }));
}
