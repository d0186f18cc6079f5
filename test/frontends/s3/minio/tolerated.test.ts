/** Checks each row of the manual's table of input that MinIO tolerates and qdfs refuses, on both servers. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../../../src/tools/repository.ts";
import { LONG } from "../../../support/long.ts";
import { ServedS3 } from "../served.ts";
import { Peer, type Step } from "./peer.ts";
import { startMinio } from "./server.ts";

const PUT: Step = { operation: "PutObject", method: "PUT", key: "a", body: "new" };
const GET: Step = { operation: "GetObject", method: "GET", key: "a" };
const DELETE: Step = { operation: "DeleteObject", method: "DELETE", key: "a" };

/** Requests for each row of the table, by the words with which the row begins. */
const SAMPLES: Readonly<Record<string, readonly Step[]>> = {
  "`x-amz-write-offset-bytes`": [
    { ...PUT, headers: { "x-amz-write-offset-bytes": "3" } },
    { ...PUT, headers: { "content-range": "bytes 3-5/6" } },
  ],
  "A condition or lock": [
    { ...DELETE, headers: { "if-unmodified-since": "Sat, 01 Jan 2000 00:00:00 GMT" } },
    { ...DELETE, headers: { "x-amz-object-lock-legal-hold": "ON" } },
  ],
  "Any other unknown": [
    { ...PUT, headers: { "x-amz-unknown": "1" } },
    { ...PUT, headers: { "x-minio-unknown": "1" } },
  ],
  "An unknown parameter without a value": [
    { ...PUT, query: { renameObject: "" } },
    { operation: "ListObjects", method: "GET", query: { unknown: "" } },
  ],
  "A misspelled or misplaced parameter": [
    { ...GET, query: { versionid: "1" } },
    { ...DELETE, query: { versionid: "1" } },
    { ...PUT, query: { partNumber: "1" } },
  ],
  "An empty `versionId`": [
    { ...DELETE, query: { versionId: "" } },
    { ...PUT, query: { uploadId: "" } },
    { ...PUT, headers: { "if-match": "" } },
  ],
  "An unknown XML element": [
    {
      operation: "DeleteObjects",
      method: "POST",
      query: { delete: "" },
      body: "<Delete><Object><Key>a</Key><Version>1</Version></Object></Delete>",
    },
  ],
  "ACLs and grants": [
    { ...PUT, headers: { "x-amz-grant-read": "id=somebody" } },
    { ...PUT, headers: { "x-amz-acl": "authenticated-read" } },
  ],
  "An `x-amz-expected-bucket-owner`": [{ ...PUT, headers: { "x-amz-expected-bucket-owner": "111122223333" } }],
};

test("each row of the manual's table has samples", () => {
  const page = readFileSync(join(ROOT, "docs/reference/s3-compatibility.md"), "utf8");
  const [, table = ""] = page.slice(page.indexOf("MinIO tolerates")).split("\n\n");
  expect(table.split("\n").slice(2)).toEqual(Object.keys(SAMPLES).map((start) => expect.stringContaining(`| ${start}`)));
});

/** Sends the request to an existing object, and reports what has happened. */
async function effectOf(peer: Peer, step: Step): Promise<{ outcome: string | undefined; isChanged: boolean }> {
  const stored = await peer.send({ ...PUT, body: "old" });
  expect(stored.get("outcome")).toBe("200");
  const outcome = (await peer.send(step)).get("outcome");
  return { outcome, isChanged: (await peer.send(GET)).get("header etag") !== stored.get("header etag") };
}

describe.if(LONG)("MinIO tolerates what qdfs refuses", () => {
  const servers = new AsyncDisposableStack();
  let qdfs: Peer;
  let minio: Peer;
  beforeAll(async () => {
    const s3 = servers.use(await ServedS3.start());
    qdfs = new Peer(s3.gateway, "photos");
    minio = new Peer(servers.use(await startMinio(s3.root)), "photos");
    for (const peer of [qdfs, minio]) await peer.send({ operation: "CreateBucket", method: "PUT" });
    await s3.honorAcls("photos");
  });
  afterAll(() => servers.disposeAsync());

  test.each(Object.values(SAMPLES).flat())("%j", async (step) => {
    expect(await effectOf(qdfs, step)).toEqual({ outcome: expect.stringMatching(/^(?:400|403|412|501) /), isChanged: false });
    expect(await effectOf(minio, step)).toEqual({ outcome: expect.stringMatching(/^20[04]$/), isChanged: step.method !== "GET" });
  });
});
