/** How long a bucket keeps its exact past. Only operators see this. */
import { formatExactDuration, parseDuration } from "../../../../core/base/units.ts";
import { KEEP_MS_MAX } from "../../../../core/limits.ts";
import type { KeptPast } from "../../models/past-model.ts";
import { type Fields, Input, ifValid, type Question } from "../common/form.tsx";
import { pastRoute } from "../common/routes.ts";
import { ask, post, useAnswer } from "../common/server.ts";
import { FormSetting } from "../common/summary.tsx";
import { when } from "../common/times.ts";

export function PastSetting({ name, onChange }: { readonly name: string; readonly onChange: () => void }) {
  const { answer: current, stale, failure, again } = useAnswer(name, () => ask<KeptPast>("bucket-keep", { name }));
  const answer = current ?? stale;
  const period = answer?.keepMs ? formatExactDuration(answer.keepMs) : "off";
  const save = async (fields: Fields): Promise<string> => {
    if (fields.keep === period) return "Nothing was changed.";
    await post("bucket-keep", { name }, fields).finally(again);
    onChange();
    return "The period is saved.";
  };
  const question = ({ keep = "" }: Fields): Question | undefined => {
    const keepMs = ifValid(() => parseDuration(keep));
    if (keepMs === undefined || answer === undefined || keepMs <= answer.keepMs || keepMs > KEEP_MS_MAX) return undefined;
    return {
      title: `Keep the past of ${name} for ${keep.trim()}?`,
      action: "Keep the past",
      isDestructive: true,
      children: (
        <p>
          A file that is deleted or overwritten now stays until {when(Date.now() + keepMs)}. It takes space until then, even if
          the disks are full, and the bucket cannot be deleted.
        </p>
      ),
      undo: "This cannot be undone in the web console. Only the command qdfs bucket set can shorten the period.",
    };
  };
  const value = answer && (
    <>
      {period === "off" ? "Off" : `Kept for ${period}`}
      <small>
        {answer.exactFromMs === null ? "The past may have gaps." : `The past is exact since ${when(answer.exactFromMs)}.`}{" "}
        <a href={pastRoute(`/${name}`)}>Browse the past</a>
      </small>
    </>
  );
  return (
    <FormSetting
      label="History"
      value={value}
      failure={failure}
      about="The bucket can keep everything that is deleted or overwritten. No S3 request can remove it."
      mayChange
      onSave={save}
      question={question}
    >
      <Input
        key={period}
        label="Keep the past for"
        name="keep"
        first={period}
        hint="A period such as 30d. What is kept counts toward the quota. Only the command line can shorten or end it."
        isRequired
      />
    </FormSetting>
  );
}
