/** Connects `qdfs mirror` and `qdfs server --mirror` to their source. */
import { QdfsError } from "../../core/base/errors.ts";
import { parseCount, parseDuration, parseSeconds } from "../../core/base/units.ts";
import type { Runtime } from "../../core/ports.ts";
import type { RunOptions, SourceService } from "../../frontends/s3/mirror/run.ts";
import { listBuckets, RemoteSource } from "../../frontends/s3/mirror/source.ts";
import { serviceAddress } from "../../frontends/s3-client/bucket-url.ts";
import { type BucketFlags, locateBucket } from "../../frontends/s3-client/locate-bucket.ts";
import { locateOptions } from "../locations/locate-options.ts";
import type { Output } from "../output/output.ts";

export const EVERY_DEFAULT = "5m";
const EVERY_MS_MIN = 1_000;
export const MAX_DELETE_DEFAULT = "10";

export interface MirroredService extends SourceService {
  /** The bucket that the URL names. Undefined: it names the whole service. */
  readonly bucket: string | undefined;
}

/** Sends no request yet. @throws QdfsError BAD_USAGE, LOCAL_FILE */
export async function openService(url: string, flags: BucketFlags, runtime: Runtime, output: Output): Promise<MirroredService> {
  const located = await locateBucket(url, flags, locateOptions(output, true));
  const { endpoint, bucket, prefix } = located;
  if (prefix !== "")
    throw new QdfsError("BAD_USAGE", "a mirror copies whole buckets", { hint: "`qdfs import` copies a part of one" });
  const options = { ...located, runtime };
  return {
    address: serviceAddress(endpoint),
    bucket: bucket || undefined,
    buckets: async () => (bucket === "" ? await listBuckets(options) : [bucket]),
    open: (name) => new RemoteSource({ ...options, bucket: name }),
  };
}

/** `prefix` begins the names of the flags, as in `--mirror-`. @throws QdfsError BAD_USAGE */
export function parseFollowFlags(
  every = EVERY_DEFAULT,
  maxDelete = MAX_DELETE_DEFAULT,
  keep?: string,
  prefix = "--",
): Pick<RunOptions, "everyMs" | "lossMax" | "keepMs"> {
  const everyMs = parseSeconds(every);
  if (everyMs < EVERY_MS_MIN) throw new QdfsError("BAD_USAGE", `${prefix}every must be at least 1s`);
  const keepMs = keep === undefined ? undefined : parseDuration(keep === "off" ? "0" : keep);
  return { everyMs, keepMs, lossMax: parseCount(maxDelete.replace(/%$/, ""), `${prefix}max-delete`, 0, 100) / 100 };
}
