/** Turns the TARGET of `qdfs backup` and `qdfs restore-backup` into a directory or a bucket. */
import { realRuntime } from "../../adapters/runtime/runtime.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { type BucketFlags, locateBucket } from "../../frontends/s3-client/locate-bucket.ts";
import { BucketTarget } from "../../host/backup/target/bucket-target.ts";
import { DirectoryTarget } from "../../host/backup/target/directory-target.ts";
import type { Target } from "../../host/backup/target/target.ts";
import { locateOptions } from "../locations/locate-options.ts";
import type { Output } from "../output/output.ts";
import { retryReporter } from "./import-bucket.ts";

/** Does not access the target yet. @throws QdfsError BAD_USAGE, LOCAL_FILE */
export async function locateTarget(typed: string, flags: BucketFlags, output: Output): Promise<Target> {
  if (typed.includes("://"))
    return new BucketTarget({
      ...(await locateBucket(typed, flags, locateOptions(output))),
      runtime: realRuntime("quiet"),
      onRetry: retryReporter(output),
    });
  if (typed === "") throw new QdfsError("BAD_USAGE", "the name of the backup's directory is empty");
  // Other programs name remote places like this. A local directory of that name would be lost with the machine.
  if (/^[^/]{2,}:/.test(typed))
    throw new QdfsError("BAD_USAGE", `${JSON.stringify(typed)} looks like a remote place, but is not the URL of a bucket`, {
      hint: "give s3://BUCKET, https://HOST/BUCKET or a mounted directory. For a local directory of this name, begin with ./",
    });
  if (flags.endpointUrl !== undefined || flags.profile !== undefined)
    throw new QdfsError("BAD_USAGE", "--endpoint-url and --profile apply only to a bucket, such as s3://BUCKET");
  return new DirectoryTarget(typed);
}
