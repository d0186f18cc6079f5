/** `qdfs bench --s3 --check`: runs the consistency check, and prints its result. */
import { Exit } from "../../../core/base/errors.ts";
import type { Reporter } from "../../../core/base/reporter.ts";
import { fitProse } from "../../../core/base/terminal.ts";
import { LineFile } from "../../../host/local/line-file.ts";
import { runS3Check } from "../../s3/check.ts";
import { failureOfS3Check, s3CheckLines } from "../../s3/check-report.ts";
import type { S3Service } from "../../s3/service.ts";
import type { BenchPlan } from "../plan.ts";
import { sizeAt } from "../sizes.ts";
import { benchRuntime, originOf } from "./measure.ts";

interface CheckOptions {
  /** The file for the history, if one is wanted. */
  readonly history: string | undefined;
  readonly stopped: () => boolean;
}

/** @throws QdfsError LOCAL_FILE, why plain requests fail, or after the result VIOLATION or UNDECIDED */
export async function checkS3(service: S3Service, plan: BenchPlan, output: Reporter, options: CheckOptions): Promise<Exit> {
  const { clients, files, sizes, durationMs } = plan;
  const runtime = benchRuntime();
  const history = options.history === undefined ? undefined : new LineFile(options.history);
  try {
    const check = await runS3Check(service, {
      clients,
      keys: files,
      durationMs,
      runtime,
      stopped: options.stopped,
      sizeBytes: () => sizeAt(sizes, runtime.random.unit()),
      progress: (text) => output.notice(text),
      record: (operation) => history?.write(JSON.stringify(operation)),
    });
    const s3 = { endpoints: service.endpoints, bucket: service.bucket };
    output.row(
      { ...originOf(process.argv.slice(2)), s3, clients, files, sizes, check },
      fitProse(["", ...s3CheckLines(check)].join("\n")),
    );
    if (options.stopped() && check.verdict !== "violated") return Exit.INTERRUPTED;
    const failure = failureOfS3Check(check);
    if (failure !== undefined) throw failure;
    return Exit.DONE;
  } finally {
    history?.close();
  }
}
