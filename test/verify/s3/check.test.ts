/** The S3 check in virtual time, against a correct store in memory and against proxies with defects. */
import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { sleep } from "../../../src/core/base/concurrency/sleep.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { xml } from "../../../src/frontends/s3-protocol/xml.ts";
import { runS3Check, type S3CheckOptions, type S3CheckResult } from "../../../src/verify/s3/check.ts";
import { failureOfS3Check, s3CheckLines } from "../../../src/verify/s3/check-report.ts";
import { documentOf, type S3Request, type S3Response, type S3Service } from "../../../src/verify/s3/service.ts";
import { LONG } from "../../support/long.ts";
import {
  checksThenWrites,
  dropsConditions,
  isConditional,
  RARE_DEFECTS,
  racesSometimes,
  refusalFor,
  refuse,
  respond,
  type Send,
  staleReads,
} from "./faulty-proxies.ts";

const DURATION_MS = 1_000;
const CONDITIONS = [
  "put-if-none-match",
  "put-if-match",
  "put-if-match-deleted",
  "delete-if-match",
  "complete-if-none-match",
  "complete-if-match",
  "complete-if-match-deleted",
];

function memoryStore({ timers, random }: FakeRuntime): Send {
  const objects = new Map<string, S3Response>();
  const parts = new Map<string, Uint8Array>();
  const handle = (request: S3Request): S3Response => {
    const { method, key, query = {}, body = new Uint8Array() } = request;
    if (key === "") {
      const listed = [...objects].filter(([name]) => name.startsWith(query.prefix ?? ""));
      return respond(
        200,
        xml("ListBucketResult", { Contents: listed.map(([Key, object]) => ({ Key, Size: object.body.length })) }),
      );
    }
    if (method === "GET" || method === "HEAD") return objects.get(key) ?? refuse(404, "NoSuchKey");
    if ("uploads" in query) return respond(200, xml("InitiateMultipartUploadResult", { UploadId: random.hex(16) }));
    if (query.uploadId !== undefined && method !== "POST") {
      parts.set(query.uploadId, body);
      return respond(200, "", { etag: '"part"' });
    }
    const refusal = refusalFor(request, objects.get(key)?.headers.etag);
    if (refusal !== undefined) return refusal;
    objects.delete(key);
    if (method === "DELETE") return respond(204);
    const etag = `"${random.hex(16)}"`;
    const content = parts.get(query.uploadId ?? "") ?? body;
    objects.set(key, respond(200, content, { etag, "content-length": String(content.length) }));
    return method === "PUT" ? respond(200, "", { etag }) : respond(200, xml("CompleteMultipartUploadResult", { ETag: etag }));
  };
  return async (request) => {
    await sleep(timers, random.unit() * 3);
    const response = handle(request);
    await sleep(timers, random.unit() * 3);
    return response;
  };
}

function check(
  proxy: (send: Send, runtime: FakeRuntime) => Send,
  options: Partial<S3CheckOptions> = {},
  runtime = new FakeRuntime(),
): Promise<S3CheckResult> {
  const send = proxy(memoryStore(runtime), runtime);
  const service: S3Service = { endpoints: ["a", "b"], bucket: "bucket", prefix: "run/", send: (_, request) => send(request) };
  return runtime.until(
    runS3Check(service, { clients: 8, keys: 2, durationMs: DURATION_MS, runtime, stopped: () => false, ...options }),
  );
}

function featuresThatAre(wanted: string, { features }: S3CheckResult): string[] {
  return features.filter(({ verdict }) => verdict === wanted).map(({ feature }) => feature);
}

function shownFor(wanted: string, { violations }: S3CheckResult): string[] | undefined {
  return violations.find(({ feature }) => feature === wanted)?.operations.map(({ kind, status }) => `${kind} ${status}`);
}

