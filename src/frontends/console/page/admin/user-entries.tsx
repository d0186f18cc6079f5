/** The views of one user, one group and one policy. */

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { formatMany } from "../../../../core/base/units.ts";
import type { UserCredentials, UserListing } from "../../models/admin-model.ts";
import { ConfirmButton } from "../common/dialog.tsx";
import { type Fields, Form, Input, type Question, TextArea } from "../common/form.tsx";
import { leaveWith, useNotice, Warnings } from "../common/notice.tsx";
import { indented, replacementOf } from "../common/policy-text.ts";
import { Section } from "../common/section.tsx";
import { post } from "../common/server.ts";
import { NewSecret } from "../sharing/connect.tsx";
import { Grants } from "../sharing/grants.tsx";
import { AccessCheck } from "./access-check.tsx";
import { ServiceAccounts } from "./service-accounts.tsx";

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

interface PageProps {
  readonly kind: Kind;
  readonly name: string;
  readonly about?: string;
  /** Without sections, the entry does not exist. */
  readonly children?: ComponentChildren;
}

function EntryPage({ kind, name, about, children }: PageProps) {
  const [route, title] = LISTS[kind];
  return (
    <>
      <header>
        <nav aria-label="Breadcrumb">
          <a href={route}>{title}</a>
        </nav>
        <h1>{children === undefined ? `There is no ${kind} called ${name}.` : name}</h1>
        {about && <p class="soft">{about}</p>}
      </header>
      <div class="sections">{children}</div>
    </>
  );
}

export function OneUser({ all, name, onChange }: EntryProps) {
  const user = all.users.find((one) => one.name === name);
  if (user === undefined) return <EntryPage kind="user" name={name} />;
  const change = (fields: Fields) => post("change-user", { name }, fields).then(onChange);
  const about = user.needsSecret ? "This user cannot sign in until it gets a secret key." : "A user. Its name is its access key.";
  return (
    <EntryPage kind="user" name={name} about={about}>
      <Section heading="Buckets and folders" about={ABOUT_GRANTS}>
        <Grants of={{ kind: "user", name }} revision={user.policies.join()} onChange={onChange} />
      </Section>
      <Links of={name} heading="Policies" kind="policy" names={user.policies} all={namesOf(all.policies)} onChange={change} />
      <Links of={name} heading="Groups" kind="group" names={user.groups} all={namesOf(all.groups)} onChange={change} />
      <ServiceAccounts user={name} />
      <AccessCheck all={all} user={name} />
      <Secret name={name} onChange={onChange} />
      <Switch kind="user" name={name} isEnabled={user.isEnabled} onChange={change}>
        Its key, its service accounts and its presigned URLs stop working, and its sessions end.
      </Switch>
      <Removal kind="user" name={name}>
        Its secret key, its service accounts and its memberships are deleted with it. The objects that it has stored stay.
      </Removal>
    </EntryPage>
  );
}

export function OneGroup({ all, name, onChange }: EntryProps) {
  const group = all.groups.find((one) => one.name === name);
  if (group === undefined) return <EntryPage kind="group" name={name} />;
  const change = (fields: Fields) => post("change-group", { name }, fields).then(onChange);
  return (
    <EntryPage kind="group" name={name} about={`A group with ${formatMany(group.members.length, "member")}.`}>
      <Links of={name} heading="Members" kind="user" names={group.members} all={namesOf(all.users)} onChange={change} />
      <Section heading="Buckets and folders" about={ABOUT_GRANTS}>
        <Grants of={{ kind: "group", name }} revision={group.policies.join()} onChange={onChange} />
      </Section>
      <Links of={name} heading="Policies" kind="policy" names={group.policies} all={namesOf(all.policies)} onChange={change} />
      <Switch kind="group" name={name} isEnabled={group.isEnabled} onChange={change}>
        Its members are locked out of everything, including what their own policies and other groups allow. To take away only the
        rights of this group, remove its members instead.
      </Switch>
      <Removal kind="group" name={name} obstacle={group.members.length > 0 && "Remove its members first."}>
        Its policies stay.
      </Removal>
    </EntryPage>
  );
}

