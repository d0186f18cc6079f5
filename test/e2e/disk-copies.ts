/**
 * Mistakes of operators with the data directories of DataNodes, on real processes under load. A copy is started beside the
 * original, an older copy replaces a directory, or a directory moves. A variant says which processes die and wake, and when.
 */
import { cpSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { seededRandom } from "../../src/adapters/runtime/seeded-random.ts";
import { Exit } from "../../src/core/base/errors.ts";
import type { ClusterStatus, LocalCluster } from "../../src/tools/local-cluster.ts";
import type { ServerProcess } from "../../src/tools/server-process.ts";
import { between, pick } from "../../src/verify/sim/plan.ts";
import { fails, startCluster, until } from "../support/harness.ts";
import { RegisterLoad } from "./register-load.ts";

const WHOLE_MS = 300_000;
/** What every refusal ends with. */
const ADVICE = /DISK_REFUSED.*(Do not empty this directory.*--restored|already running.*empty (data )?directory: it then joins)/;

interface Common {
  /** Index of the DataNode whose directory it is. */
  readonly node: number;
  /** Which server is killed and started again while it happens. */
  readonly dies: "nobody" | "a DataNode" | "the SuperNode";
  /** In a secure cluster, a DataNode has to prove that the disk of another one is a copy. */
  readonly isSecure: boolean;
}

/** The directory is copied, and the copy is started at another address. */
export interface CopyScenario extends Common {
  readonly kind: "copied";
  /** What the process of the original does meanwhile. */
  readonly original: "is paused" | "is killed" | "runs on";
  readonly copyStarts: "at once" | "when the original is down";
  /**
   * When the original goes on: this long after the copy was started, serves, or has got its fence. At the fence, the SuperNode
   * dies, and comes back after the original.
   */
  readonly wakes: { readonly afterMs: number; readonly since: "start" | "serving" | "fence" };
  readonly winnerRestarts: boolean;
}

/** The directory as it was `ageMs` ago takes the place of the present one. */
export interface PutBackScenario extends Common {
  readonly kind: "put back";
  readonly ageMs: number;
  readonly isSuperNodeUp: boolean;
  /** The operator still has the present directory, and puts it back when the older one is refused. */
  readonly hasPresent: boolean;
}

/** The process is stopped, and its directory is used at another address from then on. */
export interface MoveScenario extends Common {
  readonly kind: "moved";
  readonly signal: "SIGTERM" | "SIGKILL";
  /**
   * Another DataNode dies this long after the start at the new address (0: before), until the moved one serves. Null: none dies.
   */
  readonly anotherDiesMs: number | null;
}

export type Variant = CopyScenario | PutBackScenario | MoveScenario;

export function variantOf(seed: number): Variant {
  const random = seededRandom(seed);
  const one = <Item>(...items: readonly Item[]): Item => pick(items, random.unit());
  const common: Common = {
    node: between(random, 0, 2),
    dies: one("nobody", "a DataNode", "the SuperNode"),
    isSecure: one(true, false),
  };
  const kind = one("copied", "copied", "copied", "put back", "put back", "moved");
  if (kind === "put back") {
    return { ...common, kind, ageMs: between(random, 100, 5_000), isSuperNodeUp: one(true, false), hasPresent: one(true, false) };
  }
  if (kind === "moved")
    return { ...common, kind, signal: one("SIGTERM", "SIGKILL"), anotherDiesMs: one(null, 0, between(random, 1, 2_000)) };
  const original = one("is paused", "is paused", "is killed", "runs on");
  const since = one("start", "start", "serving");
  return {
    ...common,
    kind,
    original,
    copyStarts: original === "runs on" ? "at once" : one("at once", "when the original is down"),
    wakes: { since, afterMs: since === "start" ? between(random, 0, 2_500) : between(random, 0, 4_000) },
    winnerRestarts: one(true, false),
  };
}

/** Runs the variant. Rejects if anything goes wrong. */
export async function play(variant: Variant): Promise<void> {
  await using cluster = await startCluster({ superFlags: variant.isSecure ? ["--secure"] : [] });
  try {
    await using load = await RegisterLoad.begin([cluster.address]);
    await load.moreWrites(20);
    const stage = new Stage(cluster, load, variant);
    const loser = await stage.play(variant);
    await stage.makeWhole(loser, variant);
    await load.end();
    for (const node of cluster.nodes)
      if (!node.running && node !== stage.alsoRefused) throw new Error(`the process of ${node.ready.id} has ended, too`);
    if (load.wrong.length > 0) throw new Error(load.wrong.slice(0, 10).join("\n"));
  } catch (error) {
    const said = [cluster.supernode, ...cluster.nodes].map(
      (server, at) => `--- ${at || "SuperNode"}\n${server.stderr().slice(-1_500)}`,
    );
    throw new Error(said.join("\n"), { cause: error });
  }
}

class Stage {
  readonly #cluster: LocalCluster;
  readonly #load: RegisterLoad;
  readonly #common: Common;
  readonly #original: ServerProcess;
  /** The other process, if neither directory may serve any more. */
  alsoRefused: ServerProcess | undefined;

  constructor(cluster: LocalCluster, load: RegisterLoad, common: Common) {
    this.#cluster = cluster;
    this.#load = load;
    this.#common = common;
    this.#original = cluster.node(common.node);
  }

  /** Resolves with the process whose directory is refused, when it has ended. */
  async play(variant: Variant): Promise<ServerProcess> {
    switch (variant.kind) {
      case "copied":
        return await this.#copied(variant);
      case "put back":
        return await this.#putBack(variant);
      case "moved":
        return await this.#moved(variant);
    }
  }

  /** A refused directory stays refused. When it is emptied, a new DataNode can use it. */
  async makeWhole(loser: ServerProcess, variant: Variant): Promise<void> {
    const dir = this.#dirOf(loser);
    const { stderr } = await fails(this.#cluster, Exit.DENIED, ["datanode", "--port", "0", "--http-port", "0", "--data", dir]);
    if (!ADVICE.test(stderr)) throw new Error(`the message does not say what to do: ${stderr}`);
    // A SuperNode keeps its alarms in memory.
    if (variant.kind === "put back" && variant.isSuperNodeUp && variant.dies !== "the SuperNode")
      await this.#cluster.waitFor(({ alarms }) => alarms.some((alarm) => alarm.includes("is refused")));
    rmSync(dir, { recursive: true });
    const hasPresent = variant.kind === "put back" && variant.hasPresent;
    if (hasPresent) renameSync(presentOf(dir), dir);
    await loser.start();
    const lost = `dn-${variant.node + 1}`;
    const wanted = hasPresent ? lost : "dn-4";
    if (loser.ready.id !== wanted) throw new Error(`${loser.ready.id} was started instead of ${wanted}`);
    if (this.alsoRefused || (variant.kind === "put back" && !hasPresent)) {
      await this.#cluster.waitFor(({ nodes }) => nodes.find(({ id }) => id === lost)?.state === "down");
      await this.#cluster.ok(["remove", "--dead", lost], { timeoutMs: WHOLE_MS });
    }
    const isWhole = ({ state, nodes }: ClusterStatus) => state === "ok" && nodes.every((node) => node.state === "up");
    await this.#cluster.waitFor(isWhole, WHOLE_MS);
  }

  async #copied({ original, copyStarts, wakes, winnerRestarts }: CopyScenario): Promise<ServerProcess> {
    if (original === "is paused") this.#original.signal("SIGSTOP");
    if (original === "is killed") await this.#original.stop("SIGKILL");
    const copy = this.#copy();
    if (copyStarts === "when the original is down")
      await this.#cluster.waitFor(({ nodes }) => nodes[this.#common.node]?.state === "down");
    const serves = begin(copy);
    let restarted: Promise<void> | undefined;
    const { supernode } = this.#cluster;
    if (wakes.since === "fence") {
      await until(() => supernode.stderr().includes("has moved to"), "the map names the copy");
      await supernode.stop("SIGKILL");
    }
    const someoneDies = wakes.since === "fence" ? undefined : this.#someoneDies();
    if (wakes.since === "serving") await serves;
    await Bun.sleep(wakes.afterMs);
    if (original === "is paused") this.#original.signal("SIGCONT");
    if (original === "is killed") restarted = begin(this.#original);
    if (wakes.since === "fence") await restarted?.then(() => supernode.start());
    await someoneDies;

    await until(() => !this.#original.running || !copy.running, "one of the two processes ends");
    const [winner, loser] = copy.running ? [copy, this.#original] : [this.#original, copy];
    await refused(loser);
    // A SuperNode that has just started takes everybody to be up, also a DataNode that it has not admitted yet.
    await (winner === copy ? serves : restarted);
    const hasWon = ({ nodes }: ClusterStatus) =>
      nodes[this.#common.node]?.grpc === winner.ready.grpc && nodes.every(({ state }) => state === "up");
    await this.#cluster.waitFor((status) => !winner.running || hasWon(status), WHOLE_MS);
    if (!winner.running) {
      // P33: the map names the copy, but the original has served without that map, and the others have recorded it.
      if (!this.#original.stderr().includes("serving with the stored cluster map")) throw new Error("both processes have ended");
      await refused(winner);
      this.alsoRefused = winner;
    } else if (winnerRestarts) {
      await winner.stop("SIGKILL");
      await winner.start();
    }
    return loser;
  }

  async #putBack({ ageMs, isSuperNodeUp }: PutBackScenario): Promise<ServerProcess> {
    const dir = this.#dirOf(this.#original);
    this.#original.signal("SIGSTOP"); // like a snapshot of the disk
    cpSync(dir, `${dir}.older`, { recursive: true });
    this.#original.signal("SIGCONT");
    await Promise.all([Bun.sleep(ageMs), this.#load.moreWrites(20)]);
    await this.#original.stop("SIGKILL");
    renameSync(dir, presentOf(dir));
    renameSync(`${dir}.older`, dir);
    if (!isSuperNodeUp) await this.#cluster.supernode.stop("SIGKILL");
    void begin(this.#original);
    if (isSuperNodeUp) await this.#someoneDies();
    await refused(this.#original);
    if (!isSuperNodeUp) await this.#cluster.supernode.start();
    return this.#original;
  }

  /** If another replica is missing, it waits and says for which one. Then an operator vouches for the end of the old process. */
  async #moved({ signal, anotherDiesMs }: MoveScenario): Promise<ServerProcess> {
    await this.#original.stop(signal);
    const another = this.#another();
    if (anotherDiesMs === 0) await another.stop("SIGKILL");
    const copy = this.#copy();
    let isServing = false;
    const serves = copy.start().then(() => {
      isServing = true;
    });
    void serves.catch(() => undefined); // awaited below, unless something else fails first
    if (anotherDiesMs === null) {
      await Promise.all([serves, this.#someoneDies()]);
      return this.#original;
    }
    await Bun.sleep(anotherDiesMs);
    await another.stop("SIGKILL");
    const { id } = this.#original.ready;
    const waits = new RegExp(`(as soon as|still to do:) [^(]*${another.ready.id}\\b.*qdfs admit ${id}`);
    await until(() => isServing || waits.test(copy.stderr()), `${id} serves, or says that it waits for ${another.ready.id}`);
    if (!isServing) await this.#cluster.ok(["admit", id]);
    await serves;
    await another.start();
    return this.#original;
  }

  /** A further DataNode, not started, with a copy of the original's directory. */
  #copy(): ServerProcess {
    const copy = this.#cluster.addNode();
    cpSync(this.#dirOf(this.#original), this.#dirOf(copy), { recursive: true });
    return copy;
  }

  #another(): ServerProcess {
    return this.#cluster.node((this.#common.node + 1) % 3);
  }

  async #someoneDies(): Promise<void> {
    const { dies } = this.#common;
    if (dies === "nobody") return;
    const server = dies === "a DataNode" ? this.#another() : this.#cluster.supernode;
    await Bun.sleep(300); // the moment of the fault
    await server.stop("SIGKILL");
    await Bun.sleep(700); // the length of the outage
    await server.start();
  }

  #dirOf(node: ServerProcess): string {
    return join(this.#cluster.dir, `dn${this.#cluster.nodes.indexOf(node) + 1}`);
  }
}

/** Where the present directory is kept while an older copy is in its place. */
function presentOf(dir: string): string {
  return `${dir}.present`;
}

/** Resolves when the server is ready or has failed. The caller checks later which of the two it was. */
async function begin(server: ServerProcess): Promise<void> {
  await server.start().catch(() => undefined);
}

/** Resolves when the process has ended by itself, because its disk was refused, and has said what to do. */
async function refused(server: ServerProcess): Promise<void> {
  await until(() => !server.running, "a refused process ends");
  const exit = await server.stop();
  const last = server.stderr().trim().split("\n").at(-1) ?? "";
  if (exit !== Exit.DENIED || !ADVICE.test(last)) throw new Error(`exit ${exit}, wanted ${Exit.DENIED} and what to do: ${last}`);
}
