/** A cluster whose disks, CPUs or links are overloaded answers slowly, but fails no request. The client does not retry. */
import { expect, test } from "bun:test";
import { readdirSync } from "node:fs";
import { availableParallelism, loadavg } from "node:os";
import { join } from "node:path";
import { MIB } from "../../../src/core/limits.ts";
import { endWithThisProcess } from "../../../src/tools/children.ts";
import { run } from "../../../src/tools/run-command.ts";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { bytesOf, scratch } from "../../support/harness.ts";
import { BUCKET, presign, untilSettled } from "../machine-objects.ts";
import { TestNetwork, WITH_MACHINES } from "../machines.ts";

useFewPartitions();

const OBJECTS = 16;

async function start(network: TestNetwork): Promise<void> {
  await network.startAll([...network.list(3), "--bucket", BUCKET]);
  await untilSettled(network.machines[0], 3);
}

/** Puts all objects at once, and reads each back through another machine. */
async function expectNoFailure({ machines }: TestNetwork, sizeBytes: number): Promise<void> {
  const body = bytesOf(sizeBytes, 1);
  const putAndGet = async (_: unknown, index: number): Promise<string> => {
    const put = await fetch(presign(machines[index % 3], `${index}`, "PUT"), { method: "PUT", body, keepalive: false });
    if (!put.ok) return `put: ${await put.text()}`;
    const get = await fetch(presign(machines[(index + 1) % 3], `${index}`), { keepalive: false });
    if (!get.ok) return `get: ${await get.text()}`;
    return Buffer.from(await get.arrayBuffer()).equals(body) ? "ok" : "other bytes";
  };
  const outcomes = await Promise.all(Array.from({ length: OBJECTS }, putAndGet).map((outcome) => outcome.catch(String)));
  expect(outcomes.filter((outcome) => outcome !== "ok")).toEqual([]);
}

test.if(WITH_MACHINES)("large puts succeed on disks that write 8 MB/s", async () => {
  using files = scratch();
  const library = join(files.path, "slow-flushes.so");
  run(["cc", "-shared", "-fPIC", "-DFLUSH_US=20000", "-DBYTES_PER_US=8", "-o", library, join(import.meta.dir, "slow-flushes.c")]);
  await using network = await TestNetwork.create(3);
  for (const machine of network.machines) machine.variables.LD_PRELOAD = library;
  await start(network);
  const beganMs = performance.now();
  await expectNoFailure(network, 16 * MIB);
  // The disks really were slow: they have written at least two of three copies.
  expect(performance.now() - beganMs).toBeGreaterThan((OBJECTS * 16 * MIB * 2) / 3 / 8_000);
});

test.if(WITH_MACHINES)("large puts succeed beside processes that use all the CPU", async () => {
  await using network = await TestNetwork.create(3);
  await start(network);
  // The servers get as little as among 20 busy processes on each core. Each step of niceness divides their weight by 1.25.
  const niceness = Math.max(0, Math.round(Math.log(20 / (1 + loadavg()[0] / availableParallelism())) / Math.log(1.25)));
  const threads = network.machines.flatMap((machine) => machine.pids()).flatMap((pid) => readdirSync(`/proc/${pid}/task`));
  Bun.spawnSync(["renice", "-n", String(niceness), "-p", ...threads]); // this fails for threads that have ended meanwhile
  const busy = Array.from({ length: availableParallelism() }, () => Bun.spawn(["sh", "-c", "while :; do :; done"]));
  for (const child of busy) endWithThisProcess(child);
  try {
    await expectNoFailure(network, 16 * MIB);
  } finally {
    for (const child of busy) child.kill("SIGKILL");
  }
});

test.if(WITH_MACHINES)("large puts succeed over links of 30 Mbit/s", async () => {
  await using network = await TestNetwork.create(3);
  await start(network);
  for (const machine of network.machines)
    await machine.shell("tc qdisc add dev eth0 root tbf rate 30mbit burst 64k latency 100ms");
  await expectNoFailure(network, 4 * MIB);
});
