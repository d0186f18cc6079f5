/** A server on a volume that stops answering. A suspended mergerfs stands for a NAS that restarts. */
import { beforeAll, describe, expect, test } from "bun:test";
import { existsSync, mkdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { endWithThisProcess } from "../../../src/tools/children.ts";
import { freePort } from "../../../src/tools/free-port.ts";
import { ROOT } from "../../../src/tools/repository.ts";
import { run, runCommand } from "../../../src/tools/run-command.ts";
import { installDebian } from "../../frontends/s3/sdks/installing.ts";
import { builtBinary, bytesOf, scratch, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { launch } from "../../support/qdfs-server.ts";
import { S3Caller } from "../../support/s3-caller.ts";
import { freePorts } from "../typed.ts";
import { Ledger } from "./ledger.ts";

const CAN_MOUNT = process.getuid?.() === 0 && existsSync("/dev/fuse") && Bun.which("apt-get") !== null;
if (LONG && !CAN_MOUNT) process.stderr.write("\n*** SKIPPED: FUSE volumes need root on Debian, and /dev/fuse\n");

/** This is longer than the timeouts of requests and heartbeats. */
const STALL_MS = 90_000;
const IDLE_SECONDS = 60;
const MERGERFS = ["mergerfs", "-f", "-o", "use_ino,minfreespace=1M,cache.files=partial"];

async function mounted(program: readonly string[]) {
  const directory = scratch();
  const [source, point] = [join(directory.path, "source"), join(directory.path, "point")];
  for (const path of [source, point]) mkdirSync(path);
  const daemon = Bun.spawn([...program, source, point], { env: { PATH: process.env.PATH, HOME: directory.path } });
  endWithThisProcess(daemon);
  await until(() => statSync(point).dev !== statSync(source).dev, "the volume is mounted", 60_000);
  return {
    point,
    daemon,
    [Symbol.asyncDispose]: async () => {
      run(["umount", "--lazy", point]);
      daemon.kill("SIGKILL");
      await daemon.exited;
      directory[Symbol.dispose]();
    },
  };
}

function stall(daemon: Bun.Subprocess): Disposable {
  daemon.kill("SIGSTOP");
  return { [Symbol.dispose]: () => daemon.kill("SIGCONT") };
}

/** The daemon answers each request with one write. Its reads would count those of files, too. */
function requestsTo({ pid }: Bun.Subprocess): number {
  return Number(/syscw: (\d+)/.exec(readFileSync(`/proc/${pid}/io`, "utf8"))?.[1]);
}

async function probe({ endpoint }: { endpoint: string }, name: "live" | "ready" | "cluster"): Promise<number> {
  return (await fetch(`${endpoint}/minio/health/${name}`, { signal: AbortSignal.timeout(20_000), keepalive: false })).status;
}

/** Uploads and downloads until it is disposed of. */
function transfer(s3: S3Caller, ledger: Ledger): AsyncDisposable {
  let isOver = false;
  const download = async () => await (await s3.send("GET", "/photos/large", { signal: AbortSignal.timeout(20_000) })).bytes();
  const loops = Array.from({ length: 12 }, async (_, index) => {
    for (; !isOver; await Bun.sleep(50)) await (index % 3 === 0 ? download().catch(() => {}) : ledger.tryPut(s3));
  });
  return {
    [Symbol.asyncDispose]: async () => {
      isOver = true;
      await Promise.all(loops);
    },
  };
}

describe.if(LONG && CAN_MOUNT)("on a volume that can stall", () => {
  beforeAll(() => installDebian("fuse3", "mergerfs", "curl"));

  test.concurrent.each([[["a"]], [["a", "b"]]])(
    "a server with the directories %j is quiet, stays alive and resumes",
    async (names) => {
      await using volume = await mounted(MERGERFS);
      const [first, ...others] = names.map((name) => join(volume.point, name));
      const flags = [...others, "--port", String(await freePorts())];
      await using server = await launch(first, flags, builtBinary(), { HOME: join(volume.point, "home") });
      await server.ready;
      const [s3, ledger] = [new S3Caller(server), new Ledger()];
      await ledger.createBucket(s3);
      expect((await s3.send("PUT", "/photos/large", { body: bytesOf(1_000_000, 1) })).status).toBe(200);

      await Bun.sleep(100_000); // servers store their progress a minute after the last write
      const before = requestsTo(volume.daemon);
      await Bun.sleep(IDLE_SECONDS * 1_000);
      const perSecond = (requestsTo(volume.daemon) - before) / IDLE_SECONDS / names.length;
      process.stderr.write(`${names}: ${perSecond.toFixed(2)} requests a second for each idle directory\n`);
      {
        using _stalled = stall(volume.daemon);
        await until(async () => (await probe(server, "ready")) === 503, "an idle server is not ready", 30_000);
      }
      await until(async () => (await probe(server, "cluster")) === 200, "the server has resumed");
      {
        await using _transfers = transfer(s3, ledger);
        await ledger.putSome(s3);
        using _stalled = stall(volume.daemon);
        for (const endMs = performance.now() + STALL_MS; performance.now() < endMs; await Bun.sleep(1_000))
          expect(await probe(server, "live")).toBe(200);
        expect(await probe(server, "ready")).toBe(503);
        expect(server.log()).toMatch(/its disk does not (return|answer)/);
      }
      await until(async () => (await probe(server, "cluster")) === 200, "the server has resumed");
      await ledger.putSome(s3);
      await ledger.verify(s3);
      expect(perSecond).toBeGreaterThan(0);
      expect(perSecond).toBeLessThanOrEqual(2);
    },
  );

  test.concurrent("the chart's liveness probe spares a silent server only while its volume stalls", async () => {
    await using volume = await mounted(MERGERFS);
    const [template] = /curl .*\n.*/.exec(readFileSync(join(ROOT, "deploy/helm/templates/_helpers.tpl"), "utf8"));
    const script = template.replace("{{ . }}", String(await freePort())).replace("/data", volume.point);
    expect((await runCommand("/bin/bash", ["-c", script])).exit).toBe(1);
    using _stalled = stall(volume.daemon);
    expect((await runCommand("/bin/bash", ["-c", script])).exit).toBe(0);
  });
});
