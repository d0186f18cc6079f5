/** A cluster with the default retention periods, in which a test skips time, runs the collectors, and interrupts them. */
import { expect, spyOn } from "bun:test";
import { randomBytes } from "node:crypto";
import { warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { sleep } from "../../../src/core/base/concurrency/sleep.ts";
import { bucketName } from "../../../src/core/base/register-name.ts";
import { CLOCK_CHECK_MS, PROBE_MS, SETTINGS_KNOWN_MS } from "../../../src/core/limits.ts";
import { Workers } from "../../../src/core/workers/workers.ts";
import { Peers } from "../../../src/datanode/membership/peers.ts";
import { codeFrom } from "../../support/refusal.ts";
import { MemoryCluster } from "../memory-cluster.ts";

export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;
export const SMALL = new Uint8Array(3);
export const VERSIONED = { versioned: [{ fromMs: 0 }] };
export const newChunk = () => randomBytes(4096);

export async function collectingCluster(shape = {}) {
  await warmUpChecksums(64);
  using add = spyOn(Workers.prototype, "add");
  const cluster = new MemoryCluster({ n: 1, w: 1, r: 1, partitions: 1, ...shape });
  const workers = Map.groupBy(
    add.mock.results.map(({ value }) => value),
    (_, at) => add.mock.calls[at][0].name,
  );
  const client = await cluster.client();
  const { runtime } = cluster;
  const until: MemoryCluster["until"] = (promise) => cluster.until(promise);
  const numbersOf = async (path: string) =>
    (await codeFrom(client.versions(path))) === "NOT_FOUND" ? [] : (await client.versions(path)).map(({ version }) => version);
  const put = async (path: string, count = 1) => {
    for (let done = 0; done < count; done += 1) await client.put(path, SMALL);
  };
  const putAndDelete = (path: string, count = 1) => put(path, count).then(() => client.remove(path));
  const set = async (bucket: string, settings: object) => {
    await client.put(bucketName(bucket), Buffer.from(JSON.stringify(settings)));
    await sleep(runtime.timers, SETTINGS_KNOWN_MS);
  };
  return {
    cluster,
    client,
    until,
    // These three do not advance the time, so that they can also interrupt a collector.
    put,
    putAndDelete,
    set,
    /** The version numbers of each file, newest first. */
    versions: (...paths: string[]) => until(Promise.all(paths.map(numbersOf))),
    chunkFiles: () => cluster.disk(1).files.names(),
    /** Skips this time, and waits until the cluster time has followed. */
    skip: (spanMs: number) => {
      runtime.skip(spanMs);
      runtime.advance(CLOCK_CHECK_MS + PROBE_MS);
    },
    wake: (name: string) => {
      for (const worker of workers.get(name)) worker.wake();
    },
    /** Runs two rounds of this worker on each DataNode, because some garbage goes in two steps. */
    run: async (name: string) => {
      for (const worker of [...workers.get(name), ...workers.get(name)]) {
        worker.wake();
        await until(worker.idle());
      }
      expect(cluster.fatal).toEqual([]);
    },
    /** Begins a put that stores a chunk now, and one for each `more`. `finish` resolves with its error code, if any. */
    slowPut: (path: string, options = {}) => {
      let next = Promise.withResolvers<boolean>();
      async function* content() {
        do {
          next = Promise.withResolvers();
          yield newChunk();
        } while (await next.promise);
      }
      const ended = codeFrom(client.put(path, content(), options));
      const proceed = (hasMore: boolean) => {
        next.resolve(hasMore);
        runtime.advance(1_000);
      };
      runtime.advance(1_000);
      const finish = () => {
        proceed(false);
        return until(ended);
      };
      return { more: () => proceed(true), finish };
    },
  };
}

/** Holds up the calls of an asynchronous method until `meanwhile` has run once. Returns the spy. */
export function interrupt({ prototype }, method: string, meanwhile: () => Promise<unknown>) {
  const original = prototype[method];
  let interruption: Promise<unknown> | undefined;
  return spyOn(prototype, method).mockImplementation(async function (...parameters) {
    interruption ??= meanwhile();
    await interruption;
    return await original.apply(this, parameters);
  });
}

/** Answers the requests between DataNodes for which `answer` returns something. Returns the spy. */
export function answerInstead(answer: (body, node: number) => object | undefined) {
  const { call } = Peers.prototype;
  return spyOn(Peers.prototype, "call").mockImplementation(async function (node, configuration, body, timeoutMs) {
    return answer(body, node) ?? (await call.call(this, node, configuration, body, timeoutMs));
  });
}
