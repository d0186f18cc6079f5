/** The setting that makes a whole bucket public or private. */
import type { Bucket, MeasuredBucket } from "../../models/model.ts";
import { Choice, type Fields, type Question } from "../common/form.tsx";
import { post } from "../common/server.ts";
import { FormSetting } from "../common/summary.tsx";
import { PublicMarks, PublicUrl, publishingOf } from "../sharing/public.tsx";

const LABELS = {
  none: "Private: requires a key or a presigned URL",
  read: "Public: anybody may read its files",
  custom: "Custom: set by its policy or ACLs",
};

export function PublicSetting({ bucket, onChange }: { readonly bucket: MeasuredBucket; readonly onChange: () => void }) {
  const { name, public: access, openedByAcls, allowed } = bucket;
  if (access === undefined) return null;
  const save = async (fields: Fields): Promise<string> => {
    if (fields.public === access) return "Nothing was changed.";
    await post("change-bucket", { name, ...fields }).finally(onChange);
    return "Saved. Gateways apply it within a second.";
  };
  return (
    <FormSetting
      label="Public access"
      value={<span class={access === "none" ? undefined : "warning"}>{LABELS[access]}</span>}
      about="This decides what people without a key may do."
      mayChange={allowed.includes("PutBucketPolicy")}
      onSave={save}
      question={(fields) => questionAbout(bucket, fields)}
    >
      <Choice
        label="Access"
        name="public"
        first={access}
        options={Object.entries(LABELS).filter(([one]) => one !== "custom" || one === access)}
      />
      <PublicMarks directory={`/${name}`}>
        <PublicUrl name={`/${name}/`} />
      </PublicMarks>
      {openedByAcls !== undefined && <p>ACLs let everybody {openedByAcls}. To end that, set Access to Private.</p>}
    </FormSetting>
  );
}

function questionAbout({ name, public: access }: Bucket, fields: Fields): Question | undefined {
  if (access !== "read" && fields.public === "read") return publishingOf(name);
  if (access !== "custom" || fields.public !== "none") return undefined;
  return {
    title: `Make ${name} private?`,
    action: "Make private",
    children: <p>All anonymous access that its policy and the ACLs of its objects grant ends.</p>,
    undo: "Making the bucket public again does not bring these grants back. You would have to store the policy and each ACL again.",
  };
}
