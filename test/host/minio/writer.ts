/** Writes directories in MinIO's format, for tests that run without MinIO. reader.test.ts checks the format on real files. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ExtData, encode } from "@msgpack/msgpack";
import { interpolateShards } from "../../../src/core/erasure/reed-solomon.ts";
import { highwayHash } from "../../../src/host/minio/highway-hash.ts";

export const TIME_MS = Date.parse("2024-03-01T12:00:00.123Z");
const INLINE_BYTES_MAX = 128 * 1024;

export interface Version {
  /** A UUID. The default is the null version. */
  id?: string;
  atMs?: number;
  /** Undefined makes a delete marker. Several parts make a multipart upload. */
  body?: string | Uint8Array | Uint8Array[];
  headers?: Record<string, string>;
  internal?: Record<string, string>;
  blockBytes?: number;
  /** Replaces fields of the entry. */
  fields?: Record<string, unknown>;
}

export const uuid = (number: number) => `00000000-0000-4000-8000-${String(number).padStart(12, "0")}`;
const bytesOfId = (id: string | undefined) => (id ? Buffer.from(id.replaceAll("-", ""), "hex") : Buffer.alloc(16));
const pack = (...values: unknown[]) => Buffer.concat(values.map((value) => encode(value, { useBigInt64: true })));

/** The erasure code, and the index of one drive's shard. */
export interface Code {
  k: number;
  m: number;
  index: number;
}
const SINGLE: Code = { k: 1, m: 0, index: 0 };

function shardOf(block: Uint8Array, { k, index }: Code): Uint8Array {
  if (k === 1) return block;
  const shard = Buffer.alloc(Math.ceil(block.length / k));
  const padded = Buffer.concat([block], k * shard.length);
  const known = Array.from({ length: k }, (_, at) => padded.subarray(at * shard.length, (at + 1) * shard.length));
  interpolateShards(new Map(known.entries()), new Map([[index, shard]]));
  return shard;
}

function inBlocks(content: Uint8Array, blockBytes: number, code: Code): Buffer {
  const pieces = [];
  for (let at = 0; at < content.length; at += blockBytes) {
    const block = shardOf(content.subarray(at, at + blockBytes), code);
    pieces.push(highwayHash(block), block);
  }
  return Buffer.concat(pieces);
}

/** An `xl.meta` around this list of versions, with a valid hash. */
export function sealed(list: Uint8Array, inline: Record<string, Uint8Array> = {}): Buffer {
  const hash = Number(BigInt.asUintN(32, Bun.hash.xxHash64(list)));
  const rest = Object.keys(inline).length > 0 ? pack(list, hash, 1, inline) : pack(list, hash);
  return Buffer.concat([Buffer.from("XL2 \x01\x00\x03\x00", "latin1"), rest]);
}

/** The files of an object by their relative names, and the pieces of its `xl.meta`. `versions` are oldest first. */
export function encodeObject(versions: Version[], formats = [3, 3], code = SINGLE) {
  const files = new Map<string, Buffer>();
  const inline = {};
  const entries = [];
  for (const [
    index,
    { id, atMs = TIME_MS + index, body, headers, internal, blockBytes = 1 << 20, fields },
  ] of versions.entries()) {
    const MetaSys = Object.fromEntries(Object.entries(internal ?? {}).map(([name, value]) => [name, Buffer.from(value)]));
    const common = { ID: bytesOfId(id), MTime: BigInt(atMs) * 1_000_000n + 456n, MetaSys };
    if (body === undefined) {
      entries.unshift(Buffer.alloc(0), pack({ Type: 2, DelObj: { ...common, ...fields } }));
      continue;
    }
    const parts = Array.isArray(body) ? body : [Buffer.from(body)];
    const PartSizes = parts.map(({ length }) => length);
    const Size = PartSizes.reduce((sum, size) => sum + size, 0);
    const directory = uuid(1_000 + index);
    if (Array.isArray(body) || Size > INLINE_BYTES_MAX)
      for (const [at, part] of parts.entries()) files.set(`${directory}/part.${at + 1}`, inBlocks(part, blockBytes, code));
    else {
      inline[id ?? "null"] = inBlocks(parts[0], blockBytes, code);
      MetaSys["x-minio-internal-inline-data"] = Buffer.from("true");
    }
    const etag = Array.isArray(body) ? `${"a".repeat(32)}-${parts.length}` : Bun.MD5.hash(parts[0], "hex");
    const layout = {
      DDir: bytesOfId(directory),
      EcM: code.k,
      EcN: code.m,
      EcDist: Array.from({ length: code.k + code.m }, (_, at) => at + 1),
      EcBSize: blockBytes,
      CSumAlgo: 1,
    };
    const content = { PartNums: parts.map((_, at) => at + 1), PartSizes, Size, MetaUsr: { etag, ...headers } };
    entries.unshift(Buffer.alloc(0), pack({ Type: 1, V2Obj: { ...common, ...layout, ...content, ...fields } }));
  }
  const list = pack(...formats, versions.length, ...entries);
  return { list, inline, files: files.set("xl.meta", sealed(list, inline)) };
}

