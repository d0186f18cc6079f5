/** What `qdfs server` does if its cluster fails during the copy of MinIO's data. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { MinioTakeover } from "../../../src/cli/serve/minio-takeover.ts";
import { type ErrorCode, QdfsError } from "../../../src/core/base/errors.ts";
import { ServedS3 } from "../../frontends/s3/served.ts";
import { useLightClusters } from "../../support/light-clusters.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { MinioWriter } from "./writer.ts";

useLightClusters();

const newDir = temporaryDirs();

let s3: ServedS3;
beforeAll(async () => {
  s3 = await ServedS3.start();
});
afterAll(() => s3?.[Symbol.asyncDispose]());

/** A move of the object `BUCKET/a`, whose last step fails once with this code. The server stops when it prints `stopsAt`. */
async function failingOnce(bucket: string, code: ErrorCode, stopsAt?: string) {
  const minio = new MinioWriter(newDir());
  minio.object(`${bucket}/a`, { body: "a" });
  const stop = new AbortController();
  const notices: string[] = [];
  const notice = (text: string): void => {
    notices.push(text);
    if (stopsAt !== undefined && text.includes(stopsAt)) stop.abort(new QdfsError("INTERRUPTED", "the server is stopping"));
  };
  const takeover = await MinioTakeover.open(minio.root, {}, { options: { quiet: true }, notice, warning() {} });
  let attempts = 0;
  const fail = async (): Promise<void> => {
    if (++attempts === 1) throw new QdfsError(code, "it has failed");
  };
  const hooks = { async prepare() {}, checkSize() {}, settle: fail, finish: fail };
  const cluster = { address: s3.client.map.supernodes[0], runtime: realRuntime("quiet"), signal: stop.signal };
  return { takeover, notices, attempts: () => attempts, run: (step: "copy" | "prepare") => takeover[step](cluster, hooks) };
}

test("the copy continues after an outage of the cluster, and stores nothing twice", async () => {
  const { takeover, notices, attempts, run } = await failingOnce("outage", "CLUSTER_UNREACHABLE");
  await run("copy");
  expect([attempts(), takeover.volume.isDone]).toEqual([2, true]);
  expect(notices).toContainEqual(expect.stringContaining("will continue: it has failed"));
  expect(await s3.client.versions("/outage/a")).toHaveLength(1);
});

test("a preparation continues after a write whose outcome is unknown", async () => {
  const { attempts, run } = await failingOnce("prepared", "OUTCOME_UNKNOWN");
  await run("prepare");
  expect(attempts()).toBe(2);
});

test("a lack of space ends the copy at once", async () => {
  const { takeover, run } = await failingOnce("full", "STORAGE_FULL");
  await expect(run("copy")).rejects.toMatchObject({ code: "STORAGE_FULL" });
  expect(takeover.volume.isDone).toBe(false);
});

test("a server that is stopped during an outage leaves the rest of the copy to the next start", async () => {
  const { takeover, notices, attempts, run } = await failingOnce("stopped", "CLUSTER_UNREACHABLE", "will continue");
  await run("copy");
  expect([attempts(), takeover.volume.isDone]).toEqual([1, false]);
  expect(notices.at(-1)).toContain("The next start continues it");
});