export function OnePolicy({ all, name, onChange }: EntryProps) {
  const [notice, say] = useNotice();
  const policy = all.policies.find((one) => one.name === name);
  if (policy === undefined) return <EntryPage kind="policy" name={name} />;
  const { text, isBuiltIn, updatedAtMs } = policy;
  const holders = (["user", "group"] as const).flatMap((kind) => holdersOf(all[`${kind}s`], name).map((one) => ({ kind, one })));
  const save = async (fields: Fields): Promise<void> => {
    say("");
    await post("change-policy", { name, seen: updatedAtMs }, fields);
    onChange();
    say(`The policy ${name} is saved and in force.`);
  };
  return (
    <EntryPage
      kind="policy"
      name={name}
      about={isBuiltIn ? "A built-in policy. Saving it stores your own version." : "A policy."}
    >
      <Section heading="Document">
        <Warnings texts={policy.warnings} />
        <Form key={updatedAtMs} action="Save policy" onSubmit={save} question={() => replacementOf(`the policy ${name}`)}>
          <TextArea label="Policy document (JSON)" name="text" first={indented(text)} rows={14} />
        </Form>
        {notice}
      </Section>
      <Section heading="Attached to">
        <p class="row">
          {holders.length === 0 && "Nobody. Attach it on the page of a user or a group."}
          {holders.map(({ kind, one }) => (
            <a key={`${kind} ${one}`} href={entryRoute(kind, one)}>
              {kind === "group" ? `${one} (group)` : one}
            </a>
          ))}
        </p>
      </Section>
      {!isBuiltIn && (
        <Removal kind="policy" name={name} obstacle={holders.length > 0 && "Remove it from its users and groups first."}>
          Its document is not kept.
        </Removal>
      )}
    </EntryPage>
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
  readonly onChange: (fields: Fields) => Promise<void>;
}

const ABOUT_LINKS: Readonly<Record<Kind, string>> = {
  policy: "Policies allow or deny S3 actions. A Deny overrides every Allow.",
  group: "The user also gets the policies of its groups.",
  user: "Each member gets the policies of the group.",
};

/** The policies, groups or members of an entry. Each change adds or removes one name, so it cannot undo that of somebody else. */
function Links({ of, heading, kind, names, all, onChange }: LinksProps) {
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
    <Section heading={heading} about={ABOUT_LINKS[kind]}>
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
    </Section>
  );
}

function Secret({ name, onChange }: Omit<EntryProps, "all">) {
  const [made, show] = useState<UserCredentials>();
  const replace = async (fields: Fields): Promise<void> => {
    show(await post<UserCredentials>("user-secret", { name }, fields));
    onChange();
  };
  const question = (): Question => ({
    title: `Replace the secret key of ${name}?`,
    action: "Replace permanently",
    undo: null,
    children: <p>The old secret key stops working, and the user's sessions end. Its service accounts keep working.</p>,
  });
  return (
    <Section heading="Secret key" about="The secret key cannot be shown, but you can replace it.">
      {made ? (
        <NewSecret name={name} credentials={made} onDone={() => show(undefined)} />
      ) : (
        <Form action="Replace secret key" onSubmit={replace} question={question}>
          <Input label="New secret key" name="secretKey" hint="Leave it empty to get a random one." />
        </Form>
      )}
    </Section>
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
  const [notice, say] = useNotice();
  const verb = isEnabled ? "Disable" : "Enable";
  const toggle = async (): Promise<void> => {
    await onChange({ status: isEnabled ? "off" : "on" });
    say(`The ${kind} ${name} is now ${isEnabled ? "disabled" : "enabled"}.`);
  };
  return (
    <Section heading="Status">
      <p class="row">
        The {kind} is {isEnabled ? "enabled" : "disabled"}.
        <ConfirmButton
          label={verb}
          subject={name}
          title={`${verb} the ${kind} ${name}?`}
          action={verb}
          undo={`You can ${isEnabled ? "enable" : "disable"} it again at any time.`}
          onConfirm={toggle}
        >
          {isEnabled && <p>{children}</p>}
        </ConfirmButton>
      </p>
      {notice}
    </Section>
  );
}

/** `obstacle` says why the entry cannot be deleted now. */
function Removal({ kind, name, obstacle, children }: ActionProps & { readonly obstacle?: string | false }) {
  const remove = async (): Promise<void> => {
    await post(`remove-${kind}`, { name });
    leaveWith(LISTS[kind][0], `The ${kind} ${name} is deleted.`);
  };
  return (
    <Section heading={`Delete the ${kind}`}>
      <p class={obstacle ? "soft" : ""}>
        {obstacle || (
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
        )}
      </p>
    </Section>
  );
}
