/** Messages of qdfs.v1 as strangers may send them: with any fields and any values, or valid encodings with damaged bytes. */
import * as fc from "fast-check";
import protobuf from "protobufjs";
import clusterText from "../../proto/qdfs/v1/cluster.proto" with { type: "text" };
import filesText from "../../proto/qdfs/v1/files.proto" with { type: "text" };
import headText from "../../proto/qdfs/v1/head.proto" with { type: "text" };
import maintenanceText from "../../proto/qdfs/v1/maintenance.proto" with { type: "text" };
import sessionText from "../../proto/qdfs/v1/session.proto" with { type: "text" };
import { checksumOf } from "../../src/core/base/checksum.ts";
import { PARTITIONS } from "../../src/core/limits.ts";
import { headCodec } from "../../src/core/wire/codec.ts";
import type { Ballot, ClusterMap, Head, Version } from "../../src/core/wire/generated/messages.ts";
import { anyText, filePath } from "./texts.ts";

/** The .proto files as anyone would load them: nothing is required, and nothing is checked. */
const plain = new protobuf.Root();
for (const text of [headText, sessionText, clusterText, maintenanceText, filesText]) protobuf.parse(text, plain);
plain.resolveAll();

function typeOf(name: string): protobuf.Type {
  return plain.lookupType(`qdfs.v1.${name}`);
}

/** The names of all message types. */
export const MESSAGES: readonly string[] = (plain.lookup("qdfs.v1") as protobuf.Namespace).nestedArray
  .filter((nested) => nested instanceof protobuf.Type)
  .map(({ name }) => name);

/** Encodes a message from any fields. */
export function encodePlainly(name: string, fields: object): Uint8Array {
  const type = typeOf(name);
  return type.encode(type.fromObject(fields)).finish();
}

// ------------------------------------------------------------------------------------------------- any fields

const uint32 = fc.oneof(fc.nat(3), fc.nat(), fc.constantFrom(1, 2 ** 31, 2 ** 32 - 1));
const uint64 = fc.oneof(fc.nat(3), fc.maxSafeNat(), fc.constantFrom(2 ** 53, 2 ** 63, 2 ** 64 - 2048));
const int64 = fc.oneof(fc.integer(), fc.maxSafeInteger(), fc.constantFrom(-(2 ** 63), 2 ** 62, -1));

export interface Hints {
  /** For some field names, values that are likely to be understood, in place of random ones. */
  readonly fields?: Readonly<Record<string, fc.Arbitrary<unknown>>>;
}

/** Objects with some of the fields of a message type, a few levels deep. */
export function anyFields(name: string, hints: Hints = {}): fc.Arbitrary<object> {
  return fieldsOf(typeOf(name), hints, 4);
}

function fieldsOf(type: protobuf.Type, hints: Hints, depth: number): fc.Arbitrary<object> {
  const model: Record<string, fc.Arbitrary<unknown>> = {};
  for (const field of type.fieldsArray) {
    const hint = field.resolve().resolvedType === null && !field.repeated ? hints.fields?.[field.name] : undefined;
    const value = hint ?? fieldValue(field, hints, depth);
    if (value !== undefined) model[field.name] = value;
  }
  // If several fields of a oneof are written, the last one counts. That is a valid message, too.
  return fc.record(model, { requiredKeys: [] });
}

function fieldValue(field: protobuf.Field, hints: Hints, depth: number): fc.Arbitrary<unknown> | undefined {
  const { resolvedType } = field;
  if (field instanceof protobuf.MapField) return fc.dictionary(anyText, anyText, { maxKeys: 3, noNullPrototype: true });
  if (resolvedType instanceof protobuf.Type && depth === 0) return undefined;
  const one = resolvedType instanceof protobuf.Type ? fieldsOf(resolvedType, hints, depth - 1) : scalarOf(field.type);
  return field.repeated ? fc.array(one, { maxLength: 3 }) : one;
}

function scalarOf(type: string): fc.Arbitrary<unknown> {
  switch (type) {
    case "string":
      return anyText;
    case "bytes":
      return fc.uint8Array({ maxLength: 40 });
    case "bool":
      return fc.boolean();
    case "double":
      return fc.double();
    case "uint32":
      return uint32;
    case "uint64":
      return uint64;
    case "int64":
      return int64;
    default:
      return fc.nat(5); // an enum, with unknown values
  }
}

/** Encodings of messages with any fields. */
export function anyMessage(name: string, hints: Hints = {}): fc.Arbitrary<Uint8Array> {
  return anyFields(name, hints).map((fields) => encodePlainly(name, fields));
}

// ---------------------------------------------------------------------------------------------- changed bytes