export function bucketRecord(settings: Record<string, string>): Buffer {
  const time = Buffer.alloc(12);
  time.writeBigInt64BE(BigInt(Math.floor(TIME_MS / 1_000)));
  const texts = Object.fromEntries(Object.entries(settings).map(([name, text]) => [name, Buffer.from(text)]));
  return Buffer.concat([Buffer.from([1, 0, 1, 0]), pack({ Created: new ExtData(5, time), LockEnabled: false, ...texts })]);
}

export const VERSIONED = { VersioningConfigXML: "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>" };

export function policyOf(...statements: object[]) {
  return { Version: "2012-10-17", Statement: statements };
}

export function statement(Effect: string, action: string, resource: string, more = {}) {
  return { Effect, Action: [`s3:${action}`], Resource: [`arn:aws:s3:::${resource}`], ...more };
}

export class MinioWriter {
  readonly root: string;
  code = SINGLE;

  constructor(root: string, format = "xl-single") {
    this.root = root;
    mkdirSync(join(root, ".minio.sys/tmp"), { recursive: true });
    writeFileSync(join(root, ".minio.sys/format.json"), JSON.stringify({ version: "1", format }));
  }

  object(path: string, ...versions: Version[]): void {
    const directory = join(this.root, path.replace(/\/$/, "__XLDIR__"));
    for (const [name, bytes] of encodeObject(versions, undefined, this.code).files) {
      mkdirSync(join(directory, name, ".."), { recursive: true });
      writeFileSync(join(directory, name), bytes);
    }
  }

  bucket(name: string, settings: Record<string, string> = {}): void {
    mkdirSync(join(this.root, name), { recursive: true });
    this.object(`.minio.sys/buckets/${name}/.metadata.bin`, { body: bucketRecord(settings) });
  }

  /** `path` is below .minio.sys/config. */
  record(path: string, json: unknown): void {
    this.object(`.minio.sys/config/${path}`, { body: JSON.stringify(json) });
  }

  /** Its secret is `NAME-secret`. */
  user(name: string, policy: string, status = "on"): void {
    this.record(`iam/users/${name}/identity.json`, { credentials: { accessKey: name, secretKey: `${name}-secret`, status } });
    this.record(`iam/policydb/users/${name}.json`, { policy });
  }

  policy(name: string, ...statements: object[]): void {
    this.record(`iam/policies/${name}/policy.json`, { Version: 1, Policy: policyOf(...statements) });
  }

  serviceAccount(accessKey: string, parentUser: string, policy?: object, more = {}, moreClaims = {}): void {
    const sessionPolicy = policy && Buffer.from(JSON.stringify(policy)).toString("base64");
    const claims = {
      parent: parentUser,
      "sa-policy": policy ? "embedded-policy" : "inherited-policy",
      sessionPolicy,
      ...moreClaims,
    };
    const sessionToken = `e30.${Buffer.from(JSON.stringify(claims)).toString("base64url")}.x`;
    const credentials = { accessKey, secretKey: `${accessKey}-secret`, sessionToken, status: "on", parentUser, ...more };
    this.record(`iam/service-accounts/${accessKey}/identity.json`, { credentials });
  }

  /** Inverts the last byte of a file. */
  damage(path: string): void {
    const bytes = readFileSync(join(this.root, path));
    bytes[bytes.length - 1] ^= 0xff;
    writeFileSync(join(this.root, path), bytes);
  }
}

/** The hash of each of MinIO's files, by its path. */
export function hashesIn(root: string): Record<string, string> {
  const files = [...new Bun.Glob("**").scanSync({ cwd: root, dot: true })].filter((file) => !file.startsWith(".qdfs"));
  return Object.fromEntries(files.sort().map((file) => [file, Bun.SHA256.hash(readFileSync(join(root, file)), "hex")]));
}
