/** All buckets, and the settings of one. */

import { formatCount, formatRoundSize, formatSize } from "../../../../core/base/units.ts";
import { type BucketSize, SETTING_ACTIONS, type SettingAction } from "../../models/admin-model.ts";
import type { Bucket, MeasuredBucket } from "../../models/model.ts";
import { ConfirmButton } from "../common/dialog.tsx";
import { Choice, changedFields, type Fields, Form, Input, type Question } from "../common/form.tsx";
import { NewBucket } from "../common/new-bucket.tsx";
import { Failure, leaveWith, useNotice } from "../common/notice.tsx";
import { routeOf } from "../common/routes.ts";
import { Section } from "../common/section.tsx";
import { ask, post, Refusal, useAnswer } from "../common/server.ts";
import { useSession } from "../common/session.ts";
import { when } from "../common/times.ts";
import { PublicMarks, PublicUrl, publishingOf } from "../sharing/public.tsx";
import { PastSection } from "./bucket-past.tsx";
import { PolicySection, RetentionSection } from "./bucket-protection.tsx";
import { CorsSection, LifecycleSection, NotificationSection } from "./bucket-rules.tsx";
import { SpaceSection } from "./bucket-space.tsx";

const ACCESS: Readonly<Record<NonNullable<Bucket["public"]>, string>> = { none: "Private", read: "Public", custom: "Custom" };

export function Buckets() {
  const { mayCreateBuckets } = useSession();
  const { answer: buckets, failure } = useAnswer("buckets", () => ask<readonly Bucket[]>("buckets"));
  // Counting takes longer, so the names appear first.
  const sizes = useAnswer("sizes", () => ask<readonly BucketSize[]>("bucket-sizes"));
  const counts = new Map(sizes.answer?.map((size) => [size.name, size]));
  const showsKept = sizes.answer?.some(({ kept }) => kept !== undefined);
  const isCounting = sizes.answer === undefined && sizes.failure === undefined;
  const [notice] = useNotice(true);
  return (
    <>
      <header>
        <div class="row apart">
          <h1>Buckets</h1>
          {mayCreateBuckets && <NewBucket opens="buckets" />}
        </div>
        <p class="soft">Open a bucket to see its space and its settings.</p>
      </header>
      {notice}
      <Failure>{failure}</Failure>
      {buckets?.length === 0 && <p>There are no buckets yet.</p>}
      {buckets?.length ? (
        <table class="records">
          <thead>
            <tr>
              <th>Name</th>
              <th class="number">Objects</th>
              <th class="number">Size</th>
              {showsKept && <th class="number wide">Old versions</th>}
              {showsKept && <th class="number wide">Trash</th>}
              <th class="number wide">Quota</th>
              <th>Access</th>
              <th class="wide">Versioning</th>
              <th class="wide">Created</th>
              <th class="wide">Files</th>
            </tr>
          </thead>
          <tbody>
            {buckets.map(({ name, public: access, versions, quotaBytes, createdAtMs, openedByAcls }) => {
              const { count, kept } = counts.get(name) ?? {};
              // A user that may list only some folders can see neither the bucket's size nor its settings.
              const isPartial = sizes.answer !== undefined && !counts.has(name);
              const missing = isCounting ? "…" : isPartial ? "–" : "unknown";
              return (
                <tr key={name}>
                  <td>
                    <a href={routeOf(isPartial ? "files" : "buckets", `/${name}`)}>{name}</a>
                  </td>
                  <td class="number">{count ? formatCount(count.objects) : missing}</td>
                  <td class="number">{count ? formatSize(count.sizeBytes) : missing}</td>
                  {showsKept && <td class="number wide">{kept ? formatSize(kept.oldVersionBytes) : missing}</td>}
                  {showsKept && <td class="number wide">{kept ? formatSize(kept.trashBytes) : missing}</td>}
                  <td class="number wide">{quotaBytes ? formatRoundSize(quotaBytes) : quotaBytes === null && "None"}</td>
                  <td class={access === "none" ? undefined : "warning"}>
                    {access && (openedByAcls && access === "custom" ? "Public by ACL" : ACCESS[access])}
                  </td>
                  <td class="wide">{versions && (versions === "on" ? "On" : "Off")}</td>
                  <td class="soft wide">{createdAtMs > 0 ? when(createdAtMs) : ""}</td>
                  <td class="wide">
                    <a href={routeOf("files", `/${name}`)} aria-label={`Browse ${name}`}>
                      Browse
                    </a>
                  </td>
                </tr>
              );
            })}
          </tbody>
        </table>
      ) : null}
    </>
  );
}

