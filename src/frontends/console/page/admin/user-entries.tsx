/** The views of one user, one group and one policy. */

import { useEffect } from "preact/hooks";
import { formatMany } from "../../../../core/base/units.ts";
import type { UserCredentials, UserListing, UsersChanged } from "../../models/admin-model.ts";
import type { GranteeAccess } from "../../models/grant-model.ts";
import { ConfirmButton } from "../common/dialog.tsx";
import { type Fields, Form, Input, type Question, TextArea } from "../common/form.tsx";
import { leaveWith, useNotice, Warnings } from "../common/notice.tsx";
import { State } from "../common/parts.tsx";
import { indented, replacementOf } from "../common/policy-text.ts";
import { routeOf } from "../common/routes.ts";
import { ask, post, useAnswer } from "../common/server.ts";
import { useSession } from "../common/session.ts";
import { OWN_SECRET_CHANGED, signInAgain } from "../common/sign-in-notice.ts";
import { Card, Cards, DialogButton, Setting, Some, SummaryHeader, useSay } from "../common/summary.tsx";
import { Grants } from "../sharing/grants.tsx";
import { AccessCheck } from "./access-check.tsx";
import { useSecretDialog } from "./secret-dialog.tsx";
import { ServiceAccounts } from "./service-accounts.tsx";
import { withWarning } from "./with-warning.ts";

export type Kind = "user" | "group" | "policy";

const LISTS: Readonly<Record<Kind, readonly [route: string, title: string]>> = {
  user: ["#/users", "All users"],
  group: ["#/users/groups", "All groups"],
  policy: ["#/users/policies", "All policies"],
};

const ABOUT_GRANTS = "Each entry is stored as an ordinary policy. Other policies can allow or deny more.";

export interface EntryProps {
  readonly all: UserListing;
  readonly name: string;
  readonly onChange: () => void;
}

export function entryRoute(kind: Kind, name: string): string {
  return `#/users/${kind}/${encodeURIComponent(name)}`;
}

/** The names of the users or groups to which a policy is attached. */
export function holdersOf(entries: UserListing["users" | "groups"], policy: string): readonly string[] {
  return entries.flatMap(({ name, policies }) => (policies.includes(policy) ? name : []));
}

function namesOf(entries: readonly { readonly name: string }[]): readonly string[] {
  return entries.map(({ name }) => name);
}

function changeOf(kind: "user" | "group", name: string, onChange: () => void): LinksProps["onChange"] {
  return async (fields) => {
    const changed = await post<UsersChanged>(`change-${kind}`, { name }, fields);
    onChange();
    return changed;
  };
}

function Missing({ kind, name }: { readonly kind: Kind; readonly name: string }) {
  return <SummaryHeader list={LISTS[kind]} icon="user" name={`There is no ${kind} called ${name}.`} />;
}

export function Chip({ kind, name }: { readonly kind: Kind; readonly name: string }) {
  return (
    <a class="chip" href={entryRoute(kind, name)}>
      {name}
    </a>
  );
}

export function OneUser({ all, name, onChange }: EntryProps) {
  const user = all.users.find((one) => one.name === name);
  if (user === undefined) return <Missing kind="user" name={name} />;
  const change = changeOf("user", name, onChange);
  return (
    <>
      <SummaryHeader list={LISTS.user} icon="user" name={name} about="User">
        <Removal kind="user" name={name}>
          Its secret key, its service accounts, its memberships and its shares are deleted with it. The objects that it has stored
          stay.
        </Removal>
        <DialogButton label="Check access" kind="main">
          <AccessCheck all={all} user={name} />
        </DialogButton>
      </SummaryHeader>
      <Cards>
        <Card heading="Permissions">
          <Folders
            kind="user"
            name={name}
            groups={user.groups}
            revision={revisionOf([user, ...all.groups.filter((group) => user.groups.includes(group.name))])}
            onChange={onChange}
          />
          <Links of={name} heading="Policies" kind="policy" names={user.policies} all={namesOf(all.policies)} onChange={change} />
          <Links of={name} heading="Groups" kind="group" names={user.groups} all={namesOf(all.groups)} onChange={change} />
        </Card>
        <Card heading="Sign-in">
          <Switch kind="user" name={name} isEnabled={user.isEnabled} onChange={change}>
            Its key, its service accounts and its presigned URLs stop working, and its sessions end.
          </Switch>
          {all.groups
            .filter((group) => !group.isEnabled && user.groups.includes(group.name))
            .map((group) => (
              <p key={group.name} class="banner warning">
                The user is locked out, because its group {group.name} is disabled.
              </p>
            ))}
          <Setting label="Access key" value={name} />
          <Secret name={name} isMissing={user.needsSecret === true} onChange={onChange} />
        </Card>
      </Cards>
      <ServiceAccounts user={name} />
    </>
  );
}

