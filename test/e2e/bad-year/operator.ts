/** An operator who knows no repair commands, and types those that `qdfs doctor` prints. */
import type { DoctorFinding } from "../../../src/core/doctor/finding.ts";
import { statusOf } from "../machine-objects.ts";
import type { Host, Site } from "./site.ts";

const WAIT_MS = 300_000;
const LOOK_EVERY_MS = 4_000;
/** A command is typed once the doctor has printed it for so long, which gives servers that are starting their time. */
const READING_MS = 10_000;
/** The test's disks are so small that this warning is always there. A full disk is another finding. */
const SMALL_DISKS = "disk-filling";

export function note(text: string): void {
  process.stderr.write(`${(performance.now() / 1_000).toFixed(1)} ${text}\n`);
}

export class Operator {
  /** `replicas` is the N of the cluster's quorum, and also the number of its SuperNodes. */
  constructor(
    readonly site: Site,
    readonly replicas: number,
  ) {}

  /** Waits until one finding of the doctor on this machine has all these words. */
  async learns(host: Host, ...words: readonly string[]): Promise<void> {
    await this.#watch(host, `the doctor says ${words.join(", ")}`, async (problems) =>
      problems.some((problem) => words.every((word) => JSON.stringify(problem).includes(word))),
    );
  }

  /**
   * Follows the doctor until it finds no problem, and every gateway serves. Commands that give something up have a remark with
   * "only if", and are typed only if disks were really lost.
   */
  async heals(host: Host, { hasLostDisks = false } = {}): Promise<void> {
    let printedSinceMs = new Map<string, number>();
    await this.#watch(host, "the cluster is healthy", async (problems) => {
      if (problems.length === 0) return await this.#isSettled(host);
      const isApplicable = (line: string) => isComplete(line) && (hasLostDisks || !/#.*only if/.test(line));
      const lines = problems.flatMap(({ fix }) => fix.find(isApplicable) ?? []);
      printedSinceMs = new Map(lines.map((line) => [line, printedSinceMs.get(line) ?? performance.now()]));
      for (const [line, sinceMs] of printedSinceMs) {
        if (performance.now() - sinceMs < READING_MS) continue;
        const hasSucceeded = await this.#type(line, host);
        printedSinceMs.set(line, hasSucceeded ? Number.POSITIVE_INFINITY : performance.now());
        // The other advice may be outdated now.
        if (hasSucceeded) break;
      }
      return false;
    });
  }

  async #watch(host: Host, what: string, isDone: (problems: DoctorFinding[]) => Promise<boolean>): Promise<void> {
    const endMs = performance.now() + WAIT_MS;
    for (;;) {
      const { stdout, stderr } = await host.machine.run(["doctor", "--json"]);
      const findings = stdout.length === 0 ? undefined : JSON.parse(stdout.toString()).findings;
      const problems = findings?.filter(({ severity, kind }) => severity !== "note" && kind !== SMALL_DISKS);
      if (problems !== undefined && (await isDone(problems))) return;
      if (performance.now() > endMs) {
        const logs = this.site.hosts.map(({ machine, log }) => `--- ${machine.name}\n${log().slice(-2_000)}`).join("");
        throw new Error(`not within ${WAIT_MS / 1_000} s: ${what}\n${JSON.stringify(problems, null, 1)}\n${stderr}${logs}`);
      }
      await Bun.sleep(LOOK_EVERY_MS);
    }
  }

  /** Gives the line to a shell, on the machine that its remark names. Returns whether it succeeded. */
  async #type(line: string, usual: Host): Promise<boolean> {
    const [, address] = /# on ([\d.]*\d)/.exec(line) ?? [];
    const { machine } = this.site.hosts.find((host) => host.machine.address === address) ?? usual;
    note(`  ${machine.name}# ${line}`);
    const script = `qdfs() { exec "$0" "$@"; }; ${line}`;
    const { exit, stderr } = await machine.exec(["sh", "-c", script, machine.binary], { timeoutMs: WAIT_MS });
    if (exit !== 0) note(`  exit ${exit}: ${stderr.trim()}`);
    return exit === 0;
  }

  /** Whether every disk has a DataNode, all SuperNodes vote, nothing moves, and all gateways pass their health check. */
  async #isSettled(host: Host): Promise<boolean> {
    for (const { machine } of this.site.hosts) if ((await statusOf(`${machine.s3}/minio/health/cluster`)) !== 200) return false;
    const { stdout } = await host.machine.run(["status", "--json"]);
    const { nodes = [], supernodes = [], quorum, rebalance } = JSON.parse(stdout.toString() || "{}");
    const voters = supernodes.filter(({ votes, state }) => votes && state === "up");
    const hasLayout = voters.length === this.replicas && quorum.n === this.replicas;
    return nodes.length === this.site.bays.length && hasLayout && rebalance === null;
  }
}

/** Whether the line is a qdfs command without a placeholder such as DIR. */
function isComplete(line: string): boolean {
  return line.startsWith("qdfs ") && !/ [A-Z]{3,}\b/.test(line.split("#")[0]);
}