test.if(LONG).each([
  [2, 3_000],
  [8, 1_000],
  [64, 400],
])("a correct store passes every feature with %d clients", async (clients, durationMs) => {
  const result = await check((send) => send, { clients, durationMs });
  expect(result.features.filter(({ verdict }) => verdict !== "ok")).toEqual([]);
  expect(featuresThatAre("ok", result)).toEqual(["put-get", "delete", "list", "complete", "head", ...CONDITIONS, "mixed"]);
  expect(failureOfS3Check(result)).toBeUndefined();
});

test.if(LONG)("a stale read is shown with three requests, and no condition is blamed for it", async () => {
  const result = await check(staleReads);
  expect(shownFor("put-get", result)).toEqual(["put 200", "put 200", "get 200"]);
  expect([...featuresThatAre("racy", result), ...featuresThatAre("ignored", result)]).toEqual([]);
  expect(failureOfS3Check(result)?.code).toBe("VIOLATION");
});

test.if(LONG)("conditions that a proxy drops are ignored", async () => {
  const result = await check(dropsConditions);
  expect(featuresThatAre("ignored", result)).toEqual(CONDITIONS);
  expect(featuresThatAre("ok", result)).toEqual(["put-get", "delete", "list", "complete", "head"]);
  expect(shownFor("put-if-none-match", result)).toEqual(["put 200", "put 200"]);
  expect(s3CheckLines(result).join("\n")).toMatch(/PUT w1 +200\n.*PUT w2 +200\n.*PUT w3 If-Match: w1 +200\n/);
  expect(result.verdict).toBe("violated");
});

test.if(LONG)("conditions that a proxy checks before it writes are racy", async () => {
  const result = await check(checksThenWrites, { durationMs: 4 * DURATION_MS });
  expect(featuresThatAre("racy", result)).toEqual(
    expect.arrayContaining(CONDITIONS.filter((name) => name !== "delete-if-match")),
  );
  expect(featuresThatAre("ok", result)).toEqual(["put-get", "delete", "list", "complete", "head"]);
  expect(shownFor("put-if-none-match", result)).toEqual(["put 200", "put 200"]);
  expect(shownFor("put-if-match", result)).toEqual(["put 200", "put 200", "put 200"]);
});

test.if(LONG)("conditions that a store rejects are not supported, which is no violation", async () => {
  const result = await check(
    (send) => async (request) => (isConditional(request) ? refuse(501, "NotImplemented") : send(request)),
  );
  expect(featuresThatAre("not supported", result)).toEqual(CONDITIONS);
  expect(result.verdict).toBe("ok");
});

test.if(LONG)("a completion that revives a deleted object has ignored its condition", async () => {
  const revives =
    (send: Send): Send =>
    async (request) => {
      const response = await send(request);
      return request.method === "POST" && response.status === 404 ? send({ ...request, headers: {} }) : response;
    };
  expect(featuresThatAre("ignored", await check(revives))).toEqual(["complete-if-match-deleted"]);
});

test.if(LONG)("a store that takes a delete marker for an object is wrong without any race", async () => {
  const markers = new Set<string>();
  const result = await check((send) => async (request) => {
    if (request.method === "DELETE" && request.query === undefined) markers.add(request.key);
    return request.headers?.["if-none-match"] && markers.has(request.key) ? refuse(412, "PreconditionFailed") : send(request);
  });
  expect(featuresThatAre("violated", result)).toEqual(["put-if-none-match", "complete-if-none-match"]);
});

test.if(LONG)("a bucket that fills up after the probe passes no feature, and the report names the error", async () => {
  const full =
    (send: Send): Send =>
    async (request) =>
      request.method === "PUT" ? refuse(403, "QuotaExceeded") : send(request);
  const result = await check(full, { support: {} });
  expect(new Set(result.features.map(({ reason }) => reason))).toEqual(
    new Set(["too few requests succeeded: 403 QuotaExceeded"]),
  );
  expect(result.errors.reduce((sum, { count }) => sum + count, 0)).toBe(result.failed);
  expect(s3CheckLines(result).join("\n")).toMatch(/\d +b +403 QuotaExceeded/);
});

