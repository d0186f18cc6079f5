/** The default retention and the policy of a bucket. */

import { useEffect } from "preact/hooks";
import { formatMany, parseCount } from "../../../../core/base/units.ts";
import type { BucketPolicy, Retention } from "../../models/admin-model.ts";
import type { MeasuredBucket } from "../../models/model.ts";
import { ConfirmButton } from "../common/dialog.tsx";
import { Choice, type Fields, Form, Input, ifValid, type Question, TextArea } from "../common/form.tsx";
import { Warnings } from "../common/notice.tsx";
import { indented, replacementOf } from "../common/policy-text.ts";
import { ask, post, useAnswer } from "../common/server.ts";
import { DialogButton, FormSetting, Setting, useSay } from "../common/summary.tsx";

export function RetentionSetting({ bucket: { name, versions, allowed } }: { readonly bucket: MeasuredBucket }) {
  const { answer, failure, again } = useAnswer(name, () => ask<Retention>("retention", { name }));
  if (answer === undefined) return <Setting label="Default retention" value={undefined} failure={failure} />;
  const save = async (fields: Fields): Promise<string> => {
    await post("retention", { name }, fields);
    again();
    return fields.mode ? "Saved. New versions are locked from now on." : "Saved. New versions are not locked by default.";
  };
  const { mode, period, unit } = answer.fields;
  const value = (
    <>
      {mode === "" ? "None" : `${mode[0] + mode.slice(1).toLowerCase()}, ${formatMany(Number(period), unit.slice(0, -1))}`}
      <small>Object lock {versions === "off" ? "needs versioning" : answer.hasObjectLock ? "is on" : "is off"}.</small>
    </>
  );
  return (
    <FormSetting
      key={JSON.stringify(answer)}
      label="Default retention"
      value={value}
      failure={failure}
      about="Object lock keeps each new version from being deleted for some time."
      mayChange={versions !== "off" && allowed.includes("PutBucketObjectLockConfiguration")}
      onSave={save}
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
    </FormSetting>
  );
}

function questionAbout({ hasObjectLock }: Retention, { mode, period, unit }: Fields): Question | undefined {
  const count = ifValid(() => parseCount(period ?? "", "period", 1));
  if (!mode || count === undefined || (hasObjectLock && mode !== "COMPLIANCE")) return undefined;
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

/** The Allow statements of a document that name everybody. The server refuses a malformed document. */
function publicStatements(text: string): readonly string[] {
  try {
    const statements: readonly Record<string, unknown>[] = [JSON.parse(text).Statement].flat();
    const isPublic = ({ Effect, Principal, NotPrincipal }: Record<string, unknown>): boolean =>
      Effect === "Allow" && (NotPrincipal !== undefined || JSON.stringify(Principal).includes('"*"'));
    return statements.filter(isPublic).map((one) => JSON.stringify(one));
  } catch {
    return [];
  }
}

function policyQuestion(name: string, before: string, after: string): Question | undefined {
  const replacement = before === "" ? undefined : replacementOf(`the policy of ${name}`);
  if (new Set(publicStatements(after)).isSubsetOf(new Set(publicStatements(before)))) return replacement;
  return {
    title: `Open ${name} to everybody?`,
    action: "Save and open",
    undo: "You can change the policy again, but you cannot take back what has been downloaded.",
    ...replacement,
    children: <p>A new or changed statement allows access without a key, as far as its conditions are met.</p>,
  };
}

interface PolicyProps {
  readonly bucket: MeasuredBucket;
  /** When the bucket's other settings were read. Its public access is a part of the policy. */
  readonly changedAtMs: number;
  readonly onChange: () => void;
}

export function PolicySetting({ bucket: { name, allowed }, changedAtMs, onChange }: PolicyProps) {
  const { answer: policy, failure, again } = useAnswer(name, () => ask<BucketPolicy>("bucket-policy", { name }));
  useEffect(again, [changedAtMs]);
  const say = useSay();
  if (policy === undefined) return <Setting label="Bucket policy" value={undefined} failure={failure} />;
  const { text, seen, hasLapsed, warnings = [] } = policy;
  const mayChange = allowed.includes("PutBucketPolicy");
  const editor = (close: () => void) => {
    const change = async (call: string, fields: Fields, done: string): Promise<void> => {
      await post(call, { name, seen }, fields);
      onChange();
      close();
      say(done);
    };
    const removal = text !== "" && allowed.includes("DeleteBucketPolicy") && (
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
    );
    return (
      <>
        <Warnings texts={warnings} />
        {hasLapsed && (
          <p class="banner warning">
            The key that stored this policy is no longer valid, so only its Deny statements apply. Save it to put it in force
            again.
          </p>
        )}
        <Form
          key={seen}
          action="Save policy"
          isReadOnly={!mayChange}
          onSubmit={(fields) => change("bucket-policy", fields, "The policy is saved and in force.")}
          question={(fields) => policyQuestion(name, text, fields.text ?? "")}
          onCancel={close}
        >
          <TextArea label="Policy document (JSON)" name="text" first={indented(text)} rows={14} />
        </Form>
        {removal && <div class="row footer">{removal}</div>}
      </>
    );
  };
  const value = (
    <>
      {text === "" ? "None" : formatMany([JSON.parse(text).Statement ?? []].flat().length, "statement")}
      {hasLapsed && <small class="warning">Only its Deny statements apply.</small>}
      {warnings.length > 0 && <small class="warning">{formatMany(warnings.length, "warning")}</small>}
    </>
  );
  return (
    <Setting label="Bucket policy" value={value} failure={failure}>
      {(mayChange || text !== "") && (
        <DialogButton
          label={mayChange ? "Edit" : "Show"}
          title="Bucket policy"
          kind="bare"
          about="The policy allows or denies S3 actions on this bucket to keys, users or everybody."
        >
          {editor}
        </DialogButton>
      )}
    </Setting>
  );
}
