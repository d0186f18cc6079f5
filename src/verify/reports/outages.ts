/**
 * Compares reports with reality. An outage lasts longer than detection takes. Then all reports are collected, and files are
 * really read and written. A report may say that it does not know, but it must not promise what does not work. After the outage,
 * all reports must say that the cluster works again, so that a report which never promises anything does not pass.
 */
import { sleep } from "../../core/base/concurrency/sleep.ts";
import type { Random } from "../../core/ports.ts";
import { claimsOf, LEVELS, type Level } from "./claims.ts";
import type { ReportPorts, Undo } from "./ports.ts";
import { Probes } from "./probes.ts";

/** A SuperNode takes up to five seconds to notice a silent DataNode. */
const DETECTION_MS = 8_000;
const RECOVERY_MS = 60_000;
const POLL_MS = 1_000;

export const OUTAGES = ["lost-majority", "full-disks", "nodes-down", "cut-links"] as const;
export type Outage = (typeof OUTAGES)[number];

/**
 * Causes the outage, checks the reports, and ends it. `probes` are only read. A write that fails may reach a replica much later,
 * even in the next outage, and its file then cannot be read until writes work again.
 */
export async function checkOutage(kind: Outage, probes: Probes, ports: ReportPorts): Promise<void> {
  const written = new Probes(ports.client, "/written");
  const faults = new Faults(ports);
  await faults.cause(kind);
  const during = faults.descriptions.join(", ");
  ports.say(`outage: ${during}`);
  // DataNodes notice a cut link between them when they use it. Without clients, that takes up to a minute.
  if (kind === "cut-links") await written.write();
  await sleep(ports.runtime.timers, DETECTION_MS);
  const claims = await claimsOf(ports);
  const unreadable = await probes.read();
  const unwritable = await written.write();
  const refutations: readonly (readonly [Level, string | undefined])[] = [
    ["readable", unreadable && `a read failed: ${unreadable}`],
    ["writable", unwritable && `a write failed: ${unwritable}`],
    ["healthy", faults.hasHitDataNode ? "a DataNode is down or full" : undefined],
  ];
  for (const { source, level } of claims) {
    const [, why] = refutations.find(([refuted, why]) => why && LEVELS.indexOf(refuted) <= LEVELS.indexOf(level)) ?? [];
    if (why !== undefined) ports.blame(`according to ${source}, all files are ${level}, but ${why} (${during})`);
  }
  const promising = claims.filter(({ level }) => level !== "nothing").length;
  const outcome = (failure: string | undefined): string => (failure === undefined ? "work" : "fail");
  ports.say(
    `  reads ${outcome(unreadable)}, writes ${outcome(unwritable)}; ${promising} of ${claims.length} reports are positive`,
  );
  await faults.end();
  await requireRecovery(written, ports);
}

/** Waits until the probes can be written and all reports say so. */
export async function requireRecovery(probes: Probes, ports: ReportPorts): Promise<void> {
  const { clock, timers } = ports.runtime;
  const endMs = clock.monotonicMs() + RECOVERY_MS;
  for (; ; await sleep(timers, POLL_MS)) {
    const claims = await claimsOf(ports);
    const negative = claims.find(({ level }) => level === "nothing")?.source;
    const isOk = claims.some(({ source, level }) => source.endsWith("status") && level === "healthy");
    const wrong = negative ? `${negative} reports an outage` : isOk ? await probes.write() : "status does not say ok";
    if (wrong === undefined) return;
    if (clock.monotonicMs() > endMs) return ports.blame(`${RECOVERY_MS / 1_000} s after the last fault, ${wrong}`);
  }
}

/** The faults of one outage. */
class Faults {
  readonly descriptions: string[] = [];
  hasHitDataNode = false;
  readonly #ports: ReportPorts;
  readonly #undos: Undo[] = [];
  readonly #killed: string[] = [];

  constructor(ports: ReportPorts) {
    this.#ports = ports;
  }

  async cause(kind: Outage): Promise<void> {
    const { cluster, random, client } = this.#ports;
    const { n, w } = client.map.policy;
    await this.#hitSuperNodes(kind === "lost-majority" ? 0 : random.unit());
    if (kind === "cut-links") return this.#cutLinks();
    // Usually fails one more DataNode than writes can tolerate, otherwise exactly as many as they can.
    const count = Math.max(1, n - w + (random.unit() < 0.75 ? 1 : 0));
    const nodes = shuffled(cluster.nodes, random);
    const full = kind === "full-disks" ? nodes.filter((node) => cluster.fillable.includes(node)).slice(0, count) : [];
    for (const node of full) this.#fill(node);
    for (const node of nodes.filter((one) => !full.includes(one)).slice(0, count - full.length)) await this.#stop(node);
    this.hasHitDataNode = true;
  }

  async end(): Promise<void> {
    for (const undo of this.#undos) undo();
    await Promise.all(this.#killed.map((server) => this.#ports.cluster.start(server)));
  }

  /** In both of these states, the cluster map cannot change. `choice` is in [0, 1). */
  async #hitSuperNodes(choice: number): Promise<void> {
    const { cluster, random } = this.#ports;
    const { supernodes, fillable } = cluster;
    if (choice < 0.3) {
      for (const name of shuffled(supernodes, random).slice(0, Math.floor(supernodes.length / 2) + 1)) await this.#stop(name);
    } else if (choice < 0.5) {
      for (const name of supernodes) if (fillable.includes(name)) this.#fill(name);
    }
  }

  #cutLinks(): void {
    const { cluster } = this.#ports;
    for (const from of cluster.nodes) for (const to of cluster.nodes) if (from !== to) this.#undos.push(cluster.cut(from, to));
    this.descriptions.push("no DataNode reaches another");
  }

  #fill(server: string): void {
    this.#undos.push(this.#ports.cluster.fillDisk(server));
    this.descriptions.push(`${server} is full`);
  }

  async #stop(server: string): Promise<void> {
    const { cluster, random } = this.#ports;
    const isKilled = random.unit() < 0.5;
    this.descriptions.push(`${server} is ${isKilled ? "killed" : "cut off"}`);
    if (isKilled) {
      this.#killed.push(server);
      await cluster.kill(server);
    } else this.#undos.push(cluster.isolate(server));
  }
}

function shuffled(servers: readonly string[], random: Random): readonly string[] {
  return servers
    .map((server) => ({ server, key: random.unit() }))
    .sort((a, b) => a.key - b.key)
    .map(({ server }) => server);
}
