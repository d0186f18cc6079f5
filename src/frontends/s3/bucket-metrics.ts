/** The usage and the quota of each bucket, under our names and MinIO's. Collecting them writes nothing, so disks stay idle. */
import type { Client } from "../../client/client.ts";
import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import { family, labelValue, metric, type Sample } from "../../core/base/metrics/exposition.ts";
import { asQdfsError } from "../../core/bucket-settings/bucket-error.ts";
import type { Runtime } from "../../core/ports.ts";
import { BackgroundRead } from "../buckets/background-read.ts";
import { countedBytes } from "../buckets/bucket-sizes.ts";
import { Buckets } from "../buckets/buckets.ts";
import { usageOf } from "../buckets/usage.ts";

const BUCKETS_MAX = 1_000;
const BUCKETS_AT_ONCE = 16;
/** How long the counts are cached, how long a scrape waits for new ones, and how long they are served if there are none. */
const CACHED_MS = 30_000;
const WAIT_MS = 1_000;
const AGE_MS_MAX = 10 * 60_000;

const MINIO_NAMES = {
  v2: {
    usedBytes: "minio_bucket_usage_total_bytes",
    objects: "minio_bucket_usage_object_total",
    quotaBytes: "minio_bucket_quota_total_bytes",
  },
  v3: {
    usedBytes: "minio_cluster_usage_buckets_total_bytes",
    objects: "minio_cluster_usage_buckets_objects_count",
    quotaBytes: "minio_cluster_usage_buckets_quota_total_bytes",
  },
};

export type MinioVersion = keyof typeof MINIO_NAMES;

interface Figures {
  readonly usedBytes: number;
  readonly objects: number;
  readonly quotaBytes: number | undefined;
  readonly oldVersionBytes?: number;
  readonly trashBytes?: number;
}

interface Usage {
  readonly buckets: ReadonlyMap<string, Figures>;
  readonly omitted: number;
}

export class BucketMetrics {
  readonly #read: () => Promise<Usage | undefined>;
  readonly #usage: BackgroundRead<Usage>;

  constructor(client: Client, runtime: Runtime, bucketsMax: number = BUCKETS_MAX) {
    this.#read = () => readUsage(client, runtime, bucketsMax).catch((error: unknown) => ignoreFailure(asQdfsError(error)));
    this.#usage = new BackgroundRead(runtime);
  }

  /** With a version, the metrics have MinIO's names. The text is empty while the usage is unknown. */
  async text(version?: MinioVersion): Promise<string> {
    await this.#usage.refresh(this.#read, CACHED_MS, WAIT_MS);
    const usage = this.#usage.latest(AGE_MS_MAX)?.value;
    if (usage === undefined) return "";
    return version === undefined ? bucketMetrics(usage) : minioMetrics(usage, version);
  }
}

/** Buckets with a quota come first, because an alert depends on them. */
async function readUsage(client: Client, runtime: Runtime, bucketsMax: number): Promise<Usage> {
  const all = await new Buckets(client, runtime).list();
  const sorted = all.toSorted((a, b) => Number(a.quotaBytes === undefined) - Number(b.quotaBytes === undefined));
  const buckets = new Map<string, Figures>();
  // Only a leading SuperNode counts old data. Without one, the other figures must not wait for a timeout in each bucket.
  let countsOldData = true;
  await forEachConcurrently(sorted.slice(0, bucketsMax), BUCKETS_AT_ONCE, async (bucket) => {
    const { name, quotaBytes } = bucket;
    const [{ files, incomplete }, usedBytes] = await Promise.all([client.usage(`/${name}`), countedBytes(client, name, bucket)]);
    if (incomplete !== "") return;
    const split = countsOldData ? await usageOf(client, `/${name}`).catch(ignoreFailure) : undefined;
    countsOldData &&= split !== undefined;
    buckets.set(name, { usedBytes, objects: files, quotaBytes, ...(split?.reply.incomplete === "" && split.sizes) });
  });
  return { buckets, omitted: all.length - buckets.size };
}

export function bucketMetrics(usage: Usage): string {
  return [
    metric(
      "qdfs_bucket_used_bytes",
      "The size of a bucket as its quota counts it, which includes old versions if it has versioning or `--keep`.",
      samples(usage, "usedBytes"),
    ),
    metric("qdfs_bucket_objects", "The number of current objects in a bucket.", samples(usage, "objects")),
    metric("qdfs_bucket_quota_bytes", "The quota of a bucket, if it has one.", samples(usage, "quotaBytes")),
    metric("qdfs_bucket_old_version_bytes", "The size of the old versions in a bucket.", samples(usage, "oldVersionBytes")),
    metric(
      "qdfs_bucket_trash_bytes",
      "The size of a bucket's deleted files, with all their versions.",
      samples(usage, "trashBytes"),
    ),
    metric("qdfs_buckets_omitted", "The buckets without metrics: those beyond 1,000, and those that could not be counted.", [
      ["", usage.omitted],
    ]),
  ].join("");
}

function minioMetrics(usage: Usage, version: MinioVersion): string {
  const gauge = (figure: keyof typeof MINIO_NAMES.v2, help: string): string =>
    family(MINIO_NAMES[version][figure], help, "gauge", samples(usage, figure));
  return (
    gauge("usedBytes", "The size of a bucket as its quota counts it.") +
    gauge("objects", "The number of current objects in a bucket.") +
    gauge("quotaBytes", "The quota of a bucket, if it has one.")
  );
}

function samples({ buckets }: Usage, figure: keyof Figures): readonly Sample[] {
  return [...buckets].flatMap(([name, { [figure]: value }]): readonly Sample[] => {
    return value === undefined ? [] : [[`{bucket=${labelValue(name)}}`, value]];
  });
}
