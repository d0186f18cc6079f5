/**
 * How far a mirror is behind. A client writes small objects to one cluster at a fixed rate, and a second cluster mirrors them.
 * The lag of a write is the time from its acknowledgement until the stored status of the mirror first covers it.
 */

import { realRuntime } from "../../../adapters/runtime/runtime.ts";
import { connect } from "../../../client/connect.ts";
import { formatCount } from "../../../core/base/units.ts";
import { completeAtMs, Mirrors } from "../../../frontends/buckets/mirrors.ts";
import { markdownTable } from "../../markdown.ts";
import { BINARY } from "../../repository.ts";
import { Daemon } from "../daemon.ts";
import { ACCESS, BUCKET } from "../s3-client.ts";
import type { Section } from "../section.ts";
import { eventually, type Setup } from "../store.ts";
import { qdfsThroughS3, startServers } from "../stores/qdfs.ts";

const WRITES_PER_SEC = 100;
const OBJECT_BYTES = 4_096;
const POLL_MS = 50;
/** How long the mirror may take for the last writes before the measurement fails. */
const TIMEOUT_MS = 60_000;

interface MirrorLag {
  readonly writes: number;
  /** The rate that the client has reached. */
  readonly writesPerSec: number;
  readonly medianMs: number;
  readonly p99Ms: number;
  readonly longestMs: number;
}

async function measureMirrorLag(source: Setup, copy: Setup, durationMs: number): Promise<MirrorLag> {
  const { client: s3 } = await qdfsThroughS3.start(source);
  const servers = await startServers(copy);
  const keys = { AWS_ACCESS_KEY_ID: ACCESS.accessKey, AWS_SECRET_ACCESS_KEY: ACCESS.secretKey };
  new Daemon(copy, "mirror", ["mirror", `http://${s3.address}/${BUCKET}`], { ...servers.env, ...keys });
  const runtime = realRuntime("quiet");
  const client = await connect({ addresses: [servers.address], cacheDir: null, runtime });
  copy.cleanup.defer(() => client.close());
  const mirrors = new Mirrors(client, runtime);
  const shownAtMs = async (): Promise<number> => {
    const state = await mirrors.state(BUCKET);
    return state === undefined ? 0 : completeAtMs(state);
  };
  await eventually(async () => {
    if ((await shownAtMs()) === 0) throw new Error("the mirror has not finished its first pass");
  });

  const writes = Math.round((WRITES_PER_SEC * durationMs) / 1_000);
  const acknowledgedMs: number[] = [];
  const content = crypto.getRandomValues(new Uint8Array(OBJECT_BYTES));
  const beganMs = Date.now();
  const write = async (_: unknown, index: number): Promise<void> => {
    await Bun.sleep((1_000 * index) / WRITES_PER_SEC);
    await s3.put(`object-${index}`, content);
    acknowledgedMs.push(Date.now());
  };
  const lagsMs: number[] = [];
  const observe = async (): Promise<void> => {
    for (; lagsMs.length < writes; await Bun.sleep(POLL_MS)) {
      if (Date.now() > beganMs + durationMs + TIMEOUT_MS) throw new Error("the mirror does not catch up");
      const shownMs = await shownAtMs();
      for (const atMs of acknowledgedMs.slice(lagsMs.length)) if (atMs < shownMs) lagsMs.push(Date.now() - atMs);
    }
  };
  await Promise.all([observe(), ...Array.from({ length: writes }, write)]);
  const { files } = await client.usage(`/${BUCKET}`);
  if (files < writes) throw new Error(`the mirror shows ${writes} writes as copied, but the copy has ${files} objects`);
  lagsMs.sort((a, b) => a - b);
  const quantile = (share: number): number => lagsMs[Math.ceil(share * writes) - 1] ?? 0;
  const writesPerSec = (1_000 * writes) / ((acknowledgedMs.at(-1) ?? 0) - beganMs);
  return { writes, writesPerSec, medianMs: quantile(0.5), p99Ms: quantile(0.99), longestMs: quantile(1) };
}

export const mirror: Section<"seconds"> = {
  summary: "the lag of a mirror",
  defaults: { seconds: 30 },
  programs: [],
  async measure({ setupOf, cleanup }, { seconds }) {
    const [source, target] = [setupOf("mirror-source", BINARY, cleanup), setupOf("mirror-target", BINARY, cleanup)];
    const { writes, writesPerSec, medianMs, p99Ms, longestMs } = await measureMirrorLag(source, target, 1000 * seconds);
    const cells = [writes, writesPerSec, medianMs, p99Ms, longestMs].map((figure) => formatCount(Math.round(figure)));
    return [markdownTable(["writes", "writes per second", "median lag", "p99", "longest"], [cells])];
  },
};