export function OneGroup({ all, name, onChange }: EntryProps) {
  const group = all.groups.find((one) => one.name === name);
  if (group === undefined) return <Missing kind="group" name={name} />;
  const change = changeOf("group", name, onChange);
  return (
    <>
      <SummaryHeader
        list={LISTS.group}
        icon="user"
        name={name}
        about={`Group with ${formatMany(group.members.length, "member")}`}
      >
        <Removal kind="group" name={name} obstacle={group.members.length > 0 && "Remove its members first."}>
          Its shares end. The policies that somebody has written stay.
        </Removal>
      </SummaryHeader>
      <Cards>
        <Card heading="Permissions">
          <Folders kind="group" name={name} groups={[]} revision={revisionOf([group])} onChange={onChange} />
          <Links
            of={name}
            heading="Policies"
            kind="policy"
            names={group.policies}
            all={namesOf(all.policies)}
            onChange={change}
          />
        </Card>
        <Card heading="Membership">
          <Links of={name} heading="Members" kind="user" names={group.members} all={namesOf(all.users)} onChange={change} />
          <Switch kind="group" name={name} isEnabled={group.isEnabled} onChange={change}>
            Its members are locked out of everything, including what their own policies and other groups allow. To take away only
            the rights of this group, remove its members instead.
          </Switch>
        </Card>
      </Cards>
    </>
  );
}

export function OnePolicy({ all, name, onChange }: EntryProps) {
  const [notice, say] = useNotice();
  const policy = all.policies.find((one) => one.name === name);
  if (policy === undefined) return <Missing kind="policy" name={name} />;
  const { text, isBuiltIn, updatedAtMs } = policy;
  const chips = (kind: "user" | "group") =>
    holdersOf(all[`${kind}s`], name).map((one) => <Chip key={one} kind={kind} name={one} />);
  const [users, groups] = [chips("user"), chips("group")];
  const entries = (policy.ldapHolders ?? []).map((dn) => (
    <bdi class="dn" key={dn}>
      {dn}
    </bdi>
  ));
  const save = async (fields: Fields): Promise<void> => {
    say("");
    await post("change-policy", { name, seen: updatedAtMs }, fields);
    onChange();
    say(`The policy ${name} is saved and in force.`);
  };
  return (
    <>
      <SummaryHeader
        list={LISTS.policy}
        icon="document"
        name={name}
        about={isBuiltIn ? "Built-in policy. Saving it stores your own version." : "Policy"}
      >
        {!isBuiltIn && (
          <Removal
            kind="policy"
            name={name}
            obstacle={users.length + groups.length + entries.length > 0 && "Remove it from its users and groups first."}
          >
            Its document is not kept.
          </Removal>
        )}
      </SummaryHeader>
      <Cards>
        <Card heading="Document">
          <Warnings texts={policy.warnings} />
          <Form key={updatedAtMs} action="Save policy" onSubmit={save} question={() => replacementOf(`the policy ${name}`)}>
            <TextArea label="Policy document (JSON)" name="text" first={indented(text)} rows={14} />
          </Form>
          {notice}
        </Card>
        <Card heading="Attached to">
          <Setting label="Users" value={<Some items={users} max={users.length} />} />
          <Setting label="Groups" value={<Some items={groups} max={groups.length} />} />
          {entries.length > 0 && (
            <Setting label="Directory" value={<Some items={entries} max={20} />}>
              <a href="#/users/directory">Edit</a>
            </Setting>
          )}
          <p class="soft">Attach the policy on the page of a user or a group.</p>
        </Card>
      </Cards>
    </>
  );
}

