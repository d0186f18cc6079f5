/** Decoders return what the types in messages.ts promise, and refuse anything else. */
import { describe, expect, test } from "bun:test";
import protobuf from "protobufjs";
import { answerSizeBytes, requestSizeBytes } from "../../../src/adapters/transport/session/batch-size.ts";
import {
  BATCH_BYTES_MAX,
  CHUNKS_MAX,
  EXTENTS_MAX,
  HEADERS_BYTES_MAX,
  KEY_ENVELOPE_BYTES_MAX,
  MESSAGE_BYTES_MAX,
  METADATA_BYTES_MAX,
} from "../../../src/core/limits.ts";
import { batchCodec, codecOf, headCodec } from "../../../src/core/wire/codec.ts";
import { messageTypes } from "../../../src/tools/protos.ts";
import { someBytes, testVersion } from "../../client/fakes.ts";
import { refusalOf } from "../../support/refusal.ts";

/** Fields that may be null in messages.ts, or that codec.ts checks itself (in a Version). Fields of a oneof are not listed. */
const MAY_BE_ABSENT = new Set([
  "Accept.base",
  "Account.s3",
  "Amend.attributes",
  "AuditPage.written",
  "Batch.hello",
  "Blocks.stripe",
  "ChangeBatch.health",
  "ClockReport.steps",
  "ClusterMap.leader",
  "ClusterMap.security",
  "ClusterMap.signature",
  "ClusterMap.storage",
  "ConfirmReply.map",
  "Copy.facts",
  "Copy.move",
  "FileReply.file",
  "Head.older",
  "HeartbeatReply.map",
  "HeartbeatRequest.audit",
  "HeartbeatRequest.fileSystem",
  "HeartbeatRequest.garbage",
  "HeartbeatRequest.health",
  "HeartbeatRequest.oldDatabase",
  "HeartbeatRequest.storage",
  "HeldRange.ballot",
  "Inspected.knownDigest",
  "Inspected.stripe",
  "JoinSuperNodeRequest.retention",
  "LeadRequest.inForce",
  "LeadRequest.lastSeen",
  "LeadRequest.proposed",
  "ListFilesReply.cluster",
  "MapReply.clock",
  "MapReply.grant",
  "MapReply.health",
  "MapReply.lastSeen",
  "MapReply.launch",
  "MapReply.endpoint",
  "MoveStep.arriving",
  "Mutate.leftOut",
  "Mutate.precondition",
  "Mutated.version",
  "Node.run",
  "NodeStatus.fileSystem",
  "NodeStatus.health",
  "NodeStatus.oldDatabase",
  "PutFilePiece.file",
  "ReadBlocks.section",
  "Reclaim.purge",
  "Reclaim.readsOf",
  "Reclaim.replacedAfter",
  "Reclaimed.replaced",
  "Remove.moved",
  "ReportPortsRequest.gateway",
  "UsageReply.oldNames",
  "SequenceAt.clock",
  "SequenceAt.heard",
  "SetAttributes.mode",
  "SetAttributes.modified",
  "SetAttributes.owner",
  "SetClaim.claim",
  "StatusReply.adaptive",
  "StatusReply.garbage",
  "StatusReply.insecure",
  "StatusReply.rebalance",
  "StatusReply.storage",
  "StoredVote.accepted",
  "StoredVote.promised",
  "Version.claim",
  "Version.operation",
  "Version.owner",
  "VoteReply.accepted",
  "VoteReply.audit",
  "VoteReply.inForce",
  "VoteReply.lastSeen",
  "VoteRequest.term",
]);

/** All sub-messages that occur once in a message and belong to no oneof. */
function subMessages(): readonly { readonly type: protobuf.Type; readonly field: protobuf.Field }[] {
  return messageTypes().flatMap((type) =>
    type.fieldsArray
      .filter((field) => field.resolvedType instanceof protobuf.Type && !field.repeated && field.partOf === null)
      .map((field) => ({ type, field })),
  );
}

