/** The service accounts of one user. */

import { useState } from "preact/hooks";
import type { ServiceAccountSummary, UserCredentials, UsersChanged } from "../../models/admin-model.ts";
import { ConfirmButton, Dialog } from "../common/dialog.tsx";
import { Choice, changedFields, type Fields, Form, Input, TextArea } from "../common/form.tsx";
import { Loaded } from "../common/loaded.tsx";
import { useNotice, Warnings } from "../common/notice.tsx";
import { indented, replacementOf } from "../common/policy-text.ts";
import { ask, post, useAnswer } from "../common/server.ts";
import { Card } from "../common/summary.tsx";
import { when } from "../common/times.ts";
import { AccessButton } from "../sharing/access.tsx";
import { GrantFields, Grants } from "../sharing/grants.tsx";
import { useSecretDialog } from "./secret-dialog.tsx";
import { withWarning } from "./with-warning.ts";

export const LIFETIMES = [
  ["", "Never"],
  ["1d", "1 day"],
  ["30d", "30 days"],
  ["1y", "1 year"],
] as const;

interface AccountsProps {
  readonly user: string;
  /** What the page calls the user. */
  readonly title?: string | undefined;
  readonly isOfRoot?: boolean;
  /** Set if the user is a person whom the directory no longer admits. */
  readonly isSuspended?: boolean;
}

/** Clients such as `mc` create the service accounts of the root key. They are shown only if there are any. */
export function ServiceAccounts({ user, title = user, isOfRoot = false, isSuspended = false }: AccountsProps) {
  const accounts = useAnswer(user, () => ask<readonly ServiceAccountSummary[]>("service-accounts", { user }));
  const { answer, failure, again } = accounts;
  const [edited, edit] = useState<Partial<ServiceAccountSummary>>();
  const [secret, show] = useSecretDialog();
  const [notice, say] = useNotice();
  const open = (account: Partial<ServiceAccountSummary>): void => {
    say("");
    edit(account);
  };
  const close = (text: string): void => {
    edit(undefined);
    say(text);
    again();
  };
  const save = async (fields: Fields): Promise<void> => {
    const accessKey = edited?.accessKey;
    if (accessKey === undefined) {
      show(await post<UserCredentials>("create-service-account", { user }, fields));
      return close("");
    }
    const changed = await post<UsersChanged>("change-service-account", { accessKey }, fields);
    close(withWarning(`The service account ${accessKey} is saved.`, changed));
  };
  const remove = async (accessKey: string): Promise<void> => {
    const changed = await post<UsersChanged>("remove-service-account", { accessKey });
    close(withWarning(`The service account ${accessKey} is deleted.`, changed));
  };
  if (isOfRoot && !answer?.length && failure === undefined) return notice;
  const add = answer && !isOfRoot && !isSuspended && (
    <button type="button" aria-haspopup="dialog" onClick={() => open({})}>
      Add service account
    </button>
  );
  return (
    <Card heading={isOfRoot ? "Service accounts of the root key" : "Service accounts"} action={add}>
      <Loaded from={accounts}>
        {(all) =>
          all.length === 0 ? (
            <p class="soft">A service account is a separate key for one program. It has at most the permissions of {title}.</p>
          ) : (
            <ul class="list">
              {all.map((account) => (
                <OneAccount key={account.accessKey} account={account} onEdit={open} onRemove={remove} onChange={again} />
              ))}
            </ul>
          )
        }
      </Loaded>
      <Warnings texts={answer?.flatMap(({ accessKey, warnings = [] }) => warnings.map((text) => `for ${accessKey}, ${text}`))} />
      {secret}
      {edited && <Editor key={edited.accessKey} account={edited} onSave={save} onCancel={() => close("")} />}
      {notice}
    </Card>
  );
}

interface AccountProps {
  readonly account: ServiceAccountSummary;
  readonly onEdit: (account: ServiceAccountSummary) => void;
  readonly onChange: () => void;
  readonly onRemove: (accessKey: string) => Promise<void>;
}

function OneAccount({ account, onEdit, onChange, onRemove }: AccountProps) {
  const { accessKey, name, description, isEnabled, needsSecret, expiresAtMs, policy } = account;
  const title = name || accessKey;
  const details = [
    account.suspension && `Suspended, because ${account.suspension}`,
    !isEnabled && "Disabled",
    needsSecret && "Has no secret key",
    policy === undefined ? "Has all permissions of its user" : "Limited by its own policy",
    expiresAtMs !== 0 && `${expiresAtMs < Date.now() ? "Expired" : "Expires"} ${when(expiresAtMs)}`,
  ];
  return (
    <li>
      <span>
        {title}
        {name !== "" && <code>{accessKey}</code>}
        {description !== "" && <small>{description}</small>}
        <small>{details.filter(Boolean).join(". ")}.</small>
      </span>
      <span class="row">
        <AccessButton title={`Access of ${title}`}>
          <p class="soft">The key never has more rights than its user. Other statements in its policy stay as they are.</p>
          <Grants of={{ kind: "key", name: accessKey }} onChange={onChange} />
        </AccessButton>
        <button type="button" aria-label={`Edit ${title}`} onClick={() => onEdit(account)}>
          Edit
        </button>
        <ConfirmButton
          label="Delete"
          subject={title}
          title={`Delete the service account ${title}?`}
          action="Delete permanently"
          undo={null}
          onConfirm={() => onRemove(accessKey)}
        >
          <p>Clients and presigned URLs that use it stop working. To stop them only for a while, disable it instead.</p>
        </ConfirmButton>
      </span>
    </li>
  );
}

interface EditorProps {
  readonly account: Partial<ServiceAccountSummary>;
  /** Gets the fields that have changed. */
  readonly onSave: (fields: Fields) => Promise<void>;
  readonly onCancel: () => void;
}

function Editor({ account, onSave, onCancel }: EditorProps) {
  const { accessKey, name = "", description = "", isEnabled = true, expiresAtMs = 0, policy = "" } = account;
  const ttl = expiresAtMs === 0 ? "" : "same";
  const shown = { name, description, status: isEnabled ? "on" : "off", ttl, policy: indented(policy) };
  const same = expiresAtMs === 0 ? [] : [["same", `As before: ${when(expiresAtMs)}`] as const];
  const question = (fields: Fields) =>
    policy !== "" && "policy" in changedFields(fields, shown) ? replacementOf(`the policy of ${name || accessKey}`) : undefined;
  return (
    <Dialog title={accessKey === undefined ? "New service account" : `Edit ${name || accessKey}`} onClose={onCancel}>
      <Form
        action={accessKey === undefined ? "Create service account" : "Save service account"}
        onSubmit={(fields) => onSave(changedFields(fields, shown))}
        question={question}
        onCancel={onCancel}
      >
        <Input label="Name" name="name" first={name} hint="The program that will use the key." />
        <Input label="Description" name="description" first={description} />
        <Choice
          label="Status"
          name="status"
          first={shown.status}
          options={[
            ["on", "Enabled"],
            ["off", "Disabled"],
          ]}
        />
        <Choice label="Expires after" name="ttl" first={ttl} options={[...same, ...LIFETIMES]} />
        {accessKey === undefined && <GrantFields hint="Limits the key to it. Leave it empty for no such limit." />}
        <TextArea
          label="Limiting policy (JSON)"
          name="policy"
          first={shown.policy}
          rows={6}
          hint="Without any limit, the service account has all permissions of its user."
        />
      </Form>
    </Dialog>
  );
}
