/** The summary of one bucket. A setting that the user may not read is left out. */

import { formatRoundSize, formatSize, parseSize } from "../../../../core/base/units.ts";
import { SETTING_ACTIONS, type SettingAction } from "../../models/admin-model.ts";
import type { MeasuredBucket } from "../../models/model.ts";
import { ConfirmButton } from "../common/dialog.tsx";
import { Choice, type Fields, Input, ifValid, type Question } from "../common/form.tsx";
import { Loaded } from "../common/loaded.tsx";
import { leaveWith } from "../common/notice.tsx";
import { routeOf } from "../common/routes.ts";
import { ask, post, Refusal, useAnswer } from "../common/server.ts";
import { useSession } from "../common/session.ts";
import { Card, Cards, FormSetting, SummaryHeader } from "../common/summary.tsx";
import { when } from "../common/times.ts";
import { PastSetting } from "./bucket-past.tsx";
import { PolicySetting, RetentionSetting } from "./bucket-protection.tsx";
import { PublicSetting } from "./bucket-public.tsx";
import { CorsSetting, LifecycleSetting, NotificationSetting } from "./bucket-rules.tsx";
import { SpaceSection } from "./bucket-space.tsx";

export function OneBucket({ name }: { readonly name: string }) {
  const read = useAnswer(name, () => ask<MeasuredBucket>("bucket", { name }));
  const { again, atMs } = read;
  const known = read.answer ?? read.stale;
  const { isOperator, isManager } = useSession();
  const may = (action: SettingAction): boolean => known?.allowed.includes(action) === true;
  const about = known?.createdAtMs ? `Bucket, created ${when(known.createdAtMs)}` : "Bucket";
  return (
    <>
      <SummaryHeader list={["#/buckets", "All buckets"]} icon="bucket" name={name} about={about}>
        {may("DeleteBucket") && <Removal name={name} />}
        <a class="button main" href={routeOf("files", `/${name}`)}>
          Browse files
        </a>
      </SummaryHeader>
      <Loaded from={read}>
        {(bucket) => (
          <>
            <SpaceSection bucket={bucket} onChange={again} />
            <Cards>
              <Card heading="Access and events">
                <PublicSetting bucket={bucket} onChange={again} />
                {may("GetBucketPolicy") && <PolicySetting bucket={bucket} changedAtMs={atMs} onChange={again} />}
                {may("GetBucketCORS") && <CorsSetting name={name} mayChange={may("PutBucketCORS")} />}
                {may("GetBucketNotification") && <NotificationSetting name={name} />}
              </Card>
              <Card heading="What is kept">
                <Versioning bucket={bucket} onChange={again} />
                {isOperator && <PastSetting name={name} onChange={again} />}
                {may("GetBucketObjectLockConfiguration") && <RetentionSetting bucket={bucket} />}
                {may("GetLifecycleConfiguration") && (
                  <LifecycleSetting name={name} mayChange={may("PutLifecycleConfiguration")} />
                )}
                {isManager && <Quota bucket={bucket} onChange={again} />}
                {isManager && <StrictRules bucket={bucket} onChange={again} />}
              </Card>
            </Cards>
            {bucket.allowed.length < SETTING_ACTIONS.length && (
              <p class="soft">To see or change the other settings of this bucket, ask an administrator.</p>
            )}
          </>
        )}
      </Loaded>
    </>
  );
}

function Removal({ name }: { readonly name: string }) {
  const remove = async (): Promise<void> => {
    await post("remove-bucket", { name });
    leaveWith("#/buckets", `The bucket ${name} is deleted.`);
  };
  return (
    <ConfirmButton
      label="Delete"
      subject={name}
      title={`Delete the bucket ${name}?`}
      action="Delete permanently"
      undo={null}
      onConfirm={remove}
    >
      <p>The bucket must have no files. If it has had versioning, empty its trash first.</p>
      <p>
        Its settings, rules and policy are deleted, too. The access that was given to it here ends, and its incomplete uploads are
        aborted.
      </p>
    </ConfirmButton>
  );
}

interface OptionProps {
  readonly bucket: MeasuredBucket;
  readonly onChange: () => void;
}

/** An unchanged value is not sent, because it may be rounded, and somebody else may have changed the setting meanwhile. */
async function saveOption({ bucket, onChange }: OptionProps, field: string, shown: string, typed = ""): Promise<string> {
  if (typed === shown) return "Nothing was changed.";
  await post("change-bucket", { name: bucket.name, [field]: typed.trim() || "off" }).finally(onChange);
  return "Saved. Gateways apply it within a second.";
}

function Versioning(props: OptionProps) {
  const { versions, trash, allowed } = props.bucket;
  if (versions === undefined) return null;
  const labels = {
    off: trash === "on" ? "Off: keep only recent old versions" : "Off: keep no old versions",
    on: "On: keep every version",
  };
  return (
    <FormSetting
      label="Versioning"
      value={labels[versions]}
      about="With versioning, replaced and deleted files stay until somebody or a lifecycle rule removes them."
      mayChange={allowed.includes("PutBucketVersioning")}
      onSave={(fields) => saveOption(props, "versions", versions, fields.versions)}
    >
      <Choice key={versions} label="Status" name="versions" first={versions} options={Object.entries(labels)} />
    </FormSetting>
  );
}

function StrictRules(props: OptionProps) {
  const strict = props.bucket.strict ? "on" : "off";
  const labels = { off: "Off: some writers are exempt", on: "On: the rules bind all writers" };
  return (
    <FormSetting
      label="Strict rules"
      value={labels[strict]}
      about="With strict rules, the quota, the default retention and the read-only state of a mirror's target also bind qdfs commands, the library, gRPC and all mounts."
      mayChange
      onSave={(fields) => saveOption(props, "strict", strict, fields.strict)}
    >
      <Choice key={strict} label="Enforcement" name="strict" first={strict} options={Object.entries(labels)} />
    </FormSetting>
  );
}

function Quota(props: OptionProps) {
  const { name, quotaBytes, usedBytes } = props.bucket;
  const shown = typeof quotaBytes === "number" ? formatRoundSize(quotaBytes) : "";
  const save = async ({ quota = "" }: Fields): Promise<string> => {
    if (Number(quota) > 0) throw new Refusal(`Add a unit, as in ${quota.trim()} MiB or ${quota.trim()} GiB.`, "quota");
    return await saveOption(props, "quota", shown, quota);
  };
  const question = ({ quota = "" }: Fields): Question | undefined => {
    const wantedBytes = quota === shown || Number(quota) > 0 ? undefined : ifValid(() => parseSize(quota));
    if (!wantedBytes || usedBytes === null || wantedBytes > usedBytes) return undefined;
    return {
      title: `Stop uploads to ${name}?`,
      action: "Set the quota",
      children: <p>The bucket already holds {formatSize(usedBytes)}, so it would have no room for new files.</p>,
      undo: "You can raise the quota again at any time. Nothing is deleted.",
    };
  };
  return (
    <FormSetting
      label="Quota"
      value={shown || "None"}
      about="The quota limits all writers. Without strict rules, it limits only S3 clients, mounts and the web console."
      mayChange
      onSave={save}
      question={question}
    >
      <Input
        key={shown}
        label="Largest size"
        name="quota"
        first={shown}
        placeholder="none"
        hint="For example 500 GiB. Leave it empty for no quota."
      />
    </FormSetting>
  );
}
