/** The access keys of S3 clients. A user sees its own service accounts instead. */

import type { UsersChanged } from "../../models/admin-model.ts";
import type { Bucket, Key, Keys, NewKey } from "../../models/model.ts";
import { ConfirmButton } from "../common/dialog.tsx";
import { Choice, type Fields, Form, Input } from "../common/form.tsx";
import { Loaded } from "../common/loaded.tsx";
import { useNotice } from "../common/notice.tsx";
import { ask, post, Refusal, useAnswer } from "../common/server.ts";
import { useSession } from "../common/session.ts";
import { OWN_SECRET_CHANGED, signInAgain } from "../common/sign-in-notice.ts";
import { Card, DialogButton } from "../common/summary.tsx";
import { when } from "../common/times.ts";
import { useSecretDialog } from "./secret-dialog.tsx";
import { LIFETIMES, ServiceAccounts } from "./service-accounts.tsx";
import { withWarning } from "./with-warning.ts";

export function KeysView() {
  const {
    isOperator,
    isManager,
    mayManageOwnServiceAccounts,
    mayChangeOwnSecret,
    user = "",
    displayName,
    isOfDirectory,
  } = useSession();
  return (
    <>
      <header>
        <div class="row apart">
          <h1>S3 keys</h1>
          {mayChangeOwnSecret && <OwnSecret />}
        </div>
        <p class="soft">Give each program its own key, so that you can revoke each one separately.</p>
      </header>
      {isOperator ? (
        <ClusterKeys />
      ) : displayName !== undefined && !isOfDirectory ? (
        <p>
          With single sign-on, you get temporary keys under <a href="#/connect">Connect</a>. For a program that needs a permanent
          key, {isManager ? <a href="#/users">add a user</a> : "ask an administrator to add a user"}.
        </p>
      ) : isManager || mayManageOwnServiceAccounts ? (
        <ServiceAccounts user={user} title={displayName} />
      ) : (
        <p>You may not create keys. Ask an administrator for one.</p>
      )}
    </>
  );
}

function OwnSecret() {
  const change = async ({ repeated, ...fields }: Fields): Promise<void> => {
    if (repeated !== fields.secretKey) throw new Refusal("The two new secret keys differ.", "repeated");
    const changed = await post<UsersChanged>("own-secret", {}, fields);
    signInAgain(withWarning(OWN_SECRET_CHANGED, changed));
  };
  return (
    <DialogButton
      label="Change your secret key"
      about="After a change, you sign in again, and clients need the new secret key. Your service accounts keep working."
    >
      {(close: () => void) => (
        <Form action="Change secret key" onSubmit={change} onCancel={close}>
          <Input label="Current secret" name="current" isSecret isRequired />
          <Input label="New secret" name="secretKey" isSecret isRequired />
          <Input label="New secret again" name="repeated" isSecret isRequired />
        </Form>
      )}
    </DialogButton>
  );
}

function ClusterKeys() {
  const keys = useAnswer("keys", () => ask<Keys>("keys"));
  return <Loaded from={keys}>{(answer) => <KeyList answer={answer} again={keys.again} />}</Loaded>;
}

function KeyList({ answer, again }: { readonly answer: Keys; readonly again: () => void }) {
  const [secret, show] = useSecretDialog();
  const [notice, say] = useNotice();
  const create = async ({ name = "", ...limits }: Fields): Promise<void> => {
    // Without that field, the key would get all buckets.
    if (answer.canLimit && !("bucket" in limits)) throw new Refusal("The buckets are not known yet. Try again in a moment.");
    show(await post<NewKey>("create-key", { name: name.trim(), role: "writer", ...limits }));
    say("");
    again();
  };
  const revoke = async ({ name, isRoot }: Key): Promise<void> => {
    await post("revoke-key", { name });
    say(`${isRoot ? "The root key" : name} is revoked. Gateways refuse it within a second.`);
    again();
  };
  const form = (close: () => void) => (
    <Form action="Create" onSubmit={(fields) => create(fields).then(close)} onCancel={close}>
      <Input label="Name" name="name" isRequired hint="The user or program that will use the key, without spaces." />
      {answer.canLimit ? (
        <Limits />
      ) : (
        <p class="banner">
          The key may read, change and delete the objects of all buckets until you revoke it, but changes no settings. For a key
          with fewer permissions, create a <a href="#/users">user</a>, or start a secure cluster with <code>--secure</code>.
        </p>
      )}
    </Form>
  );
  return (
    <>
      {notice}
      <Card
        heading="Access keys"
        action={
          <DialogButton label="New key" kind="main">
            {form}
          </DialogButton>
        }
      >
        <ul class="list">
          {answer.keys.map((key) => (
            <OneKey key={key.accessKey} listed={key} onRevoke={() => revoke(key)} />
          ))}
        </ul>
      </Card>
      <ServiceAccounts user={answer.rootUser} isOfRoot />
      {secret}
    </>
  );
}

function OneKey({ listed, onRevoke }: { readonly listed: Key; readonly onRevoke: () => Promise<void> }) {
  const { name, accessKey, mayWrite, mayChangeSettings, buckets, untilMs, seenAtMs, isOwn, isOfGateway, isOfUsers, isRoot } =
    listed;
  const use = isOwn
    ? "used by this session"
    : isOfUsers
      ? "used by gateways for all users"
      : isOfGateway && "used by an S3 gateway";
  const details = [
    `${mayWrite ? "Reads and writes" : "Reads"} ${buckets?.join(", ") ?? "all buckets"}`,
    mayChangeSettings && "Changes bucket settings and ACLs",
    untilMs !== null && `${untilMs < Date.now() ? "Expired" : "Expires"} ${when(untilMs)}`,
    seenAtMs !== null && `Last used ${when(seenAtMs)}`,
  ];
  return (
    <li>
      <span>
        {isRoot ? "Root key" : name}
        {accessKey !== name && <code>{accessKey}</code>}
        <small>{details.filter(Boolean).join(". ")}.</small>
      </span>
      {use ? (
        <small>{use}</small>
      ) : (
        <ConfirmButton
          label="Revoke"
          subject={isRoot ? "the root key" : name}
          title={isRoot ? "Revoke the root key?" : `Revoke the key ${name}?`}
          action="Revoke permanently"
          undo={null}
          onConfirm={onRevoke}
        >
          <p>
            Clients and presigned URLs that use this key stop working. Bucket policies that it has stored no longer allow
            anything.{isRoot && " Its service accounts are disabled."}
          </p>
        </ConfirmButton>
      )}
    </li>
  );
}

function Limits() {
  const buckets = useAnswer("buckets", () => ask<readonly Bucket[]>("buckets"));
  return (
    <>
      <Choice
        label="Permissions"
        name="role"
        options={[
          ["reader", "Read only"],
          ["writer", "Read and write"],
        ]}
      />
      <Loaded from={buckets}>
        {(all) => (
          <Choice label="Bucket" name="bucket" options={[["", "All buckets"], ...all.map(({ name }) => [name, name] as const)]} />
        )}
      </Loaded>
      <Choice label="Expires after" name="ttl" options={LIFETIMES} />
    </>
  );
}
