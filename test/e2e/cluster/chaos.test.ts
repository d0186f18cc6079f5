/**
 * `qdfs chaos` as people use it: real processes under load are killed, frozen, cut off, and get full disks and damaged files.
 * Afterwards every answer must have been right: no acknowledged put is lost, no refused operation took effect, and no strong read
 * went back.
 *
 * The runs take minutes, so they are long tests. QDFS_SEED repeats the faults, but not the timing of the processes.
 */
import { describe, expect, test } from "bun:test";
import { readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Exit } from "../../../src/core/base/errors.ts";
import { type CommandResult, runCommand } from "../../../src/tools/run-command.ts";
import type { ChaosResult } from "../../../src/verify/chaos/run.ts";
import { parseHistoryLine } from "../../../src/verify/check/history-file.ts";
import { builtBinary, scratch, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { SEED } from "../../support/seed.ts";

/** A run says when it begins, and then a line for each fault and its end. */
const LINES_MIN = 5;

async function chaos(dir: string, ...args: readonly string[]): Promise<CommandResult> {
  const env = { PATH: process.env.PATH ?? "", HOME: dir, TMPDIR: dir };
  return await runCommand(builtBinary(), ["chaos", ...args], { env, timeoutMs: 900_000 });
}

/** The result of a run that must succeed. If it fails, the error shows the run's output. */
async function endsWell(dir: string, durationSec: number, ...args: readonly string[]): Promise<ChaosResult> {
  const { exit, stdout, stderr } = await chaos(dir, "--seed", `${SEED}`, "--duration", `${durationSec}s`, "--json", ...args);
  if (exit !== Exit.DONE) {
    // A seed repeats the faults, but not their timing, so the histories and logs of the run are the only evidence.
    const kept = `${dir}-failed`;
    renameSync(dir, kept);
    throw new Error(`exit ${exit}; again: QDFS_SEED=${SEED}\n${stdout}\n${stderr}\n${dir} was moved to ${kept}`);
  }
  const result: ChaosResult = JSON.parse(stdout.toString());
  process.stderr.write(`chaos, seed ${SEED}: ${JSON.stringify({ ...result.faults, ...result.check })}\n`);
  expect(result.check.verdict).toBe("ok");
  return result;
}

/** What a run left behind, apart from the native libraries that Bun unpacks. */
function left(dir: string): readonly string[] {
  return readdirSync(dir).filter((name) => name.startsWith("qdfs"));
}

/** Processes whose data is in this directory. */
function processesOf(dir: string): readonly string[] {
  return readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name))
    .filter((pid) => {
      try {
        return readFileSync(`/proc/${pid}/cmdline`, "latin1").includes(dir);
      } catch {
        return false; // it has ended meanwhile
      }
    });
}

/** Resolves when a run has reported some faults. */
async function untilFaults(stderr: ReadableStream): Promise<void> {
  let said = "";
  void (async () => {
    for await (const text of stderr.pipeThrough(new TextDecoderStream())) said += text;
  })();
  await until(() => said.split("\n").length > LINES_MIN, "some faults");
}

