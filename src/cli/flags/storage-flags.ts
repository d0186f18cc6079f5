/** An erasure code as people type it, and the flags that go with it. */

import { Option } from "clipanion";
import { QdfsError } from "../../core/base/errors.ts";
import { parseDuration } from "../../core/base/units.ts";
import type { Code } from "../../core/cluster/capacity/storage.ts";
import { DROP_COPIES_AFTER_MS } from "../../core/cluster/capacity/storage.ts";
import { validateStorage } from "../../core/cluster/capacity/storage-plan.ts";
import type { SetStorageRequest } from "../../core/wire/generated/messages.ts";
import { typedDuration } from "./typed-values.ts";

export const storageOptions = {
  dropCopiesAfter: () =>
    Option.String("--drop-copies-after", {
      description: `AGE keep copies this long after erasure coding, even on a full disk; a shorter time makes disk snapshots less safe; auto is ${typedDuration(DROP_COPIES_AFTER_MS)}, or until a disk runs low (default: unchanged, initially auto)`,
    }),
  directShards: () =>
    Option.Boolean("--direct-shards", {
      description:
        "clients write shards instead of copies, which is faster; --no-direct-shards turns this off (default: on with a new code, otherwise unchanged)",
    }),
  acceptRisk: () =>
    Option.Boolean("--accept-risk", false, {
      description: "accept an erasure code that tolerates fewer disk failures than copies do, or fewer than its parity shards",
    }),
};

export interface StorageFlags {
  readonly dropCopiesAfter: string | undefined;
  readonly directShards?: boolean | undefined;
  readonly acceptRisk: boolean;
}

const COPIES = /^(copies|copy|replicas|replicated|replication|none|off)$/;
/** 4+2, ec 4+2, rs-4-2, k=4,m=2 */
const CODES = [
  /^(?:(?:ec|rs)[ :-]?)?(\d{1,3}) ?\+ ?(\d{1,3})$/,
  /^(?:ec|rs)[-_](\d{1,3})[-_](\d{1,3})$/,
  /^k=(\d{1,3})[, ] ?m=(\d{1,3})$/,
];
const EXAMPLES = "4+2 (four data shards and two of parity), 2+2, 2+1 or copies";

/** Parses an erasure code. The result 0+0 stands for plain replication. @throws QdfsError BAD_USAGE */
export function parseCode(text: string): Code {
  const plain = text.trim().toLowerCase().replace(/\s+/g, " ");
  if (COPIES.test(plain)) return { k: 0, m: 0 };
  const [, k, m] = CODES.map((form) => form.exec(plain)).find(Boolean) ?? [];
  if (k !== undefined && Number(k) + Number(m) > 0) return { k: Number(k), m: Number(m) };
  // Refuse MinIO's `EC:2` form: it derives the data shards from the number of disks, which can change in qdfs.
  const parity = /^ec ?: ?([1-4])$/.exec(plain)?.[1];
  const why =
    parity === undefined
      ? `is not a code; write ${EXAMPLES}`
      : `names only the parity shards. Name the data shards, too: 2+${parity} needs ${2 + Number(parity)} disks, and 4+${parity} needs ${4 + Number(parity)}`;
  throw new QdfsError("BAD_USAGE", `${JSON.stringify(text.slice(0, 40))} ${why}`);
}

/** @throws QdfsError BAD_USAGE */
export function storageOf(code: string, { dropCopiesAfter, directShards, acceptRisk }: StorageFlags): SetStorageRequest {
  const request = {
    ...parseCode(code),
    acceptRisk,
    ...(dropCopiesAfter === "auto"
      ? { automaticDropTime: true }
      : dropCopiesAfter !== undefined && { dropCopiesAfterMs: parseDuration(dropCopiesAfter) }),
    ...(directShards !== undefined && { directShards }),
  };
  validateStorage(request, "BAD_USAGE");
  return request;
}

/** `--storage` of commands that start their own cluster, with this many DataNodes. @throws QdfsError BAD_USAGE */
export function storageFor(
  flags: StorageFlags & { readonly storage: string | undefined },
  nodes: number,
): SetStorageRequest | undefined {
  if (flags.storage === undefined) {
    if (flags.directShards !== undefined)
      throw new QdfsError("BAD_USAGE", "--direct-shards and --no-direct-shards need --storage, as in --storage 4+2");
    if (flags.dropCopiesAfter === undefined && !flags.acceptRisk) return undefined;
    throw new QdfsError("BAD_USAGE", "--drop-copies-after and --accept-risk need --storage, as in --storage 4+2");
  }
  const request = storageOf(flags.storage, flags);
  const { k, m } = request;
  if (k + m > nodes)
    throw new QdfsError("BAD_USAGE", `--storage ${k}+${m} needs ${k + m} DataNodes, one for each shard, but --nodes is ${nodes}`);
  return request;
}