type Edit = (bytes: Uint8Array) => Uint8Array;

const edits: fc.Arbitrary<Edit> = fc.oneof(
  fc.tuple(fc.nat(), fc.nat(255)).map(
    ([at, byte]): Edit =>
      (bytes) =>
        bytes.map((old, index) => (index === at % bytes.length ? byte : old)),
  ),
  fc.nat().map(
    (bit): Edit =>
      (bytes) =>
        bytes.map((old, index) => (index === (bit >> 3) % bytes.length ? old ^ (1 << (bit & 7)) : old)),
  ),
  fc.nat().map(
    (end): Edit =>
      (bytes) =>
        bytes.subarray(0, end % (bytes.length + 1)),
  ),
  fc.tuple(fc.nat(), fc.uint8Array({ maxLength: 12 })).map(
    ([at, more]): Edit =>
      (bytes) => {
        const place = at % (bytes.length + 1);
        return Buffer.concat([bytes.subarray(0, place), more, bytes.subarray(place)]);
      },
  ),
  fc.tuple(fc.nat(), fc.nat()).map(
    ([from, to]): Edit =>
      (bytes) => {
        const part = bytes.subarray(from % (bytes.length + 1), to % (bytes.length + 1));
        return Buffer.concat([bytes, part]);
      },
  ),
);

/** Valid encodings in which a few bytes are changed, missing or added. */
export function changedBytes(whole: fc.Arbitrary<Uint8Array>): fc.Arbitrary<Uint8Array> {
  return fc
    .tuple(whole, fc.array(edits, { minLength: 1, maxLength: 3 }))
    .map(([bytes, changes]) => Buffer.from(changes.reduce((now, change) => change(now), bytes)));
}

// ------------------------------------------------------------------------------------------------ whole messages

const count = fc.nat(2 ** 40);
const hex16 = fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }).map((number) => number.toString(16).padStart(16, "0"));

export const ballot: fc.Arbitrary<Ballot> = fc.record({
  configuration: fc.integer({ min: 1, max: 3 }),
  counter: fc.integer({ min: 1, max: 2 ** 40 }),
  node: fc.integer({ min: 1, max: 7 }),
});
const operation = fc.record({ stamp: count, random: hex16 });

/** The size, checksum and extents of a version, which must match. */
const inline = fc
  .uint8Array({ maxLength: 64 })
  .map((bytes) => ({ sizeBytes: bytes.length, checksum: checksumOf(bytes), extents: [] }));
const chunked = fc
  .record({ upload: hex16, chunkCount: fc.integer({ min: 1, max: 9 }), chunkSizeBytes: fc.integer({ min: 1, max: 2 ** 22 }) })
  .map(({ upload, chunkCount, chunkSizeBytes }) => ({
    sizeBytes: chunkCount * chunkSizeBytes,
    checksum: "xxh3:0123456789abcdef",
    extents: [
      {
        upload,
        chunkSizeBytes,
        checksums: new Uint8Array(8 * chunkCount),
        first: 0,
        sizeBytes: 0,
        compressedSizes: new Uint8Array(),
      },
    ],
  }));

const texts = fc.dictionary(anyText.map(wellFormed), anyText.map(wellFormed), { maxKeys: 3, noNullPrototype: true });

export const version: fc.Arbitrary<Version> = fc
  .tuple(
    fc.record({
      version: fc.nat(1000),
      tombstone: fc.boolean(),
      operation,
      modifiedAtMs: fc.maxSafeInteger(),
      writtenAtMs: fc.maxSafeInteger(),
      contentType: fc.string(),
      kind: fc.constantFrom(0 as const, 1 as const),
      modifiedNs: fc.nat(999_999),
      metadata: texts,
      headers: texts,
      mode: fc.nat(0o777),
      by: fc.string(),
      fileId: fc.constantFrom("", "0123456789abcdef"),
      replaced: fc.nat(1000),
      receivedAtMs: fc.nat(),
      unclosed: fc.boolean(),
      owner: fc.option(fc.record({ uid: fc.nat(), gid: fc.nat() })),
      claim: fc.option(
        fc.record({ id: fc.constant("fedcba9876543210"), to: fc.constant(""), from: fc.constant(""), atMs: count }),
      ),
    }),
    fc.oneof(inline, chunked),
  )
  .map(([facts, content]) => ({ ...facts, ...content }));

/** Text that UTF-8 can encode. */
function wellFormed(text: string): string {
  return text.toWellFormed();
}

