/** Gives users, groups and keys access to a bucket or a folder, without a policy document. */

import { useEffect, useState } from "preact/hooks";
import { type FolderGrant, formatReach } from "../../../../core/views/reach.ts";
import type { Grantee, GranteeAccess, SavedGrant } from "../../models/grant-model.ts";
import type { Bucket } from "../../models/model.ts";
import { ConfirmButton } from "../common/dialog.tsx";
import { Choice, type Fields, Form, Input, type Question } from "../common/form.tsx";
import { Loaded } from "../common/loaded.tsx";
import { useNotice } from "../common/notice.tsx";
import { ask, post, useAnswer } from "../common/server.ts";

const LEVELS = { read: "Read: list and download", write: "Write: also upload and delete" } as const;

/** The fields `path` and `level`. With `hint`, the path may stay empty. */
export function GrantFields({ hint }: { readonly hint?: string }) {
  const { answer: buckets } = useAnswer("buckets", () => ask<readonly Bucket[]>("buckets"));
  // Without a path the level has no effect, and "Read" would suggest that an unlimited key is read-only.
  const [path, setPath] = useState("");
  return (
    <>
      <Input
        label="Bucket or folder"
        name="path"
        placeholder="photos or photos/2024"
        suggestions={buckets?.map(({ name }) => name)}
        isRequired={hint === undefined}
        hint={hint}
        onType={setPath}
      />
      {(hint === undefined || path.trim() !== "") && <Level />}
    </>
  );
}

function Level() {
  const hint = "In a bucket with versioning, Read also gives deleted files and old versions. Write gives them in every bucket.";
  return <Choice label="Permission" name="level" options={Object.entries(LEVELS)} hint={hint} />;
}

interface GrantsProps {
  /** The grantee whose access is shown, or the marker of the folder to which access is shown. */
  readonly of: Grantee | string;
  /** The grants are read again when this changes. */
  readonly revision?: string;
  readonly onChange?: () => void;
}

function idOf({ kind, name }: Grantee): string {
  return `${kind} ${name}`;
}

export function Grants(props: GrantsProps) {
  const grants = useAnswer("grants", () => ask<readonly GranteeAccess[]>("grants"));
  useEffect(grants.again, [props.revision]);
  return <Loaded from={grants}>{(all) => <GrantList {...props} all={all} again={grants.again} />}</Loaded>;
}

function GrantList({
  of,
  onChange,
  all,
  again,
}: GrantsProps & { readonly all: readonly GranteeAccess[]; readonly again: () => void }) {
  const [notice, say] = useNotice();
  if (all.length === 0)
    return (
      <p>
        There is nobody to give access to yet. <a href="#/users">Create a user</a> first.
      </p>
    );
  const isFolder = typeof of === "string";
  const rows = all
    .flatMap((grantee) => grantee.grants.map((grant) => ({ grantee, grant })))
    .filter(({ grantee, grant: { path } }) =>
      isFolder ? of.startsWith(path) || path.startsWith(of) : idOf(grantee) === idOf(of),
    );
  const change = async ({ kind, name, title }: GranteeAccess, { path, level }: Fields): Promise<void> => {
    say("");
    const { beyond, absence } = await post<SavedGrant>("grant", { kind, name }, { path, level }).finally(again);
    onChange?.();
    const rest = beyond && formatReach(beyond);
    const remark =
      rest === undefined
        ? " Its effect could not be checked."
        : rest && ` Other grants, policies or public access still let it ${rest}.`;
    say(`The access of ${title} is ${level === "none" ? "removed" : "saved"}.${absence ? ` ${absence}` : ""}${remark}`);
  };
  const chosen = ({ who }: Fields) => all.find((one) => idOf(one) === (isFolder ? who : idOf(of)));
  const give = async (fields: Fields): Promise<void> => {
    const grantee = chosen(fields);
    if (grantee === undefined) return say("Nothing was saved, because that user, group or key has been deleted.");
    await change(grantee, isFolder ? { ...fields, path: of } : fields);
  };
  return (
    <>
      {rows.length > 0 && (
        <ul class="list">
          {rows.map(({ grantee, grant }) => (
            <Row
              key={`${idOf(grantee)} ${grant.path}`}
              who={isFolder ? grantee.title : undefined}
              grant={grant}
              onRemove={() => change(grantee, { path: grant.path, level: "none" })}
            />
          ))}
        </ul>
      )}
      <Form action="Give access" onSubmit={give} question={(fields) => questionAbout(chosen(fields))}>
        {isFolder && <Choice label="User, group or key" name="who" options={all.map((one) => [idOf(one), one.title])} />}
        {isFolder ? <Level /> : <GrantFields />}
      </Form>
      {notice}
    </>
  );
}

function questionAbout(grantee: GranteeAccess | undefined): Question | undefined {
  if (!grantee?.isUnlimited) return undefined;
  return {
    title: `Limit ${grantee.title}?`,
    action: "Limit the key",
    children: <p>This key has all permissions of its user. From now on, it has only those that you give it here.</p>,
    undo: "To undo this, edit the service account and clear its policy.",
  };
}

interface RowProps {
  readonly who: string | undefined;
  readonly grant: FolderGrant;
  readonly onRemove: () => Promise<void>;
}

function Row({ who, grant: { path, level, obstacle, absence }, onRemove }: RowProps) {
  const folder = path.slice(1, -1);
  const subject = `the access${who ? ` of ${who}` : ""} to ${folder}`;
  return (
    <li>
      <span>
        {who ?? folder}
        <small class={obstacle && "warning"}>
          {obstacle ? "Is meant to" : "May"} {level === "write" ? "read and write" : "read"}
          {who && ` ${folder}`}
          {obstacle && `, but ${obstacle}`}
        </small>
        {absence && <small class="warning">{absence}</small>}
      </span>
      <ConfirmButton
        label="Remove"
        subject={subject}
        title={`Remove ${subject}?`}
        action="Remove"
        undo="You can give it again at any time."
        onConfirm={onRemove}
      >
        <p>What other policies allow stays allowed.</p>
      </ConfirmButton>
    </li>
  );
}
