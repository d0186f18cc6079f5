/**
 * Translates a version that MinIO wrote before June 2020 into the fields of today's `V2Obj`. Such a version is the JSON of
 * `xl.json`, which MinIO may have renamed to `xl.meta`. Once the object gets a second version, it becomes a `V1Obj` there. Pure.
 */
import { ExtData } from "@msgpack/msgpack";
import * as v from "valibot";
import { parseJson } from "../../core/base/json.ts";
import { Bytes, requireShape } from "./message-pack.ts";
import { damaged, unsupported } from "./unreadable.ts";

const NS_PER_SECOND = 1_000_000_000n;
/** The name and the number of the only algorithm that hashes each block. The earlier ones hash whole files. */
const BLOCK_HASH: readonly unknown[] = ["highwayhash256S", 3];
const Release = v.picklist(["1.0.0", "1.0.1"]);
const Code = v.picklist(["klauspost/reedsolomon/vandermonde", "rs-vandermonde"]);
const Meta = v.nullish(v.record(v.string(), v.string()), {});
const List = v.nullish(v.array(v.record(v.string(), v.unknown())), []);

const Json = v.object({
  version: Release,
  format: v.literal("xl"),
  stat: v.looseObject({ modTime: v.string() }),
  erasure: v.looseObject({ algorithm: Code, checksum: List }),
  meta: Meta,
  parts: List,
});
export const V1Obj = v.object({
  Version: Release,
  Stat: v.looseObject({ ModTime: v.instance(ExtData) }),
  Erasure: v.looseObject({ Algorithm: Code, Checksums: List }),
  Meta,
  Parts: List,
});

/** The caller checks the fields of the result. @throws QdfsError CORRUPT, WRONG_STATE */
export function translateXlJson(text: string): unknown {
  const json = parseJson(text);
  if (json === undefined) throw damaged("its metadata is not JSON");
  const { stat, erasure, meta, parts } = requireShape(Json, json);
  for (const { algorithm } of erasure.checksum) requireBlockHash(algorithm);
  return {
    ...commonFields(meta),
    MTime: parseTimeNs(stat.modTime),
    Size: stat.size,
    EcM: erasure.data,
    EcN: erasure.parity,
    EcBSize: erasure.blockSize,
    EcIndex: erasure.index,
    EcDist: erasure.distribution,
    PartNums: parts.map((part) => part.number),
    PartSizes: parts.map((part) => part.size),
    PartASizes: parts.map((part) => part.actualSize),
  };
}

/** As `translateXlJson`. Later releases abbreviate the fields of the parts. */
export function translateV1Obj({ Stat, Erasure, Meta: meta, Parts }: v.InferOutput<typeof V1Obj>): unknown {
  for (const { Algorithm } of Erasure.Checksums) requireBlockHash(Algorithm);
  const time = Buffer.from(requireShape(Bytes, Stat.ModTime.data));
  if (time.length !== 12) throw damaged("its time has a wrong size");
  return {
    ...commonFields(meta),
    MTime: time.readBigInt64BE(0) * NS_PER_SECOND + BigInt(time.readUInt32BE(8)),
    Size: Stat.Size,
    EcM: Erasure.DataBlocks,
    EcN: Erasure.ParityBlocks,
    EcBSize: Erasure.BlockSize,
    EcIndex: Erasure.Index,
    EcDist: Erasure.Distribution,
    PartNums: Parts.map((part) => part.Number ?? part.n),
    PartSizes: Parts.map((part) => part.Size ?? part.s),
    PartASizes: Parts.map((part) => part.ActualSize ?? part.as),
  };
}

/** It is always the null version, and has MinIO's internal fields among its headers. */
function commonFields(meta: Readonly<Record<string, string>>): object {
  const { internal = [], headers = [] } = Object.groupBy(Object.entries(meta), ([name]) =>
    /^x-minio-internal-/i.test(name) ? "internal" : "headers",
  );
  const MetaSys = Object.fromEntries(internal.map(([name, value]) => [name, Buffer.from(value)]));
  return { ID: new Uint8Array(16), DDir: new Uint8Array(16), CSumAlgo: 1, MetaSys, MetaUsr: Object.fromEntries(headers) };
}

function requireBlockHash(algorithm: unknown): void {
  if (!BLOCK_HASH.includes(algorithm)) throw unsupported("it has the format of MinIO before 2019, which qdfs cannot read");
}

function parseTimeNs(text: string): bigint {
  const [, seconds = "", fraction = "", zone = ""] = /^([\d-]{10}T[\d:]{8})(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d)$/.exec(text) ?? [];
  const ms = Date.parse(seconds + zone);
  if (Number.isNaN(ms)) throw damaged("its time is malformed");
  return BigInt(ms / 1_000) * NS_PER_SECOND + BigInt(fraction.padEnd(9, "0"));
}