/** What the effect of grants depends on. */
function revisionOf(holders: readonly UserListing["users" | "groups"][number][]): string {
  return JSON.stringify(holders.map(({ name, isEnabled, policies }) => [name, isEnabled, policies]));
}

interface FoldersProps extends Omit<EntryProps, "all"> {
  readonly kind: "user" | "group";
  readonly groups: readonly string[];
  /** The grants are read again when this changes. */
  readonly revision: string;
}

/** Lists what was given, and what the authorizer says stands in its way. Other policies may allow more. */
function Folders({ kind, name, groups, revision, onChange }: FoldersProps) {
  const { answer, failure, again } = useAnswer(name, () => ask<readonly GranteeAccess[]>("grants"));
  useEffect(again, [revision]);
  const items = answer
    ?.filter((one) => (one.kind === kind ? one.name === name : one.kind === "group" && groups.includes(one.name)))
    .flatMap((holder) =>
      holder.grants.map(({ path, level, obstacle, absence }) => (
        <p key={holder.title + path}>
          <a href={routeOf("files", path.slice(0, -1))}>{path.slice(1, -1)}</a>
          <small class={obstacle && "warning"}>
            Given for {level === "write" ? "reading and writing" : "reading"}
            {holder.kind !== kind && ` to the group ${holder.name}`}
            {obstacle && `, but ${obstacle}`}
          </small>
          {absence && <small class="warning">{absence}</small>}
        </p>
      )),
    );
  return (
    <Setting label="Shared folders" value={items && <Some items={items} max={4} />} failure={failure}>
      <DialogButton label="Edit" title="Shared folders" kind="bare" about={ABOUT_GRANTS}>
        <Grants of={{ kind, name }} revision={revision} onChange={onChange} />
      </DialogButton>
    </Setting>
  );
}

interface LinksProps {
  /** The name of the user or group that this page shows. */
  readonly of: string;
  readonly heading: string;
  readonly kind: Kind;
  readonly names: readonly string[];
  /** All names of this kind. */
  readonly all: readonly string[];
  /** Gets one field, such as `add-policy` or `remove-group`. */
  readonly onChange: (fields: Fields) => Promise<UsersChanged>;
}

const ABOUT_LINKS: Readonly<Record<Kind, string>> = {
  policy: "Policies allow or deny S3 actions. A Deny overrides every Allow.",
  group: "The user also gets the policies of its groups.",
  user: "Each member gets the policies of the group.",
};

/** The policies, groups or members of an entry. */
function Links(props: LinksProps) {
  const { heading, kind, names } = props;
  return (
    <Setting label={heading} value={<Some items={names.map((name) => <Chip key={name} kind={kind} name={name} />)} max={8} />}>
      <DialogButton label="Edit" title={heading} kind="bare" about={ABOUT_LINKS[kind]}>
        <LinkEditor {...props} />
      </DialogButton>
    </Setting>
  );
}

/** Each change adds or removes one name, so it cannot undo that of somebody else. */
function LinkEditor({ of, kind, names, all, onChange }: LinksProps) {
  const [notice, say] = useNotice();
  const field = `add-${kind}`;
  const add = async (fields: Fields, form: HTMLFormElement): Promise<void> => {
    const name = fields[field]?.trim() ?? "";
    say("");
    await onChange({ [field]: name });
    form.reset();
    say(`The ${kind} ${name} is added.`);
  };
  const remove = async (name: string): Promise<void> => {
    await onChange({ [`remove-${kind}`]: name });
    say(`The ${kind} ${name} is removed from ${of}.`);
  };
  return (
    <>
      {names.length > 0 && (
        <ul class="list">
          {names.map((name) => (
            <li key={name}>
              <a href={entryRoute(kind, name)}>{name}</a>
              <ConfirmButton
                label="Remove"
                subject={name}
                title={`Remove the ${kind} ${name} from ${of}?`}
                action="Remove"
                undo="You can add it again at any time."
                onConfirm={() => remove(name)}
              >
                <p>The permissions change at once. The {kind} itself is not deleted.</p>
              </ConfirmButton>
            </li>
          ))}
        </ul>
      )}
      <Form action={`Add ${kind}`} onSubmit={add}>
        <Input
          label={`Name of a ${kind}`}
          name={field}
          isRequired
          placeholder="Type or choose a name"
          suggestions={[...new Set(all).difference(new Set(names))]}
        />
      </Form>
      {notice}
    </>
  );
}

