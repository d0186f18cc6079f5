/** The copy's site in memory: a cluster on virtual time, and mirrors that tests start and kill. */
import { expect } from "bun:test";
import { warmUpChecksums } from "../../../../src/core/base/checksum.ts";
import { Buckets } from "../../../../src/frontends/buckets/buckets.ts";
import { Mirrors } from "../../../../src/frontends/buckets/mirrors.ts";
import { storedVersions } from "../../../../src/frontends/buckets/versions.ts";
import { runMirror } from "../../../../src/frontends/s3/mirror/run.ts";
import { verifyCopy } from "../../../../src/frontends/s3/mirror/verify.ts";
import { MemoryCluster } from "../../../datanode/memory-cluster.ts";
import { LONG } from "../../../support/long.ts";
import { ModelSource } from "./model-source.ts";

export const BUCKET = "photos";
export const EVERY_MS = 4_000;

export async function openSite({ hasVersions = true, hasFeed = true, seed = 1, shape = {} } = {}) {
  await warmUpChecksums(32);
  const partitions = LONG ? 64 : 2;
  const cluster = new MemoryCluster({ n: 1, w: 1, r: 1, keepVersions: 10, isOpen: true, partitions, ...shape }, seed);
  const { runtime } = cluster;
  const client = await cluster.client();
  const source = new ModelSource(runtime, hasVersions, hasFeed);
  const mirrors = new Mirrors(client, runtime);
  let started = 0;
  const site = {
    cluster,
    runtime,
    client,
    source,
    mirrors,
    buckets: new Buckets(client, runtime),
    wait: (ms: number) => runtime.advance(ms),
    until: (promise) => cluster.until(promise),
    status: () => cluster.until(mirrors.status(BUCKET)),
    /** `outcome` becomes what the mirror returns or throws. */
    async start(options = {}) {
      const name = `mirror-${++started}`;
      const stop = new AbortController();
      const parts = { client: await cluster.client(name), runtime, source, bucket: BUCKET, signal: stop.signal };
      const mirror = {
        client: parts.client,
        outcome: undefined,
        stop: () => stop.abort(),
        kill() {
          cluster.crashClient(name);
          stop.abort();
        },
      };
      const end = (outcome) => {
        mirror.outcome = outcome;
      };
      runMirror(parts, { everyMs: EVERY_MS, lossMax: 0.1, say: () => {}, ...options }).then(end, end);
      return mirror;
    },
    /** Waits until the copy is complete as of now. */
    async caughtUp() {
      runtime.advance(1);
      const nowMs = runtime.clock.wallMs();
      for (let tries = 0; tries < 60; tries += 1) {
        runtime.advance(1_000);
        if ((await site.status())?.completeAtMs >= nowMs) return;
      }
      const status = await site.status();
      expect(status?.completeAtMs ?? 0, `the copy has not caught up: ${JSON.stringify(status)}`).toBeGreaterThanOrEqual(nowMs);
    },
    /** The versions of an object at the copy, oldest first. */
    async versions(key: string) {
      return (await cluster.until(Array.fromAsync(storedVersions({ client }, `/${BUCKET}/${key}`)))).toReversed();
    },
    /** Their contents. Undefined stands for a deletion. Compare them with `toStrictEqual`: `toEqual` ignores a last undefined. */
    async contents(key: string) {
      const read = async ({ version, tombstone }) =>
        tombstone ? undefined : Buffer.from((await client.read(`/${BUCKET}/${key}`, { version })).bytes).toString();
      return await cluster.until(Promise.all((await site.versions(key)).map(read)));
    },
    async differences() {
      const found = {};
      const parts = { client, runtime, source, bucket: BUCKET, signal: new AbortController().signal };
      await cluster.until(verifyCopy(parts, (key, what) => Object.assign(found, { [key]: what })));
      return found;
    },
  };
  return site;
}
