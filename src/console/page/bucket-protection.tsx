/** The default retention and the policy of a bucket. */
import { useEffect } from "preact/hooks";
import type { BucketPolicy, Retention } from "../admin-model.ts";
import type { Bucket } from "../model.ts";
import { ConfirmButton } from "./dialog.tsx";
import { Choice, type Fields, Form, Input, type Question, TextArea } from "./form.tsx";
import { Failure, useNotice } from "./notice.tsx";
import { indented, replacementOf } from "./policy-text.ts";
import { ask, post, useAnswer } from "./server.ts";

export function RetentionSection({ bucket: { name, versions } }: { readonly bucket: Bucket }) {
  const { answer, failure, again } = useAnswer(name, () => ask<Retention>("retention", { name }));
  const [notice, say] = useNotice();
  const save = async (fields: Fields): Promise<void> => {
    say("");
    await post("retention", { name }, fields);
    again();
    say(fields.mode ? "Saved. New versions are locked from now on." : "Saved. New versions are not locked by default.");
  };
  return (
    <section aria-label="Default retention">
      <h2>Default retention</h2>
      <p class="soft">
        Object lock keeps each new version from being deleted for some time.
        {answer && ` It is ${answer.hasObjectLock ? "on" : "off"} for this bucket.`}
        {versions === "off" && " It needs versioning, so turn that on first."}
      </p>
      <Failure>{failure}</Failure>
      {answer !== undefined && versions !== "off" && (
        <Form
          key={JSON.stringify(answer)}
          action="Save retention"
          onSubmit={save}
          question={(sent) => questionAbout(answer, sent)}
        >
          <Choice
            label="Mode"
            name="mode"
            first={answer.fields.mode}
            options={[
              ["", "None"],
              ["GOVERNANCE", "Governance: a special right can bypass it"],
              ["COMPLIANCE", "Compliance: nobody can bypass it"],
            ]}
          />
          <Input label="Period" name="period" first={answer.fields.period} isNumber />
          <Choice
            label="Unit"
            name="unit"
            first={answer.fields.unit}
            options={[
              ["days", "Days"],
              ["years", "Years"],
            ]}
          />
        </Form>
      )}
      {notice}
    </section>
  );
}

function questionAbout({ hasObjectLock }: Retention, { mode, period, unit }: Fields): Question | undefined {
  if (!mode || (hasObjectLock && mode !== "COMPLIANCE")) return undefined;
  return {
    title: "Lock every new version?",
    action: "Lock new versions",
    undo: null,
    children: (
      <>
        {!hasObjectLock && <p>This turns on object lock. Neither object lock nor versioning can be turned off afterwards.</p>}
        {mode === "COMPLIANCE" && (
          <p>
            Nobody, not even an administrator, can delete a new version for {period} {unit}. Changing the default later does not
            unlock it.
          </p>
        )}
      </>
    ),
  };
}

interface PolicyProps {
  readonly name: string;
  /** When the bucket's other settings were read. Its public access is a part of the policy. */
  readonly changedAtMs: number;
  readonly onChange: () => void;
}

export function PolicySection({ name, changedAtMs, onChange }: PolicyProps) {
  const { answer: policy, failure, again } = useAnswer(name, () => ask<BucketPolicy>("bucket-policy", { name }));
  useEffect(again, [changedAtMs]);
  const [notice, say] = useNotice();
  const change = async (call: string, fields: Fields, done: string): Promise<void> => {
    say("");
    await post(call, { name, seen: policy?.seen ?? "" }, fields);
    onChange();
    say(done);
  };
  return (
    <section aria-label="Bucket policy">
      <h2>Bucket policy</h2>
      <p class="soft">The policy allows or denies S3 actions on this bucket to keys, users or everybody.</p>
      <Failure>{failure}</Failure>
      {policy?.hasLapsed && (
        <p class="banner warning">
          The key that stored this policy is no longer valid, so only its Deny statements apply. Save it to put it in force again.
        </p>
      )}
      {policy !== undefined && (
        <Form
          key={policy.seen}
          action="Save policy"
          onSubmit={(fields) => change("bucket-policy", fields, "The policy is saved and in force.")}
          question={() => (policy.text === "" ? undefined : replacementOf(`the policy of ${name}`))}
        >
          <TextArea label="Policy document (JSON)" name="text" first={indented(policy.text)} rows={policy.text ? 14 : 5} />
        </Form>
      )}
      {policy?.text && (
        <p>
          <ConfirmButton
            label="Delete"
            subject="the policy"
            title={`Delete the policy of ${name}?`}
            action="Delete permanently"
            undo={null}
            onConfirm={() => change("remove-bucket-policy", {}, "The policy is deleted.")}
          >
            <p>What it allows ends, including public access, and what it denies is no longer denied.</p>
          </ConfirmButton>
        </p>
      )}
      {notice}
    </section>
  );
}
