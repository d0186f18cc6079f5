/** The default retention and the policy of a bucket. */

import { useEffect } from "preact/hooks";
import type { BucketPolicy, Retention } from "../../models/admin-model.ts";
import type { MeasuredBucket } from "../../models/model.ts";
import { ConfirmButton } from "../common/dialog.tsx";
import { Choice, type Fields, Form, Input, type Question, TextArea } from "../common/form.tsx";
import { Failure, useNotice, Warnings } from "../common/notice.tsx";
import { indented, replacementOf } from "../common/policy-text.ts";
import { Section } from "../common/section.tsx";
import { ask, post, useAnswer } from "../common/server.ts";

export function RetentionSection({ bucket: { name, versions, allowed } }: { readonly bucket: MeasuredBucket }) {
  const { answer, failure, again } = useAnswer(name, () => ask<Retention>("retention", { name }));
  const [notice, say] = useNotice();
  const save = async (fields: Fields): Promise<void> => {
    say("");
    await post("retention", { name }, fields);
    again();
    say(fields.mode ? "Saved. New versions are locked from now on." : "Saved. New versions are not locked by default.");
  };
  return (
    <Section heading="Default retention" about="Object lock keeps each new version from being deleted for some time.">
      {answer && (
        <p>
          Object lock is {answer.hasObjectLock ? "on" : "off"}.
          {versions === "off" && " It needs versioning, so turn that on first."}
        </p>
      )}
      <Failure>{failure}</Failure>
      {answer !== undefined && versions !== "off" && (
        <Form
          key={JSON.stringify(answer)}
          action="Save retention"
          isReadOnly={!allowed.includes("PutBucketObjectLockConfiguration")}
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
          <div class="pair">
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
          </div>
        </Form>
      )}
      {notice}
    </Section>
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
  readonly bucket: MeasuredBucket;
  /** When the bucket's other settings were read. Its public access is a part of the policy. */
  readonly changedAtMs: number;
  readonly onChange: () => void;
}

export function PolicySection({ bucket: { name, allowed }, changedAtMs, onChange }: PolicyProps) {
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
    <Section heading="Bucket policy" about="The policy allows or denies S3 actions on this bucket to keys, users or everybody.">
      <Failure>{failure}</Failure>
      <Warnings texts={policy?.warnings} />
      {policy?.hasLapsed && (
        <p class="banner warning">
          The key that stored this policy is no longer valid, so only its Deny statements apply. Save it to put it in force again.
        </p>
      )}
      {policy !== undefined && (
        <Form
          key={policy.seen}
          action="Save policy"
          isReadOnly={!allowed.includes("PutBucketPolicy")}
          onSubmit={(fields) => change("bucket-policy", fields, "The policy is saved and in force.")}
          question={() => (policy.text === "" ? undefined : replacementOf(`the policy of ${name}`))}
        >
          <TextArea
            label="Policy document (JSON)"
            name="text"
            first={indented(policy.text)}
            rows={policy.text ? 14 : 5}
            hint={policy.text === "" && "The bucket has no policy."}
          />
        </Form>
      )}
      {policy?.text && allowed.includes("DeleteBucketPolicy") && (
        <p>
          <ConfirmButton
            label="Delete policy"
            subject={`of ${name}`}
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
    </Section>
  );
}
