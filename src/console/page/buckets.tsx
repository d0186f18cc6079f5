/** All buckets, and the settings of one. */
import { useState } from "preact/hooks";
import { formatRoundSize, formatSize } from "../../base/units.ts";
import type { Bucket, MeasuredBucket } from "../model.ts";
import { Choice, Confirmed, type Fields, Form } from "./form.tsx";
import { routeOf } from "./routes.ts";
import { ask, useAnswer } from "./server.ts";
import { when } from "./times.ts";

const ACCESS: Readonly<Record<Bucket["public"], string>> = { none: "Private", read: "Public", custom: "Custom" };

export function Buckets() {
  const { answer: buckets, failure } = useAnswer("buckets", () => ask<readonly Bucket[]>("buckets"));
  const create = async ({ name = "" }: Fields): Promise<void> => {
    await ask("create-bucket", { name: name.trim() }, { method: "POST" });
    location.hash = routeOf("buckets", `/${name.trim()}`);
  };
  return (
    <>
      <header>
        <h1>Buckets</h1>
        <p class="soft">S3 clients see each top-level folder as a bucket.</p>
      </header>
      {failure !== undefined && <p class="banner warning">{failure}</p>}
      {buckets?.length === 0 && <p>There are no buckets yet.</p>}
      {buckets?.length ? (
        <table class="entries">
          <thead>
            <tr>
              <th>Name</th>
              <th>Access</th>
              <th>Versioning</th>
              <th class="wide">Created</th>
              <th class="number">Quota</th>
            </tr>
          </thead>
          <tbody>
            {buckets.map(({ name, public: access, versions, quotaBytes, createdAtMs }) => (
              <tr key={name}>
                <td>
                  <a class="name" href={routeOf("buckets", `/${name}`)}>
                    {name}
                  </a>
                </td>
                <td>{ACCESS[access]}</td>
                <td>{versions}</td>
                <td class="soft wide">{createdAtMs > 0 ? when(createdAtMs) : ""}</td>
                <td class="number">{quotaBytes === null ? "none" : formatRoundSize(quotaBytes)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      ) : null}
      <section>
        <h2>New bucket</h2>
        <Form action="Create" onSubmit={create}>
          <label>
            Name
            <input name="name" autocomplete="off" autocapitalize="off" spellcheck={false} required />
            <small>3 to 63 lower-case letters, digits, hyphens and dots. A new bucket is private.</small>
          </label>
        </Form>
      </section>
    </>
  );
}

export function OneBucket({ name }: { readonly name: string }) {
  const { answer: bucket, failure, again } = useAnswer(name, () => ask<MeasuredBucket>("bucket", { name }));
  const remove = async (): Promise<void> => {
    await ask("remove-bucket", { name }, { method: "POST" });
    location.hash = "#/buckets";
  };
  return (
    <>
      <header>
        <nav aria-label="Breadcrumb">
          <a href="#/buckets">All buckets</a>
        </nav>
        <h1>{name}</h1>
        {bucket !== undefined && (
          <p class="soft">
            {bucket.usedBytes !== null && `${formatSize(bucket.usedBytes)} used. `}
            <a href={routeOf("files", `/${name}`)}>Browse files</a>
          </p>
        )}
      </header>
      {failure !== undefined && <p class="banner warning">{failure}</p>}
      {bucket !== undefined && (
        <>
          <Settings bucket={bucket} onChange={again} />
          <section>
            <h2>Delete the bucket</h2>
            <p class="soft">The bucket must be empty, including old versions.</p>
            <Confirmed
              action="Delete"
              subject={name}
              warning="Its settings and its policy are deleted, too."
              onConfirm={remove}
            />
          </section>
        </>
      )}
    </>
  );
}

function Settings({ bucket, onChange }: { readonly bucket: Bucket; readonly onChange: () => void }) {
  const [said, say] = useState("");
  const { name, public: access, versions, quotaBytes } = bucket;
  const shown: Fields = { public: access, versions, quota: quotaBytes === null ? "" : formatRoundSize(quotaBytes) };
  const save = async (fields: Fields): Promise<void> => {
    // The quota is shown rounded, and somebody else may have changed a setting meanwhile. So only changes are sent.
    const changes = Object.entries(fields).filter(([field, value]) => value !== shown[field]);
    const query = changes.map(([field, value]) => [field, value.trim() || "off"] as const);
    say("");
    await ask("change-bucket", [["name", name], ...query], { method: "POST" }).finally(onChange);
    say("Saved. Gateways apply it within a second.");
  };
  const custom = access === "custom" ? [["custom", "Custom: set by its policy or ACLs"] as const] : [];
  return (
    <section>
      <h2>Settings</h2>
      <Form action="Save" onSubmit={save} onInput={() => say("")}>
        <Choice
          key={access}
          label="Access"
          name="public"
          first={access}
          options={[
            ["none", "Private: requires a key or a presigned URL"],
            ["read", "Public: anybody may read its files"],
            ...custom,
          ]}
        />
        <Choice
          key={versions}
          label="Versioning"
          name="versions"
          first={versions}
          options={[
            ["off", bucket.trash === "on" ? "Off: old versions expire" : "Off: keep no old versions"],
            ["on", "On: keep every version"],
          ]}
        />
        <label key={`quota ${shown.quota}`}>
          Quota
          <input name="quota" defaultValue={shown.quota} placeholder="none" autocomplete="off" />
          <small>For example 500 GiB. The quota limits S3 clients and uploads in the web console, but not qdfs put.</small>
        </label>
      </Form>
      <p role="status">{said}</p>
    </section>
  );
}
