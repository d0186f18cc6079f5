/** Rewrites an object in one of MinIO's earlier formats. served-objects.test.ts checks that a real MinIO serves the result. */
import { readFileSync, renameSync, rmdirSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { decodeMulti, encode } from "@msgpack/msgpack";
import { parseXlMeta } from "../../../src/host/minio/xl-meta.ts";

export const OLD_FORMATS = ["xl.json", "renamed", "1.0", "1.1", "1.2"] as const;

/** The first two formats need a single version, and the first three need content that is not inline. */
export function rewriteAs(format: (typeof OLD_FORMATS)[number], directory: string): void {
  const file = readFileSync(join(directory, "xl.meta"));
  rmSync(join(directory, "xl.meta"));
  const bytes = format === "xl.json" || format === "renamed" ? asJson(file, directory) : asEarlyXlMeta(file, format);
  writeFileSync(join(directory, format === "xl.json" ? format : "xl.meta"), bytes);
}

function asEarlyXlMeta(file: Buffer, format: string): Buffer {
  const [indexed, , ...inline] = decodeMulti(file.subarray(8));
  const entries = [...decodeMulti(indexed as Uint8Array)].slice(3).filter((_, index) => index % 2 === 1) as Uint8Array[];
  // This is a map with one field, whose value is a short array.
  const list = Buffer.concat([Uint8Array.of(0x81), encode("Versions"), Uint8Array.of(0x90 + entries.length), ...entries]);
  if (format === "1.0") return Buffer.concat([Buffer.from("XL2 1   "), list]);
  const hash = format === "1.2" ? [Number(BigInt.asUintN(32, Bun.hash.xxHash64(list)))] : [];
  const values = [list, ...hash, ...inline].map((value) => encode(value));
  return Buffer.concat([Buffer.from("XL2 "), Uint8Array.of(1, 0, Number(format.at(-1)), 0), ...values]);
}

function asJson(file: Buffer, directory: string): string {
  const [{ modifiedAtMs, modifiedAtNs, content }] = parseXlMeta(file);
  const { code, parts, recordedIndex = -1 } = content;
  for (const part of parts) renameSync(join(directory, part.file), join(directory, basename(part.file)));
  rmdirSync(join(directory, dirname(parts[0].file)));
  return JSON.stringify({
    version: "1.0.1",
    format: "xl",
    stat: {
      size: content.sizeBytes,
      modTime: new Date(modifiedAtMs).toISOString().replace("Z", `${String(modifiedAtNs).slice(-6)}Z`),
    },
    erasure: {
      algorithm: "klauspost/reedsolomon/vandermonde",
      data: code.k,
      parity: code.m,
      blockSize: content.blockBytes,
      index: recordedIndex + 1,
      distribution: code.indexes.map((index) => index + 1),
      checksum: parts.map((part) => ({ name: basename(part.file), algorithm: "highwayhash256S" })),
    },
    meta: Object.fromEntries(content.headers),
    parts: parts.map(({ sizeBytes }, index) => ({ number: index + 1, size: sizeBytes, actualSize: sizeBytes })),
  });
}