describe("a decoder", () => {
  test("refuses a message without a part that its type promises", () => {
    for (const { type, field } of subMessages()) {
      const name = `${type.name}.${field.name}`;
      const others = subMessages().filter((other) => other.type === type && other.field !== field && other.field.required);
      const writer = protobuf.Writer.create();
      for (const { field: other } of others) writer.uint32((other.id << 3) | 2).bytes(smallest(other.resolvedType));
      const lacks = refusalOf(() => codecOf(type.name).decode(writer.finish()));
      expect([name, lacks]).toEqual([name, MAY_BE_ABSENT.has(name) ? undefined : "BAD_REQUEST"]);
    }
  });

  test("refuses an unknown value of an enum, except in what is stored or passed on", () => {
    const open = ["Node.state", "Node.standing", "Security.mode", "Version.kind"];
    const fields = messageTypes().flatMap(({ fieldsArray }) => fieldsArray);
    for (const { parent, name, id, resolvedType } of fields.filter((field) => field.resolvedType instanceof protobuf.Enum)) {
      const decoded = (value) => {
        const field = protobuf.Writer.create().uint32(id << 3);
        return codecOf(parent.name).decode(Buffer.concat([smallest(parent), field.int32(value).finish()]))[name];
      };
      const known = Object.values(resolvedType.values);
      expect(known.map(decoded)).toEqual(known);
      for (const unknown of [Math.max(...known) + 1, -1]) {
        if (open.includes(`${parent.name}.${name}`)) expect(decoded(unknown)).toBe(unknown);
        else expect(() => decoded(unknown)).toThrow(`${unknown} is no ${resolvedType.name} that this version knows`);
      }
    }
  });

  test("refuses a message with two parts of which it can have only one", () => {
    const two = { suspect: { path: "/mine" }, map: { generation: 1, version: 1 } };
    expect(refusalOf(() => codecOf("Request").decode(codecOf("Request").encode(two)))).toBe("BAD_REQUEST");
    const changes = { operation: { stamp: 1, random: "" }, remove: { by: "anna" }, restore: { by: "somebody else" } };
    expect(refusalOf(() => codecOf("Mutate").decode(codecOf("Mutate").encode(changes)))).toBe("BAD_REQUEST");
  });

  test("refuses a head in which a version lacks its operation", () => {
    const nameless = codecOf("Version").encode({ version: 1 });
    expect(refusalOf(() => headCodec.decode(protobuf.Writer.create().uint32(10).bytes(nameless).finish()))).toBe("BAD_REQUEST");
  });

  test("refuses a head whose chunks do not add up to its size", () => {
    const extent = { upload: "0123456789abcdef", chunkSizeBytes: 10, checksums: new Uint8Array(16), first: 0, sizeBytes: 0 };
    const operation = { stamp: 1, random: "" };
    const codec = codecOf("Head");
    const headOf = (sizeBytes: number, some: object = {}) =>
      codec.encode({ current: { operation, sizeBytes, extents: [{ ...extent, ...some }] } });
    expect(headCodec.decode(headOf(11)).current.extents[0]?.chunkSizeBytes).toBe(10);
    for (const bytes of [
      headOf(10),
      headOf(21),
      headOf(11, { chunkSizeBytes: 0 }),
      headOf(11, { chunkSizeBytes: 2 ** 31 }),
      headOf(11, { checksums: new Uint8Array(15) }),
      headOf(0, { checksums: new Uint8Array(0) }),
      headOf(11, { upload: "../../x" }),
      headOf(11, { sizeBytes: 11 }), // the last extent has the rest
    ]) {
      expect(refusalOf(() => headCodec.decode(bytes))).toBe("BAD_REQUEST");
    }
  });

  test("refuses a number that a plain number cannot hold", () => {
    const counter = (digits: readonly number[]) => Uint8Array.of(8, ...digits);
    const largest = batchCodec.encode({ counter: Number.MAX_SAFE_INTEGER });
    expect(batchCodec.decode(largest).counter).toBe(Number.MAX_SAFE_INTEGER);
    const above = counter([0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x10]);
    const most = counter([255, 255, 255, 255, 255, 255, 255, 255, 255, 1]);
    for (const bytes of [above, most]) expect(refusalOf(() => batchCodec.decode(bytes))).toBe("BAD_REQUEST");
    const version = codecOf("Version");
    const lowest = version.encode({ modifiedAtMs: Number.MIN_SAFE_INTEGER });
    expect(version.decode(lowest).modifiedAtMs).toBe(Number.MIN_SAFE_INTEGER);
    const below = Uint8Array.of(40, 255, 255, 255, 255, 255, 255, 255, 255, 128, 1);
    expect(refusalOf(() => version.decode(below))).toBe("BAD_REQUEST");
  });

  test("refuses a number that is cut off or has no end", () => {
    for (const count of [0, 1, 4, 5, 10, 11]) {
      const bytes = Uint8Array.of(8, ...Array<number>(count).fill(0x80));
      // The first field of a batch has 64 bits, that of a request 32.
      for (const name of ["Batch", "Request"]) expect(refusalOf(() => codecOf(name).decode(bytes))).toBe("BAD_REQUEST");
    }
  });

  test("refuses a batch that would take a hundred times its size in memory, but no full batch of small requests", () => {
    const halfMillionEmptyRequests = Buffer.alloc(2 ** 20, Buffer.of(0x1a, 0));
    expect(() => batchCodec.decode(halfMillionEmptyRequests)).toThrow("too many parts");
    const prepare = { path: "/", ballot: { configuration: 1, counter: 1, node: 1 } };
    const count = Math.ceil(BATCH_BYTES_MAX / requestSizeBytes({ prepare }));
    const requests = Array.from({ length: count }, (_, id) => ({ id, configuration: 1, prepare }));
    expect(batchCodec.decode(batchCodec.encode({ counter: 1, requests })).requests).toHaveLength(count);
  });

  test("gets no batch above the limit, whatever the headers of the files in it", () => {
    const headers = { "x-amz-meta-a": "x".repeat(HEADERS_BYTES_MAX) };
    const operation = { stamp: 1, random: "" };
    const put = { version: testVersion(0, someBytes(8), { headers }), content: someBytes(8) };
    const mutate = { path: "/a", operation, attempt: 1, budgetMs: 1, ack: 0, put };
    expect(codecOf("Request").encode({ id: 1, mutate }).length).toBeLessThan(requestSizeBytes({ mutate }));
  });

  test("is sent the largest version, in a request and in its answer", () => {
    const chunks = Math.ceil(CHUNKS_MAX / EXTENTS_MAX);
    const sizes = { chunkSizeBytes: 2 ** 26, first: 1, sizeBytes: 2 ** 28 };
    const extent = { upload: "0".repeat(16), ...sizes, checksums: someBytes(8 * chunks), compressedSizes: someBytes(4 * chunks) };
    const version = {
      ...testVersion(0, someBytes(8)),
      extents: Array(EXTENTS_MAX).fill(extent),
      headers: { a: "x".repeat(HEADERS_BYTES_MAX + KEY_ENVELOPE_BYTES_MAX) },
      metadata: { a: "x".repeat(METADATA_BYTES_MAX) },
    };
    const mutate = { path: "/a", operation: version.operation, attempt: 1, budgetMs: 1, ack: 0, put: { version } };
    const mutated = { outcome: 1, version, acks: 1, chosen: true };
    for (const estimate of [requestSizeBytes({ mutate }), answerSizeBytes({ mutated })])
      expect(estimate).toBeLessThanOrEqual(MESSAGE_BYTES_MAX - BATCH_BYTES_MAX);
  });

  test("refuses a string that is not valid UTF-8, in any kind of buffer", () => {
    const codec = codecOf("UsageRequest");
    for (const bad of [[0xff], [0xed, 0xa0, 0x80], [0xf0, 0x9f, 0x98], [0xc0, 0xaf]]) {
      const bytes = Buffer.of(10, bad.length, ...bad);
      for (const same of [bytes, new Uint8Array(bytes)]) expect(refusalOf(() => codec.decode(same))).toBe("BAD_REQUEST");
    }
    expect(codec.decode(codec.encode({ prefix: "/\ufffd" })).prefix).toBe("/\ufffd");
  });

  test("refuses a string that is cut off, in any kind of buffer", () => {
    const codec = codecOf("UsageRequest");
    const whole = codec.encode({ prefix: "/photos" });
    for (const bytes of [whole, new Uint8Array(whole)]) {
      expect(codec.decode(bytes).prefix).toBe("/photos");
      expect(refusalOf(() => codec.decode(bytes.subarray(0, -3)))).toBe("BAD_REQUEST");
    }
  });
});

/** The smallest message of a type that the decoder takes, as bytes. */
function smallest(type: protobuf.Type | protobuf.Enum | null): Uint8Array {
  const writer = protobuf.Writer.create();
  if (type instanceof protobuf.Type) {
    for (const { field } of subMessages().filter((sub) => sub.type === type && sub.field.required)) {
      writer.uint32((field.id << 3) | 2).bytes(smallest(field.resolvedType));
    }
  }
  return writer.finish();
}