test.if(LONG)("a quota that is exceeded with the status 400 does not make a feature unsupported", async () => {
  const exceeded = refuse(400, "XMinioAdminBucketQuotaExceeded");
  const result = await check((send) => async (request) => (isConditional(request) ? exceeded : send(request)), { durationMs: 1 });
  expect(featuresThatAre("unknown", result)).toEqual(CONDITIONS);
});

test.if(LONG)("a full disk is not reported as an unreachable service", async () => {
  await expect(check(() => async () => refuse(507, "InsufficientStorage"))).rejects.toMatchObject({ code: "STORAGE_FULL" });
});

test.if(LONG)("a stale listing is a violation of listings only", async () => {
  const result = await check((send) => {
    const cached = staleReads((request) => send({ ...request, key: "" }));
    return (request) => (request.key === "" ? cached({ ...request, key: request.query?.prefix ?? "" }) : send(request));
  });
  expect(featuresThatAre("violated", result)).toEqual(["list", "mixed"]);
});

test.if(LONG)("a content with one wrong byte is a violation", async () => {
  const result = await check(
    (send) => (request) =>
      send(request.method === "PUT" ? { ...request, body: Buffer.from(request.body ?? []).fill(0, 50, 51) } : request),
  );
  expect(s3CheckLines(result).join("\n")).toContain("64 bytes that nobody wrote");
});

test.if(LONG)("a write with a timeout or a server error may take effect late or never, and is not sent again", async () => {
  const written: string[] = [];
  const unreliable =
    (send: Send, { random, timers }: FakeRuntime): Send =>
    async (request) => {
      if (request.method === "PUT") written.push(String(request.body));
      if (request.method === "GET" || random.unit() < 0.6) return await send(request);
      if (random.unit() < 0.7) timers.after(random.unit() * 300, () => void send(request));
      if (random.unit() < 0.5) return refuse(503, "SlowDown");
      throw new QdfsError("OUTCOME_UNKNOWN", "timeout");
    };
  const result = await check(unreliable, { support: {}, durationMs: 30 * DURATION_MS });
  expect(result.verdict).toBe("ok");
  expect(result.unknownOutcomes).toBeGreaterThan(300);
  expect(new Set(written).size).toBe(written.length);
});

test.if(LONG).each([
  ["are lost", refuse(404, "NoSuchKey"), "violated"],
  ["cannot be read", refuse(500, "InternalError"), "unknown"],
] as const)("the final reads notice objects that %s", async (_, response, verdict) => {
  const failsLater =
    (send: Send, { clock }: FakeRuntime): Send =>
    async (request) =>
      request.method === "GET" && /round-\d\//.test(request.key) && clock.monotonicMs() > DURATION_MS ? response : send(request);
  expect((await check(failsLater, { support: {} })).verdict).toBe(verdict);
});

test.if(LONG)("a short run continues until it has reached every feature, and is undecided if it is stopped before", async () => {
  expect((await check((send) => send, { durationMs: 1 })).verdict).toBe("ok");
  let calls = 0;
  expect(failureOfS3Check(await check((send) => send, { stopped: () => calls++ > 100 }))?.code).toBe("UNDECIDED");
});

test.if(LONG)("a wrong key is an error, not a verdict", async () => {
  await expect(check(() => async () => refuse(403, "InvalidAccessKeyId"))).rejects.toMatchObject({ code: "NOT_ALLOWED" });
});

test.if(LONG)("a run without concurrent writes does not clear a racy condition", async () => {
  const result = await check(checksThenWrites, { clients: 1 });
  expect(featuresThatAre("unknown", result)).toEqual(CONDITIONS);
  expect(featuresThatAre("ok", result)).toEqual(["put-get", "delete", "list", "complete", "head", "mixed"]);
});

