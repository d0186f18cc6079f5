/**
 * Programs on two real mounts, while servers are killed and frozen, and mounts are killed. What they were told is judged as in
 * the simulator. They are those of coreutils, which report the errors of `close`.
 */
import { expect, test } from "bun:test";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import { FRESH_MS } from "../../../src/frontends/mount/tree.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { planFaults } from "../../../src/verify/chaos/faults.ts";
import { Nemesis } from "../../../src/verify/chaos/nemesis.ts";
import { checkHistory } from "../../../src/verify/check/linearizability.ts";
import { Judge } from "../../../src/verify/sim/mounts/judge.ts";
import { Ledger } from "../../../src/verify/sim/mounts/ledger.ts";
import { LOG, lineOf, textOf } from "../../../src/verify/sim/mounts/steps.ts";
import { pick } from "../../../src/verify/sim/plan.ts";
import { Recorder } from "../../../src/verify/sim/recorder.ts";
import { Violations } from "../../../src/verify/sim/violation.ts";
import { canMount, TestMount } from "../../frontends/mount/harness.ts";
import { startCluster, textOf as storedText } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { SEED } from "../../support/seed.ts";

const FAULTS_MS = 30_000;
/** Each mount is killed once. */
const MOUNT_KILLS_AT_MS = [10_000, 20_000];
const STEPS = [
  ...["write", "write", "save", "unlink", "read", "read", "read", "read"].map((kind) => [kind, "file"]),
  ...["append", "append", "read"].map((kind) => [kind, LOG]),
  ...["lock", "lock", "unlock"].map((kind) => [kind, "lock"]),
  ["mkdir", "lock.d"],
  ["rmdir", "lock.d"],
  ["list", ""],
];
const ANSWERS = { exists: /File exists/, "not-found": /No such file/ };

/** A mount with one program, which does one thing at a time. */
class Machine {
  /** Calls that have failed although their mount was alive. */
  readonly failures: string[] = [];
  readonly #mount: TestMount;
  readonly #ledger: Ledger;
  #starts = 1;
  #isKilled = false;
  #turn: Promise<unknown> = Promise.resolve();

  constructor(mount: TestMount, ledger: Ledger) {
    this.#mount = mount;
    this.#ledger = ledger;
  }

  /** Nothing runs during the restart, when the mount point is a local directory. */
  async killAndRestart(): Promise<void> {
    this.#isKilled = true;
    const killed = this.#mount.stop("SIGKILL");
    await this.#inTurn(async () => {
      await killed;
      await this.#mount.restart();
      this.#starts += 1;
      this.#isKilled = false;
    });
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    const ended = this.#turn.then(work);
    this.#turn = ended;
    return ended;
  }

  perform(step): Promise<void> {
    return this.#inTurn(() => this.#perform(step));
  }

  async #perform(step): Promise<void> {
    const { kind, name, index, sizeBytes } = step;
    const ledger = this.#ledger;
    const host = `${this.#mount.path} ${this.#starts}`;
    const path = `${this.#mount.path}/${name}`;
    const dd = (to: string, ...flags: string[]) => ["dd", `of=${to}`, "bs=1M", "iflag=fullblock", "status=none", ...flags];
    const change = async (what, command: string[], answer?: keyof typeof ANSWERS): Promise<void> => {
      const begun = ledger.begin({ step, host, name, kind: answer === "not-found" ? "rm" : "put", text: undefined, ...what });
      const { ending } = await this.#run(command, answer, begun.text);
      if (ending !== undefined) ledger.end(begun, ending);
    };
    const [callNs, startedMs] = [ledger.moment(), performance.now()];
    switch (kind) {
      case "write":
        return await change({ text: textOf(index, sizeBytes) }, dd(path));
      case "save": {
        const temporary = `temporary-${index}`;
        const at = `${this.#mount.path}/${temporary}`;
        ledger.begin({ step, host, name: temporary, kind: "put", text: undefined });
        return await change({ text: textOf(index, sizeBytes) }, [
          "sh",
          "-c",
          '"$@" && mv -T "$0" "$(dirname "$0")/file"',
          at,
          ...dd(at, "conv=excl"),
        ]);
      }
      case "append":
        return await change({ text: lineOf(index, 100 + (sizeBytes % 400)) }, dd(path, "oflag=append", "conv=notrunc"));
      case "lock":
        return await change({ precondition: { absent: true } }, dd(path, "conv=excl"), "exists");
      case "mkdir":
        return await change({ precondition: { absent: true } }, ["mkdir", path], "exists");
      case "unlink":
      case "unlock":
        return await change({}, ["unlink", path], "not-found");
      case "rmdir":
        return await change({}, ["rmdir", path], "not-found");
      case "list": {
        const { ending, output } = await this.#run(["ls", "-A", path]);
        if (ending === "ok")
          ledger.listings.push({ step, names: output.split("\n").slice(0, -1), callNs, returnNs: ledger.moment() });
        return;
      }
      default: {
        const { ending, output } = await this.#run(["cat", path], "not-found");
        // Nobody else looks the file up on this mount. So it moves on to a newer version only if its attributes run out.
        const hasFollowed = performance.now() - startedMs >= FRESH_MS;
        const text = ending === "ok" ? output : undefined;
        if (ending !== undefined) ledger.readings.push({ step, host, text, hasFollowed, callNs, returnNs: ledger.moment() });
      }
    }
  }

  /** No ending: it has failed, and its outcome is unknown. */
  async #run(command: string[], answer?: keyof typeof ANSWERS, input = "") {
    const env = { PATH: process.env.PATH, LC_ALL: "C" };
    const child = Bun.spawn(command, { env, stdin: Buffer.from(input), stdout: "pipe", stderr: "pipe" });
    const [output, errors, code] = await Promise.all([child.stdout.text(), child.stderr.text(), child.exited]);
    if (code === 0) return { ending: "ok" as const, output };
    if (answer !== undefined && ANSWERS[answer].test(errors)) return { ending: answer, output };
    if (!this.#isKilled) this.failures.push(errors);
    return { ending: undefined, output };
  }
}