export function OneBucket({ name }: { readonly name: string }) {
  const { answer: bucket, failure, again, atMs } = useAnswer(name, () => ask<MeasuredBucket>("bucket", { name }));
  const { isOperator } = useSession();
  const may = (action: SettingAction): boolean => bucket?.allowed.includes(action) === true;
  const remove = async (): Promise<void> => {
    await post("remove-bucket", { name });
    leaveWith("#/buckets", `The bucket ${name} is deleted.`);
  };
  return (
    <>
      <header>
        <nav aria-label="Breadcrumb">
          <a href="#/buckets">All buckets</a>
        </nav>
        <h1>{name}</h1>
        <p class="soft">
          <a href={routeOf("files", `/${name}`)}>Browse files</a>
        </p>
      </header>
      <Failure>{failure}</Failure>
      {bucket !== undefined && (
        <div class="sections">
          <SpaceSection bucket={bucket} onChange={again} />
          <Settings bucket={bucket} onChange={again} />
          {isOperator && <PastSection name={name} onChange={again} />}
          {may("GetLifecycleConfiguration") && <LifecycleSection name={name} mayChange={may("PutLifecycleConfiguration")} />}
          {may("GetBucketObjectLockConfiguration") && <RetentionSection bucket={bucket} />}
          {may("GetBucketCORS") && <CorsSection name={name} mayChange={may("PutBucketCORS")} />}
          {may("GetBucketPolicy") && <PolicySection bucket={bucket} changedAtMs={atMs} onChange={again} />}
          {may("GetBucketNotification") && <NotificationSection name={name} />}
          {may("DeleteBucket") && (
            <Section
              heading="Delete the bucket"
              about="The bucket must have no files. If it has had versioning, empty its trash first."
            >
              <p>
                <ConfirmButton
                  label="Delete"
                  subject={name}
                  title={`Delete the bucket ${name}?`}
                  action="Delete permanently"
                  undo={null}
                  onConfirm={remove}
                >
                  <p>Its settings, rules and policy are deleted, too, and its incomplete uploads are aborted.</p>
                </ConfirmButton>
              </p>
            </Section>
          )}
          {bucket.allowed.length < SETTING_ACTIONS.length && (
            <p class="soft">Your policies decide which settings you can see and change here.</p>
          )}
        </div>
      )}
    </>
  );
}

/** A setting that the user may not read is missing from `bucket`, and so from the form. */
function Settings({ bucket, onChange }: { readonly bucket: MeasuredBucket; readonly onChange: () => void }) {
  const [notice, say] = useNotice();
  const { isManager } = useSession();
  const { name, public: access, versions, quotaBytes, allowed } = bucket;
  const mayPublish = access !== undefined && allowed.includes("PutBucketPolicy");
  const mayVersion = versions !== undefined && allowed.includes("PutBucketVersioning");
  const quota = quotaBytes === null || quotaBytes === undefined ? "" : formatRoundSize(quotaBytes);
  const shown: Fields = { public: access ?? "", versions: versions ?? "", quota };
  const save = async (fields: Fields): Promise<void> => {
    // The quota is shown rounded, and somebody else may have changed a setting meanwhile. So only changes are sent.
    const query = Object.entries(changedFields(fields, shown)).map(([field, value]) => [field, value.trim() || "off"] as const);
    say("");
    const typed = fields.quota?.trim();
    if (Number(typed) > 0) throw new Refusal(`Add a unit, as in ${typed} MiB or ${typed} GiB.`, "quota");
    if (query.length > 0) await post("change-bucket", [["name", name], ...query]).finally(onChange);
    say(query.length > 0 ? "Saved. Gateways apply it within a second." : "Nothing was changed.");
  };
  const custom = access === "custom" ? [["custom", "Custom: set by its policy or ACLs"] as const] : [];
  if (access === undefined && versions === undefined && !isManager) return null;
  return (
    <Section heading="Settings" about="Who may read the bucket, what it keeps, and how large it may grow.">
      <Form
        action="Save"
        onSubmit={save}
        onInput={() => say("")}
        question={(fields) => questionAbout(bucket, fields)}
        isReadOnly={!mayPublish && !mayVersion && !isManager}
      >
        {access !== undefined && (
          <Choice
            key={access}
            label="Access"
            name="public"
            first={access}
            isReadOnly={!mayPublish}
            options={[
              ["none", "Private: requires a key or a presigned URL"],
              ["read", "Public: anybody may read its files"],
              ...custom,
            ]}
          />
        )}
        {access === "read" && (
          <PublicMarks directory={`/${name}`}>
            <PublicUrl name={`/${name}/`} />
          </PublicMarks>
        )}
        {bucket.openedByAcls !== undefined && (
          <p>ACLs let everybody {bucket.openedByAcls}. To end that, set Access to Private.</p>
        )}
        {versions !== undefined && (
          <Choice
            key={versions}
            label="Versioning"
            name="versions"
            first={versions}
            isReadOnly={!mayVersion}
            options={[
              ["off", bucket.trash === "on" ? "Off: keep only recent old versions" : "Off: keep no old versions"],
              ["on", "On: keep every version"],
            ]}
          />
        )}
        {isManager && (
          <Input
            key={`quota ${quota}`}
            label="Quota"
            name="quota"
            first={quota}
            placeholder="none"
            hint="For example 500 GiB. The quota limits S3 clients and uploads in the web console, but not qdfs put."
          />
        )}
      </Form>
      {notice}
    </Section>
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
