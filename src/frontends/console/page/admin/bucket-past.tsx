/** How long a bucket keeps its exact past. Only operators see this. */
import { formatExactDuration } from "../../../../core/base/units.ts";
import type { KeptPast } from "../../models/past-model.ts";
import { type Fields, Input } from "../common/form.tsx";
import { pastRoute } from "../common/routes.ts";
import { ask, post, useAnswer } from "../common/server.ts";
import { FormSetting } from "../common/summary.tsx";
import { when } from "../common/times.ts";

export function PastSetting({ name, onChange }: { readonly name: string; readonly onChange: () => void }) {
  const { answer, failure, again } = useAnswer(name, () => ask<KeptPast>("bucket-keep", { name }));
  const period = answer?.keepMs ? formatExactDuration(answer.keepMs) : "off";
  const save = async (fields: Fields): Promise<string> => {
    if (fields.keep === period) return "Nothing was changed.";
    await post("bucket-keep", { name }, fields).finally(again);
    onChange();
    return "The period is saved.";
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
