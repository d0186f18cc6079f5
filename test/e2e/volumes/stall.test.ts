/** A server on a volume that stops answering. A suspended mergerfs stands for a NAS that restarts. */
import { beforeAll, describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { freePort } from "../../../src/tools/free-port.ts";
import { ROOT } from "../../../src/tools/repository.ts";
import { run, runCommand } from "../../../src/tools/run-command.ts";
import { installDebian } from "../../frontends/s3/sdks/installing.ts";
import { freePorts } from "../../support/free-ports.ts";
import { builtBinary, bytesOf, scratch, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { launch } from "../../support/qdfs-server.ts";
import { S3Caller } from "../../support/s3-caller.ts";
import { Ledger } from "./ledger.ts";
import { CAN_MOUNT, mounted } from "./mounted.ts";

/** This is longer than the timeouts of requests and heartbeats. */
const STALL_MS = 90_000;
const IDLE_SECONDS = 60;
const MERGERFS = ["mergerfs", "-f", "-o", "use_ino,minfreespace=1M,cache.files=partial"];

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

function livenessScript(port: number, volume: string): string {
  const [template] = /case \$QDFS_HOST .*\n.*\n.*/.exec(readFileSync(join(ROOT, "deploy/helm/templates/_helpers.tpl"), "utf8"));
  return template.replaceAll("\n", " ").replace("{{ . }}", String(port)).replace("/data", volume);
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
  beforeAll(() => installDebian("fuse3", "mergerfs", "curl", "openssl"));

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

  test.each([
    ["127.0.0.1", "0.0.0.0"],
    ["127.0.0.2", "127.0.0.2"],
  ])("the chart's liveness probe finds a server at %s with QDFS_HOST=%s", async (hostname, QDFS_HOST) => {
    using directory = scratch();
    run("openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=pod -keyout key -out cert".split(" "), directory.path);
    const [key, cert] = ["key", "cert"].map((name) => readFileSync(join(directory.path, name)));
    using server = Bun.serve({ hostname, port: 0, tls: { key, cert }, fetch: () => new Response() });
    const env = { PATH: process.env.PATH, QDFS_HOST };
    expect((await runCommand("/bin/bash", ["-c", livenessScript(server.port, directory.path)], { env })).exit).toBe(0);
  });

  test.concurrent("the chart's liveness probe spares a silent server only while its volume stalls", async () => {
    await using volume = await mounted(MERGERFS);
    const script = livenessScript(await freePort(), volume.point);
    expect((await runCommand("/bin/bash", ["-c", script])).exit).toBe(1);
    using _stalled = stall(volume.daemon);
    expect((await runCommand("/bin/bash", ["-c", script])).exit).toBe(0);
  });
});
