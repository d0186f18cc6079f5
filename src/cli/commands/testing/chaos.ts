import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Command, Option } from "clipanion";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { shellCommand } from "../../../core/base/shell.ts";
import { asLocalFailure } from "../../../host/local/local-failure.ts";
import { FAULTS } from "../../../verify/chaos/faults.ts";
import { type ChaosPlan, chaosPlanOf, PLAN_DEFAULTS } from "../../../verify/chaos/plan.ts";
import { isMoved, moveToOwnNamespaces } from "../../../verify/chaos/processes/own-namespaces.ts";
import { reportOf } from "../../../verify/chaos/report.ts";
import { QdfsCommand } from "../../base/base-command.ts";
import { quorumFor } from "../../flags/quorum-flag.ts";
import { storageFor } from "../../flags/storage-flags.ts";
import type { Output } from "../../output/output.ts";
import { takeSignals } from "../../process/signals.ts";

export class ChaosCommand extends QdfsCommand {
  static override paths = [["chaos"]];
  static override usage = Command.Usage({
    details: `
      Starts a test cluster on this machine, puts it under load, injects faults, and checks every response. The history of every
      file must be linearizable. Every acknowledged put must still be readable with the same content, and a put that definitely
      failed must not show up anywhere. The final listing must agree with the final reads. Exit code 11 if any of this is
      violated.

      The faults:
      ${Object.entries(FAULTS)
        .map(([kind, words]) => `* ${kind}: ${words}`)
        .join("\n")}

      The faults can make the cluster unavailable, but they never destroy the last good copy of an acknowledged put: stored
      bytes are damaged on at most N - W nodes, on fewer than W, and on at most m with a code k+m. The seed decides which faults
      occur, and when. The timing of the processes still differs from run to run.

      With --gateways, the load of \`qdfs bench --s3 --check\` also runs, through S3 gateways that are killed and suspended, too.
      This load adds as many clients as --clients says, and --rate does not limit it. The network faults of the clients also
      affect the gateways.

      With --outages, the run ends with outages that last longer than detection takes: a lost majority of SuperNodes, full
      disks, DataNodes that are down, and cut links. It is a violation if status, doctor, the web console, a health check or a
      metric then says that files can be read or written while they cannot. It is also a violation if \`quorum set\`,
      \`storage set\`, \`drain\` or \`remove --dead\` returns before its work is done. The last two need a spare DataNode.

      After a violation the data, the servers' logs and the history are kept, in the directory named at the end.
    `,
    examples: [
      ["One minute", "$0 chaos --duration 60s"],
      ["The faults of seed 7, but only killed servers", "$0 chaos --seed 7 --duration 30s --faults kill,kill-supernode,kill-all"],
      [
        "Five DataNodes, more load, the result as JSON",
        "$0 chaos --duration 2m --nodes 5 --quorum majority,n=5 --rate 200 --json",
      ],
      ["Three SuperNodes, which fail over to each other", "$0 chaos --duration 60s --supernodes 3"],
      ["Also check S3, through three gateways", "$0 chaos --duration 60s --gateways 3"],
      ["A new store on six disks", "$0 chaos --duration 60s --nodes 6 --supernodes 5 --quorum majority,n=5 --storage 4+2"],
      [
        "A new store on four machines with one disk each",
        "$0 chaos --duration 60s --nodes 4 --machines 4 --supernodes 3 --quorum n=4,w=3,r=2 --storage 2+2",
      ],
      [
        "Also check that status and health checks report outages correctly",
        "$0 chaos --duration 10s --supernodes 3 --nodes 4 --outages 4",
      ],
      ["Keep the history, to read it or to check it with `qdfs check`", "$0 chaos --duration 10s --keep"],
    ],
  });

