/** The reader of MinIO's files, with damaged and with hostile input. It refuses with a reason, or returns the right content. */
import { expect } from "bun:test";
import { encode } from "@msgpack/msgpack";
import * as fc from "fast-check";
import { parseBucketRecord } from "../../src/host/minio/bucket-record.ts";
import { inlineContent } from "../../src/host/minio/content.ts";
import { checkServerConfig } from "../../src/host/minio/server-config.ts";
import { requireStorable } from "../../src/host/minio/stored-object.ts";
import { reasonOf } from "../../src/host/minio/unreadable.ts";
import { parseXlMeta } from "../../src/host/minio/xl-meta.ts";
import { bucketRecord, encodeObject, policyOf, sealed, statement, uuid, VERSIONED } from "../host/minio/writer.ts";
import { fuzzing } from "./fuzz.ts";

const fuzz = fuzzing(import.meta.path);

const versions = fc
  .array(
    fc.record({
      body: fc.option(fc.uint8Array({ maxLength: 40 }), { nil: undefined }),
      blockBytes: fc.integer({ min: 1, max: 50 }),
    }),
    { minLength: 1, maxLength: 3 },
  )
  .map((all) => all.map((version, index) => ({ ...version, id: uuid(index + 1), headers: { "X-Amz-Meta-A": "ü" } })));
/** Each edit replaces up to three bytes by up to five others. */
const edits = fc.array(fc.tuple(fc.nat(), fc.nat(3), fc.uint8Array({ maxLength: 5 })), { minLength: 1, maxLength: 3 });
const anything = fc.oneof(
  fc.jsonValue({ maxDepth: 2 }),
  fc.bigInt({ min: -(2n ** 63n), max: 2n ** 64n - 1n }),
  fc.uint8Array({ maxLength: 17 }),
  fc.array(fc.integer()),
  fc.double(),
);

function edited(bytes: Uint8Array, changes): Buffer {
  return changes.reduce((before, [position, removed, added]) => {
    const at = position % (before.length + 1);
    return Buffer.concat([before.subarray(0, at), added, before.subarray(at + removed)]);
  }, Buffer.from(bytes));
}

/** Undefined if the reader refuses. Any error without a reason fails the test. */
function unlessRefused(read: () => unknown) {
  try {
    return read();
  } catch (error) {
    expect(reasonOf(error)).not.toBe("");
    return undefined;
  }
}

function contentsOf(file: Buffer) {
  const read = [];
  for (const { id, modifiedAtMs, content } of parseXlMeta(file)) {
    if (content) requireStorable(content);
    for (const part of content?.parts ?? []) expect(part.file).toMatch(/^[\da-f-]{36}\/part\.\d+$/);
    const body = content?.inline && Buffer.from(inlineContent(content));
    read.push({ id, modifiedAt: new Date(modifiedAtMs).toISOString(), headers: content?.headers, body });
  }
  return read;
}

fuzz("a damaged xl.meta is refused, or read as it was written", fc.tuple(versions, edits), ([written, changes]) => {
  const file = encodeObject(written).files.get("xl.meta");
  const intact = contentsOf(file);
  expect(intact.map(({ body }) => body)).toEqual(written.map(({ body }) => body && Buffer.from(body)));
  expect(unlessRefused(() => contentsOf(edited(file, changes))) ?? intact).toEqual(intact);
});

fuzz("any list of versions with a valid hash is read or refused", fc.tuple(versions, edits), ([written, changes]) => {
  const { list, inline } = encodeObject(written);
  unlessRefused(() => contentsOf(sealed(edited(list, changes), inline)));
});

const FIELDS = ["ID", "DDir", "MTime", "EcM", "EcN", "EcDist", "EcBSize", "PartNums", "PartSizes", "Size", "MetaSys", "MetaUsr"];
fuzz(
  "any value in a field of a version is read or refused",
  fc.tuple(fc.constantFrom(...FIELDS), anything, fc.boolean()),
  ([name, value, isInline]) => {
    const { files } = encodeObject([{ body: isInline ? "hello" : [Buffer.from("hello")], fields: { [name]: value } }]);
    unlessRefused(() => contentsOf(files.get("xl.meta")));
  },
);

const PolicyConfigJSON = JSON.stringify(policyOf(statement("Allow", "GetObject", "photos/*", { Principal: "*" })));
const RECORD = bucketRecord({ ...VERSIONED, PolicyConfigJSON, QuotaConfigJSON: '{"quota":5}' });
fuzz("any settings of a bucket or of the server are read or refused", fc.tuple(edits, fc.jsonValue()), ([changes, json]) => {
  unlessRefused(() => parseBucketRecord("photos", edited(RECORD, changes), () => {}));
  unlessRefused(() => parseBucketRecord("photos", Buffer.concat([RECORD.subarray(0, 4), encode(json)]), () => {}));
  unlessRefused(() => checkServerConfig(Buffer.from(JSON.stringify({ api: json })), () => {}, {}));
});