describe("qdfs chaos", () => {
  test.if(LONG)("with faults of every kind ends with the verdict ok and leaves nothing behind", async () => {
    using dir = scratch();
    const durationSec = 240;
    const { faults, faultsTotal, operations, check } = await endsWell(dir.path, durationSec);
    // A slow machine makes few faults.
    expect(faultsTotal).toBeGreaterThan(durationSec / 10);
    expect(Object.keys(faults).length).toBeGreaterThan(2);
    expect(operations.put?.ok).toBeGreaterThan(0);
    expect(operations.get?.ok).toBeGreaterThan(0);
    expect(check.operationsChecked).toBeGreaterThan(2 * durationSec);
    expect(left(dir.path)).toEqual([]);
    expect(processesOf(dir.path)).toEqual([]);
  });

  test.if(LONG)("with kills alone loses no acknowledged put", async () => {
    using dir = scratch();
    const durationSec = 240;
    const { faults, faultsTotal, operations } = await endsWell(
      dir.path,
      durationSec,
      "--faults",
      "kill,kill-supernode,kill-all",
      "--rate",
      "300",
    );
    expect(Object.keys(faults).every((kind) => kind.startsWith("kill"))).toBe(true);
    expect(faultsTotal).toBeGreaterThan(durationSec / 6);
    // Each kill had acknowledged puts to lose. A slow machine makes fewer of both.
    expect(operations.put?.ok).toBeGreaterThan(10 * faultsTotal);
  });

  test.if(LONG)("with gateways that are killed finds every S3 feature linearizable", async () => {
    using dir = scratch();
    // The features take turns, and a busy machine needs more than a minute until each has had one.
    const { s3, faults } = await endsWell(dir.path, 120, "--gateways", "3", "--rate", "10", "--faults", "kill,kill-gateway");
    expect(faults["kill-gateway"]).toBeGreaterThan(0);
    expect(s3?.unknownOutcomes).toBeGreaterThan(0);
    expect(new Set(s3?.features.map(({ verdict }) => verdict))).toEqual(new Set(["ok"]));
  });

  test.if(LONG).each([2, 4])("with the code %d+2 ends with the verdict ok, and with all chunks in shards", async (k) => {
    using dir = scratch();
    const { storage } = await endsWell(dir.path, 45, "--nodes", `${k + 2}`, "--storage", `${k}+2`);
    expect(storage?.code).toBe(`${k}+2`);
    expect(storage?.changes).toBeGreaterThan(0);
    expect(storage?.shardBytes).toBeGreaterThan(0);
  });

  test.if(LONG)("with three SuperNodes ends with the verdict ok", async () => {
    using dir = scratch();
    const { supernodes, faults } = await endsWell(dir.path, 120, "--supernodes", "3");
    expect(supernodes).toBe(3);
    expect(Object.values(faults).reduce((sum, count) => sum + count, 0)).toBeGreaterThan(20);
  });

  test.if(LONG)("with links that are slow, reset and cut by proxies ends with the verdict ok", async () => {
    using dir = scratch();
    const durationSec = 240;
    const { faults } = await endsWell(
      dir.path,
      durationSec,
      "--network",
      "proxies",
      "--faults",
      "delay,reset,cut,one-way,partition",
    );
    expect(Object.values(faults).reduce((sum, count) => sum + count, 0)).toBeGreaterThan(durationSec / 6);
  });

  test.if(LONG)(
    "ends early on a signal without leaving processes, and `qdfs check` judges its history again and sees when a read goes back",
    async () => {
      using dir = scratch();
      const env = { PATH: process.env.PATH ?? "", HOME: dir.path, TMPDIR: dir.path };
      const args = ["chaos", "--duration", "10m", "--seed", `${SEED}`, "--keep", "--json"];
      await using child = Bun.spawn([builtBinary(), ...args], { env, stdout: "pipe", stderr: "pipe" });
      await untilFaults(child.stderr);
      child.kill("SIGINT");
      const result: ChaosResult = JSON.parse(await new Response(child.stdout).text());
      expect(await child.exited).toBe(Exit.INTERRUPTED);
      expect(result.check.verdict).toBe("ok");
      expect(processesOf(dir.path)).toEqual([]);

      const kept = join(dir.path, readdirSync(dir.path).find((name) => name.startsWith("qdfs-chaos-")) ?? "");
      const history = join(kept, "history.ndjson");
      const check = () => runCommand(builtBinary(), ["check", history]);
      expect((await check()).exit).toBe(Exit.DONE);
      writeFileSync(history, withAStaleRead(readFileSync(history, "utf8")));
      const { exit, stdout } = await check();
      expect([exit, stdout.toString().includes("stale read")]).toEqual([Exit.VIOLATION, true]);
    },
  );

  test.if(LONG)("ends its processes when it is killed", async () => {
    using dir = scratch();
    const env = { PATH: process.env.PATH ?? "", HOME: dir.path, TMPDIR: dir.path };
    // No faults that mount something: with proxies, nobody would be left to unmount it.
    const args = ["chaos", "--duration", "10m", "--seed", `${SEED}`, "--faults", "freeze,kill,cut", "--json"];
    await using child = Bun.spawn([builtBinary(), ...args], { env, stdout: "ignore", stderr: "pipe" });
    await untilFaults(child.stderr);
    expect(processesOf(dir.path).length).toBeGreaterThan(1);
    child.kill("SIGKILL");
    await child.exited;
    await until(() => processesOf(dir.path).length === 0, "the end of all servers");
  });

  test("refuses what makes no sense", async () => {
    using dir = scratch();
    for (const args of [
      ["--faults", "earthquake"],
      ["--duration", "0s"],
      ["--nodes", "0"],
      ["--nodes", "2", "--quorum", "n=3,w=2,r=2"],
      ["--network", "pigeons"],
      ["--seed", "x"],
    ]) {
      const { exit, stderr } = await chaos(dir.path, ...args);
      expect([exit, args.join(" "), stderr.includes("    at ")]).toEqual([Exit.USAGE, args.join(" "), false]);
    }
    expect(left(dir.path)).toEqual([]);
  });
});

/** Appends another put of a file, and then a read that returns what was there before it. */
function withAStaleRead(history: string): string {
  const lines = history.split("\n").filter(Boolean).map(parseHistoryLine);
  const operations = lines.flatMap((line) => (line.kind === "ls" ? [] : [line]));
  const last = operations.findLast(
    ({ kind, outcome, guarantee }) => kind === "put" && outcome === "ok" && guarantee !== "early-ack",
  );
  if (last === undefined) throw new Error("no put was acknowledged");
  const { client, path, version, valueId } = last;
  const next = 1 + Math.max(...operations.map((operation) => (operation.path === path ? (operation.version ?? 0) : 0)));
  const callNs = 1e6 + Math.max(...lines.map(({ returnNs }) => returnNs ?? 0));
  const added = [
    { kind: "put", client, path, version: next, valueId: "later", callNs, returnNs: callNs + 1, outcome: "ok" },
    { kind: "get", client, path, version, valueId, callNs: callNs + 2, returnNs: callNs + 3, outcome: "ok" },
  ];
  return `${history}${added.map((operation) => `${JSON.stringify(operation)}\n`).join("")}`;
}

test.if(LONG)("reports are true during long outages, and commands that wait keep their promises", async () => {
  using dir = scratch();
  const { reports } = await endsWell(dir.path, 5, "--supernodes", "3", "--nodes", "4", "--outages", "8");
  expect(reports?.outages).toHaveLength(8);
  expect(reports?.commands).toEqual(["quorum", "storage", "drain", "remove-dead"]);
});