test.if(LONG).each(["RequestTimeout", "ExpiredToken"])("400 %s does not mean that a feature is not supported", async (code) => {
  const result = await check((send) => async (request) => (isConditional(request) ? refuse(400, code) : send(request)));
  expect(featuresThatAre("unknown", result)).toEqual(CONDITIONS);
});

test.if(LONG).each([
  ["after a put during the upload, which AWS allows", true],
  ["without a put during the upload", false],
])("the report tells whether a completion was lost %s", async (_, afterPut) => {
  const result = await check((send) => {
    const puts = new Map<string, number>();
    const putsAtStart = new Map<string | undefined, number | undefined>();
    return async (request) => {
      const { method, key, query = {} } = request;
      const isCompletion = method === "POST" && "uploadId" in query && !isConditional(request);
      if (isCompletion && (putsAtStart.get(query.uploadId) !== puts.get(key)) === afterPut)
        return respond(200, xml("CompleteMultipartUploadResult", { ETag: query.uploadId }));
      const response = await send(request);
      if ("uploads" in query) putsAtStart.set(documentOf(response)?.textOf("UploadId"), puts.get(key));
      if (method === "PUT" && !("uploadId" in query) && response.status === 200) puts.set(key, (puts.get(key) ?? 0) + 1);
      return response;
    };
  });
  const { verdict, reason = "" } = result.features.find(({ feature }) => feature === "complete") ?? {};
  expect([verdict, reason.includes("AWS allows")]).toEqual(["violated", afterPut]);
});

test.if(LONG)("a completion with the status 200 and an error in its body is no success", async () => {
  const result = await check((send) => async (request) => {
    const response = await send(request);
    return request.method === "POST" ? respond(200, `\n \n${response.body}`) : response;
  });
  expect(result).toMatchObject({ verdict: "ok", unknownOutcomes: 0 });
});

test.if(LONG).each(RARE_DEFECTS)("the shortest run finds %s at a rate of 10 percent", async (_, defect, feature, verdict) => {
  for (let seed = 1; seed <= 10; seed++) {
    const runtime = new FakeRuntime(seed);
    const result = await check((send) => defect(send, () => runtime.random.unit() < 0.1), { durationMs: 1 }, runtime);
    expect(featuresThatAre(verdict, result)).toContain(feature);
    if (verdict !== "racy") expect([...featuresThatAre("racy", result), ...featuresThatAre("ignored", result)]).toEqual([]);
  }
});

test.if(LONG)("with uneven latency, the shortest run misses fewer than 1 in 20 conditions that are 10 percent racy", async () => {
  // Two deletes cannot conflict, so the responses to conditional deletes rarely contradict each other.
  const conditions = CONDITIONS.filter((name) => name !== "delete-if-match");
  const runs = 30;
  const missed = [];
  for (let seed = 1; seed <= runs; seed++) {
    const runtime = new FakeRuntime(seed);
    const { random, timers } = runtime;
    // The delays are exponentially distributed, so the requests of a race often miss each other.
    const busy = (send) => (request) => sleep(timers, -20 * Math.log(1 - random.unit())).then(() => send(request));
    const result = await check((send) => racesSometimes(busy(send), () => random.unit() < 0.1), { durationMs: 1 }, runtime);
    missed.push(...conditions.filter((name) => !featuresThatAre("racy", result).includes(name)));
  }
  expect(missed.length).toBeLessThan((runs * conditions.length) / 20);
});

test.if(LONG)("a service that is too slow to give enough evidence within the bound is undecided", async () => {
  const slow =
    (send: Send, { timers }: FakeRuntime): Send =>
    (request) =>
      sleep(timers, 5_000).then(() => send(request));
  const result = await check(slow);
  expect(result.verdict).toBe("unknown");
  expect(s3CheckLines(result).join("\n")).toMatch(/\d+ of 100 +unknown \(too little evidence\)/);
});
