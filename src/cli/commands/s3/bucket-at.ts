import { Command, Option } from "clipanion";
import { sleep } from "../../../core/base/concurrency/sleep.ts";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { shellCommand } from "../../../core/base/shell.ts";
import { formatTime, isoTime } from "../../../core/base/units.ts";
import { asQdfsError } from "../../../core/bucket-settings/bucket-error.ts";
import { exactnessAt, type WindowFacts } from "../../../core/cluster/retention/window.ts";
import { Buckets } from "../../../frontends/buckets/buckets.ts";
import { type View, viewName } from "../../../frontends/buckets/view-name.ts";
import { Windows } from "../../../frontends/buckets/windows.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { checkMoment, parseMoment } from "../../flags/at-flag.ts";
import { parseBucketName } from "../../flags/bucket-flag.ts";
import type { Output } from "../../output/output.ts";

const SECOND_MS = 1_000;
/** How long, and in which steps, the command waits for the slowest clock to reach a time that has only just come. */
const WAIT = { steps: 20, stepMs: 250 };
/** Some clients, such as mc and restic, refuse longer bucket names. */
const PORTABLE_NAME_LENGTH = 63;

export class BucketAtCommand extends ClientCommand {
  static override paths = [["bucket", "at"]];
  static override usage = Command.Usage({
    details: `
      Prints the name of a view: a read-only bucket in which any S3 client finds this bucket as it was at TIME. Nothing is
      created or copied. TIME is an age such as 2h, a local time such as 2026-12-01T09:00, or now. The view's name contains the
      time in UTC, in whole seconds.

      The bucket must keep its history (\`qdfs bucket set --keep\`). With --keep 30d, TIME must be within the last 30 days, and
      the view stops working when TIME is more than 30 days ago. Reading a view needs the rights to read versions and to delete
      objects in the bucket.
    `,
    examples: [["Get a view of the bucket as it was two hours ago", "$0 bucket at photos 2h"]],
  });

  readonly bucket = Option.String({ name: "NAME" });
  readonly time = Option.String({ name: "TIME" });

  override async run(output: Output): Promise<Exit> {
    const bucket = parseBucketName(this.bucket);
    checkMoment(this.time, "bucket at");
    const runtime = (await import("../../../adapters/runtime/runtime.ts")).realRuntime("quiet");
    return await this.withClient(async (client) => {
      const buckets = new Buckets(client, runtime);
      await buckets.require(bucket).catch((error: unknown) => Promise.reject(asQdfsError(error, bucket)));
      const windows = new Windows(client, runtime, buckets);
      let facts = await windows.facts(bucket);
      const { fastestMs } = facts.clocks;
      const askedMs = parseMoment(this.time, "bucket at", fastestMs);
      // "now" is rounded up, so that the view has every write that has been acknowledged.
      const atMs = (askedMs === fastestMs ? Math.ceil : Math.floor)(askedMs / SECOND_MS) * SECOND_MS;
      for (let step = 0; step < WAIT.steps && facts.clocks.slowestMs <= atMs; step += 1) {
        await sleep(runtime.timers, WAIT.stepMs);
        facts = await windows.facts(bucket);
      }
      printView(output, { bucket, atMs }, facts);
      return Exit.DONE;
    });
  }
}

/** @throws QdfsError WRONG_STATE: the time is outside the window */
function printView(output: Output, view: View, facts: WindowFacts): void {
  const { bucket, atMs } = view;
  const at = new Date(atMs).toISOString();
  const exactness = exactnessAt(facts, atMs);
  if (!exactness.isExact) {
    const advice = facts.keep?.forMs ? "" : `. To keep it from now on: ${shellCommand`qdfs bucket set ${bucket} --keep 30d`}`;
    throw new QdfsError("WRONG_STATE", `${bucket} has no view at ${at}: ${exactness.why}${advice}`);
  }
  const { fromMs, toMs } = exactness.window;
  const name = viewName(view);
  output.notice(`the past of ${bucket} is exact from ${formatTime(fromMs)} to ${formatTime(toMs)}`);
  output.row({ name, bucket, at, windowFrom: isoTime(fromMs), windowTo: isoTime(toMs) }, name);
  if (name.length <= PORTABLE_NAME_LENGTH) return;
  const copy = shellCommand`qdfs cp -r --at ${at} ${`/${bucket}`} /NAME`;
  output.notice(`some clients refuse names above ${PORTABLE_NAME_LENGTH} characters. For them, make a copy: ${copy}`);
}