/** As much of a cluster under test as kills and freezes need. */
function breakable(cluster: LocalCluster) {
  const named = (role: string, all) => all.map((server, at) => [`${role}-${at + 1}`, server]);
  const [supernodes, nodes] = [new Map(named("sn", cluster.supernodes)), new Map(named("dn", cluster.nodes))];
  const server = (name: string) => supernodes.get(name) ?? nodes.get(name);
  return {
    gateways: [],
    supernodes: [...supernodes.keys()],
    nodes: [...nodes.keys()],
    kill: (name: string) => server(name).stop(),
    start: async (name: string) => void (server(name).running || (await server(name).start())),
    freeze: async (name: string, lastsMs: number) => {
      server(name).signal("SIGSTOP");
      await Bun.sleep(lastsMs);
      server(name).signal("SIGCONT");
    },
  };
}

test.if(LONG && canMount)("opens and closes of two mounts are linearizable while servers and mounts fail", async () => {
  await using cluster = await startCluster({ supernodes: 3 });
  await cluster.ok(["mkdir", "/d"]);
  // They wait for longer than all faults last, so no call may fail.
  await using one = await TestMount.start(cluster, "/d", ["--timeout", "120s"]);
  await using two = await TestMount.start(cluster, "/d", ["--timeout", "120s"]);
  const recorder = new Recorder();
  const ledger = new Ledger(recorder);
  const machines = [one, two].map((mount) => new Machine(mount, ledger));
  const random = seededRandom(SEED);
  const [timeline, violations] = [[`QDFS_SEED=${SEED}`], new Violations()];
  const target = breakable(cluster);
  const say = (text: string) => void timeline.push(text);
  const nemesis = new Nemesis({
    cluster: target,
    runtime: realRuntime("quiet"),
    random,
    say,
    blame: (text) => violations.found("server", text),
  });
  const kinds = ["kill", "kill-supernode", "freeze"] as const;
  const faulting = nemesis.run(
    planFaults(seededRandom(SEED + 1), { ...target, kinds, rotting: [], fillable: [], impossible: new Set() }),
  );

  let [index, isOver] = [0, false];
  const stepOf = (client: number, [kind, name]: string[]) => {
    index += 1;
    return { index, client, kind, name, sizeBytes: 20 + Math.floor(random.unit() ** 4 * 200_000) };
  };
  const working = machines.map(async (machine, at) => {
    while (!isOver) await machine.perform(stepOf(at + 1, pick(STEPS, random.unit())));
  });
  try {
    const kills = MOUNT_KILLS_AT_MS.map((atMs, at) => Bun.sleep(atMs).then(() => machines[at].killAndRestart()));
    await Bun.sleep(FAULTS_MS);
    await nemesis.heal();
    await Promise.all([faulting, ...kills]);
  } finally {
    isOver = true;
    await Promise.all(working);
  }
  for (const machine of machines)
    for (const step of [
      ["append", LOG],
      ["read", LOG],
      ["read", "file"],
      ["list", ""],
    ])
      await machine.perform(stepOf(0, step));

  new Judge(ledger, violations, new Map([[LOG, await storedText(cluster, `/d/${LOG}`)]])).check(true);
  const { verdict, violations: contradictions } = checkHistory(recorder.operations);
  const found = [...violations.all, ...contradictions, ...machines.flatMap(({ failures }) => failures)];
  expect({ verdict, found }, [...timeline, one.log, two.log].join("\n")).toEqual({ verdict: "ok", found: [] });
  expect(ledger.changes.filter(({ outcome }) => outcome === "ok").length).toBeGreaterThan(20);
  expect(ledger.readings.length).toBeGreaterThan(20);
});