function Secret({ name, isMissing, onChange }: Omit<EntryProps, "all"> & { readonly isMissing: boolean }) {
  const [secret, show] = useSecretDialog();
  const isOwn = useSession().user === name;
  const replace = async (fields: Fields): Promise<void> => {
    const changed = await post<UserCredentials & UsersChanged>("user-secret", { name }, fields);
    if (isOwn) return signInAgain(withWarning(OWN_SECRET_CHANGED, changed));
    show(changed);
    onChange();
  };
  const question = (): Question => ({
    title: `Replace the secret key of ${name}?`,
    action: "Replace permanently",
    undo: null,
    children: <p>The old secret key stops working, and the user's sessions end. Its service accounts keep working.</p>,
  });
  return (
    <Setting label="Secret key" value={isMissing ? "None, so the user cannot sign in" : "Set, and never shown again"}>
      <DialogButton label="Replace" title="Secret key" kind="bare">
        {(close: () => void) => (
          <Form
            action="Replace secret key"
            onSubmit={(fields) => replace(fields).then(close)}
            question={question}
            onCancel={close}
          >
            <Input
              label="New secret key"
              name="secretKey"
              hint={isOwn ? "You need it to sign in again at once." : "Leave it empty to get a random one."}
            />
          </Form>
        )}
      </DialogButton>
      {secret}
    </Setting>
  );
}

interface ActionProps {
  readonly kind: Kind;
  readonly name: string;
  /** What the action does. */
  readonly children: string;
}

function Switch(props: ActionProps & Pick<LinksProps, "onChange"> & { readonly isEnabled: boolean }) {
  const { kind, name, isEnabled, onChange, children } = props;
  const say = useSay();
  const verb = isEnabled ? "Disable" : "Enable";
  const toggle = async (): Promise<void> => {
    const changed = await onChange({ status: isEnabled ? "off" : "on" });
    say(withWarning(`The ${kind} ${name} is now ${isEnabled ? "disabled" : "enabled"}.`, changed));
  };
  return (
    <Setting label="Status" value={<State severity={isEnabled ? "note" : "warning"}>{isEnabled ? "Enabled" : "Disabled"}</State>}>
      <ConfirmButton
        kind="bare"
        label={verb}
        subject={name}
        title={`${verb} the ${kind} ${name}?`}
        action={verb}
        undo={`You can ${isEnabled ? "enable" : "disable"} it again at any time.`}
        onConfirm={toggle}
      >
        {isEnabled && <p>{children}</p>}
      </ConfirmButton>
    </Setting>
  );
}

/** `obstacle` says why the entry cannot be deleted now. */
function Removal({ kind, name, obstacle, children }: ActionProps & { readonly obstacle?: string | false }) {
  const remove = async (): Promise<void> => {
    const changed = await post<UsersChanged>(`remove-${kind}`, { name });
    leaveWith(LISTS[kind][0], withWarning(`The ${kind} ${name} is deleted.`, changed));
  };
  if (obstacle)
    return (
      <DialogButton label="Delete" title={name}>
        <p>
          This {kind} cannot be deleted yet. {obstacle}
        </p>
      </DialogButton>
    );
  return (
    <ConfirmButton
      label="Delete"
      subject={name}
      title={`Delete the ${kind} ${name}?`}
      action="Delete permanently"
      undo={null}
      onConfirm={remove}
    >
      <p>{children}</p>
    </ConfirmButton>
  );
}