export const head: fc.Arbitrary<Head> = fc.record({
  current: version,
  history: fc.array(version, { maxLength: 3 }),
  window: fc.array(fc.record({ operation, refusal: fc.constantFrom("", "NOT_FOUND", "VERSION_DIFFERS"), version: fc.nat(9) }), {
    maxLength: 4,
  }),
  forgotten: count,
  older: fc.option(
    fc.record({ last: count, archived: fc.array(count, { maxLength: 4 }), storedBytes: count, savedBytes: count }),
  ),
  combined: fc.nat({ max: 10 }),
  leftOut: fc.constantFrom("", "all"),
  leases: fc.array(
    fc.record({
      id: fc.constant("00112233aabbccdd"),
      fileId: fc.constant("0123456789abcdef"),
      serial: count,
      atMs: count,
      sole: fc.boolean(),
      mapped: fc.boolean(),
      waiting: fc.boolean(),
      locks: fc.array(fc.record({ flock: fc.boolean(), exclusive: fc.boolean(), first: count, last: count }), { maxLength: 2 }),
      movedTo: fc.constantFrom("", "/b"),
    }),
    { maxLength: 2 },
  ),
});

export const headBytes: fc.Arbitrary<Uint8Array> = head.map((value) => headCodec.encode(value));

export const clusterMap: fc.Arbitrary<ClusterMap> = fc
  .record({
    n: fc.integer({ min: 1, max: 5 }),
    generation: fc.nat(9),
    version: count,
    assigned: fc.boolean(),
    zone: fc.constantFrom("", "a", "b"),
    hostId: fc.constantFrom("", "h"),
    waitingFor: fc.string(),
  })
  .map(({ n, generation, version: number, assigned, zone, hostId, waitingFor }) => {
    const nodes = Array.from({ length: n }, (_, index) => index + 1);
    const w = Math.floor(n / 2) + 1;
    const sets = [{ nodes, w, r: w, since: [] }];
    return {
      clusterId: "0123456789abcdef",
      generation,
      version: number,
      policy: {
        n,
        w,
        r: w,
        name: "majority",
        chunkSizeBytes: 4096,
        inlineLimitBytes: 1024,
        keepVersions: 3,
        sinceMs: 0,
        tombstoneGraceMs: 0,
        orphanAgeMs: 0,
        keepForMs: 0,
        autoPurge: false,
        keepFreePercent: 0,
        compress: false,
        source: 0,
        supernodes: 0,
      },
      nodes: nodes.map((node) => ({
        number: node,
        grpc: `127.0.0.1:${7100 + node}`,
        http: `127.0.0.1:${7200 + node}`,
        zone,
        hostId,
        weight: 1,
        state: 0,
        diskId: `disk${node}`,
        standing: 0 as const,
        held: false,
        full: false,
        refused: false,
        run: null,
        entering: 0,
        encrypted: false,
        vacated: "",
      })),
      partitions: assigned ? Array.from({ length: PARTITIONS }, () => ({ number: 1, sets, recovered: false })) : [],
      supernodes: ["127.0.0.1:7000"],
      waitingFor,
      nextNode: n + 1,
      gone: [],
      restored: 0,
      restoredBy: "",
      members: [],
      leader: null,
      voters: [],
      nextMember: 0,
      storage: null,
      security: null,
      signature: null,
      accounts: [],
      storeLevel: 0,
      encrypted: false,
      lives: [],
      weightsBySize: false,
      directories: nodes.map((node) => ({ node, path: `/disk${node}` })),
    };
  });

/** Field values that are likely to mean something to a cluster of three nodes with the files /f0 … /f3. */
export const SENSIBLE: Hints = {
  fields: {
    path: fc.oneof(
      { weight: 5, arbitrary: fc.nat(3).map((number) => `/f${number}`) },
      { weight: 1, arbitrary: fc.oneof(anyText, filePath) },
    ),
    configuration: fc.oneof({ weight: 6, arbitrary: fc.constant(1) }, { weight: 1, arbitrary: uint32 }),
    counter: fc.oneof({ weight: 4, arbitrary: fc.nat(3_000_000) }, { weight: 1, arbitrary: fc.maxSafeNat() }),
    head: fc.oneof(headBytes, changedBytes(headBytes), fc.uint8Array({ maxLength: 20 })),
    random: fc.oneof(hex16, anyText),
    stamp: fc.oneof({ weight: 4, arbitrary: fc.nat(3_000_000) }, { weight: 1, arbitrary: fc.maxSafeNat() }),
    budgetMs: fc.nat(2_000),
    waitMs: fc.nat(2_000),
    checksum: fc.oneof(fc.constant(checksumOf(new Uint8Array(0))), anyText),
    sizeBytes: fc.oneof(fc.constant(0), fc.nat(9), fc.maxSafeNat()),
  },
};
