/** The access to a bucket, as the page of that bucket shows and changes it. */
import { useEffect } from "preact/hooks";
import { exceedsReading } from "../../../../core/views/reach.ts";
import type { PublicAccess } from "../../models/grant-model.ts";
import type { MeasuredBucket } from "../../models/model.ts";
import { Choice, type Fields, Form } from "../common/form.tsx";
import { Failure, useNotice } from "../common/notice.tsx";
import { FolderAccess } from "./access.tsx";
import { closeBucket, type PublicChoice, PublicSummary, publishBucket, usePublicAccess } from "./everybody.tsx";

const OPTIONS = [
  ["none", "Private: requires a key or a link"],
  ["read", "Public: anybody may read"],
  ["custom", "Custom: set by a policy or ACLs"],
] as const;

function optionFor(bucket: MeasuredBucket, { reach }: PublicAccess): string | undefined {
  return reach.read === "all" && !exceedsReading(reach) ? "read" : bucket.public;
}

/** The caller must have the right to read the bucket's policy. */
export function BucketAccess({ bucket, onChange }: { readonly bucket: MeasuredBucket; readonly onChange: () => void }) {
  const { name, allowed } = bucket;
  const { answer: access, failure, again } = usePublicAccess(`/${name}/`);
  useEffect(again, [bucket]);
  const [notice, say] = useNotice();
  if (access === undefined || failure !== undefined) return <Failure>{failure}</Failure>;
  const current = optionFor(bucket, access);
  const mayPublish = allowed.includes("PutBucketPolicy");
  const choiceIn = ({ public: chosen }: Fields): PublicChoice | undefined =>
    chosen === current ? undefined : chosen === "read" ? publishBucket(name, access.reach) : closeBucket(name);
  const save = async (fields: Fields): Promise<void> => {
    const choice = choiceIn(fields);
    await choice?.save().finally(onChange);
    say(choice ? "Saved. Gateways apply it within a second." : "Nothing was changed.");
  };
  return (
    <div class="bucket-access">
      <PublicSummary marker={`/${name}/`} access={access} />
      {mayPublish && (
        <Form action="Save" onSubmit={save} onInput={() => say("")} question={choiceIn}>
          <Choice
            key={current}
            label="Without a key"
            name="public"
            first={current}
            options={OPTIONS.filter(([value]) => value !== "custom" || value === current)}
          />
        </Form>
      )}
      {notice}
      <div>
        <FolderAccess directory={`/${name}`} label="Who has access" mayPublish={mayPublish} onChange={onChange} />
      </div>
    </div>
  );
}