  readonly duration = Option.String("--duration", {
    description: `TIME how long faults are injected (default: ${PLAN_DEFAULTS.duration})`,
  });
  readonly seed = Option.String("--seed", { description: "N seed of the faults (default: random, and printed)" });
  readonly supernodes = Option.String("--supernodes", {
    description: `K number of SuperNodes (default: ${PLAN_DEFAULTS.supernodes})`,
  });
  readonly nodes = Option.String("--nodes", { description: `K number of DataNodes (default: ${PLAN_DEFAULTS.nodes})` });
  readonly machines = Option.String("--machines", {
    description: "K divide the DataNodes among this many host IDs, which count as machines (default: 1)",
  });
  readonly gateways = Option.String("--gateways", {
    description: `K also check an S3 load through this many gateways (default: ${PLAN_DEFAULTS.gateways})`,
  });
  readonly quorum = Option.String("--quorum", {
    description: "SPEC replication factor and quorums (default: majority; see `qdfs help supernode`)",
  });
  readonly storage = Option.String("--storage", {
    description: "CODE an erasure code, such as 2+2, with direct shards; both also change during the run (default: copies)",
  });
  readonly faults = Option.String("--faults", {
    description: `LIST kinds of faults, separated by commas: ${Object.keys(FAULTS).join(", ")} (default: all but database-rot)`,
  });
  readonly clients = Option.String("--clients", {
    description: `C number of logical clients (default: ${PLAN_DEFAULTS.clients})`,
  });
  readonly rate = Option.String("--rate", {
    description: `R operations per second over all clients (default: ${PLAN_DEFAULTS.rate})`,
  });
  readonly outages = Option.String("--outages", {
    description: `K afterwards, check the reports in this many long outages, and the commands that wait (default: ${PLAN_DEFAULTS.outages})`,
  });
  readonly network = Option.String("--network", {
    description:
      "KIND how links are cut: namespaces (each server has its own network namespace; cut links lose packets) or proxies (cut links hold bytes back; needed for delay and reset) (default: namespaces if the machine allows them and --faults names neither delay nor reset)",
  });
  readonly keep = Option.Boolean("--keep", false, {
    description: "keep the data and the history even if no violation was found",
  });

  override async run(output: Output): Promise<Exit> {
    const asProxies = this.#chooseNetwork();
    if (asProxies !== "") output.notice(`cannot use network namespaces, so links are cut by proxies: ${asProxies}`);
    const { realRuntime } = await import("../../../adapters/runtime/runtime.ts");
    const asked = chaosPlanOf(this, Math.floor(realRuntime().random.unit() * 2 ** 31));
    const { k = 0, m = 0 } =
      storageFor({ storage: this.storage, dropCopiesAfter: undefined, acceptRisk: false }, asked.nodes) ?? {};
    const plan = { ...asked, quorum: quorumFor(asked.quorum, asked.nodes), storage: k === 0 ? undefined : { k, m } };
    const dir = makeDirectory();
    let failed = true;
    try {
      const exit = await this.#runIn(dir, plan, output);
      failed = false;
      return exit;
    } finally {
      if (failed || this.keep) sayKept(output, dir, plan);
      else rmSync(dir, { recursive: true, force: true });
    }
  }

  /** Moves this process into namespaces, if wanted and possible. Returns why it was not possible; empty: it was not wanted. */
  #chooseNetwork(): string {
    if (isMoved()) return "";
    const { network, faults = "" } = this;
    if (network !== undefined && network !== "namespaces" && network !== "proxies")
      throw new QdfsError("BAD_USAGE", `--network takes namespaces or proxies, not ${JSON.stringify(network)}`);
    if (network === "proxies") return "";
    if (network === undefined && /\b(delay|reset)\b/.test(faults)) return "";
    const refused = moveToOwnNamespaces();
    if (network === "namespaces")
      throw new QdfsError("BAD_USAGE", `cannot create network namespaces here: ${refused}; --network proxies works without them`);
    return refused;
  }

  async #runIn(dir: string, plan: ChaosPlan, output: Output): Promise<Exit> {
    const { ChaosRun } = await import("../../../verify/chaos/processes/chaos-run.ts");
    using run = new ChaosRun(dir, plan, (line) => output.notice(line));
    let interrupted = false;
    takeSignals(() => {
      if (interrupted) process.exit(Exit.INTERRUPTED); // the children end with this process
      interrupted = true;
      run.stop();
    });
    const result = await run.run();
    output.row(result, ["", ...reportOf(result)].join("\n"));
    const { verdict, violations, filesGivenUp } = result.check;
    if (verdict === "violated") throw new QdfsError("VIOLATION", violations[0]?.split("\n", 1)[0] ?? "");
    if (interrupted) return Exit.INTERRUPTED;
    const why = filesGivenUp > 0 ? `the checker gave up on ${filesGivenUp} files` : "the check of the S3 load is undecided";
    if (verdict === "unknown") throw new QdfsError("UNDECIDED", `no violation was found, but ${why}`);
    return Exit.DONE;
  }
}

function sayKept(output: Output, dir: string, { seed, gateways }: ChaosPlan): void {
  output.notice(
    [
      `kept: ${dir} (data, servers.log, history.ndjson${gateways > 0 ? ", s3-history.ndjson" : ""})`,
      `  to check the history again: ${shellCommand`qdfs check ${join(dir, "history.ndjson")}`}`,
      `  for the same faults again:  ${shellCommand`qdfs chaos --seed ${seed}`}, with the other flags as before`,
    ].join("\n"),
  );
}

function makeDirectory(): string {
  try {
    return mkdtempSync(join(tmpdir(), "qdfs-chaos-"));
  } catch (error) {
    throw asLocalFailure(error, tmpdir());
  }
}
