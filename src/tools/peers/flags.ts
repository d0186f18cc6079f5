/** The flags of `npm run bench:peers -- FLAGS`. */
import { parseArgs } from "node:util";
import { QdfsError } from "../../base/errors.ts";
import { parseCount, parseDuration, parseSize } from "../../base/units.ts";

const ROUNDS_MAX = 100;
/** Up to 256 of them are in memory at a time. */
const SIZE_BYTES_MAX = 8 * 2 ** 20;
export const SIZE_BYTES_USUAL = 4096;

export interface Flags {
  /** Systems whose names contain one of these, in lower case. Empty for all. */
  readonly only: readonly string[];
  /** Rounds that count. */
  readonly rounds: number;
  /** The size of each object. */
  readonly sizeBytes: number;
  /** How long each load of a round takes. */
  readonly durationMs: number;
  /** How long a storage node is killed or frozen. */
  readonly awayMs: number;
  /** Where to write the figures. */
  readonly json: string | undefined;
  /** Take the figures from this file and measure nothing. */
  readonly from: string | undefined;
  /** Write the tables and plots into the documents. */
  readonly document: boolean;
}

export const USAGE = `npm run bench:peers -- [--only NAME,…] [--rounds K] [--json FILE] [--document]
  --only NAME,…        systems whose name contains one of these: qdfs, etcd, SeaweedFS, MinIO
  --rounds K           rounds that count, after one to warm up (default: 3)
  --size SIZE          size of each object (default: 4KiB)
  --duration DURATION  length of each load in a round (default: 1.5s)
  --away DURATION      how long a storage node is killed or frozen (default: 10s)
  --json FILE          write the figures to this file, too
  --from FILE          take the figures from such a file, and measure nothing
  --document           write the tables into docs/performance.md, and the plots into docs/pictures`;

/** @throws QdfsError BAD_USAGE; TypeError for an unknown flag */
export function parseFlags(args: readonly string[]): Flags {
  const { values } = parseArgs({
    args: [...args],
    options: {
      only: { type: "string", default: "" },
      rounds: { type: "string", default: "3" },
      size: { type: "string", default: "4KiB" },
      duration: { type: "string", default: "1.5s" },
      away: { type: "string", default: "10s" },
      json: { type: "string" },
      from: { type: "string" },
      document: { type: "boolean", default: false },
    },
  });
  const sizeBytes = parseSize(values.size);
  if (sizeBytes === 0 || sizeBytes > SIZE_BYTES_MAX) throw new QdfsError("BAD_USAGE", "--size must be between 1 byte and 8 MiB");
  if (sizeBytes !== SIZE_BYTES_USUAL && values.document)
    throw new QdfsError("BAD_USAGE", "--document needs the default --size, which the documents describe");
  const only = values.only.split(",").map((name) => name.trim().toLowerCase());
  return {
    only: only.filter((name) => name !== ""),
    rounds: parseCount(values.rounds, "--rounds", 1, ROUNDS_MAX),
    sizeBytes,
    durationMs: parseDuration(values.duration),
    awayMs: parseDuration(values.away),
    json: values.json,
    from: values.from,
    document: values.document,
  };
}
