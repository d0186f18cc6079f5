/** The people and groups of the LDAP directory: which policies they have, and who has keys. */

import { useState } from "preact/hooks";
import { formatCount } from "../../../../core/base/units.ts";
import type { DirectoryListing, DirectoryMapping, DirectoryPerson, PersonDetails } from "../../../../core/views/directory.ts";
import type { UserListing } from "../../models/admin-model.ts";
import { ConfirmButton } from "../common/dialog.tsx";
import { Choice, type Fields, Form, Input } from "../common/form.tsx";
import { Loaded } from "../common/loaded.tsx";
import { useNotice } from "../common/notice.tsx";
import { State } from "../common/parts.tsx";
import { ask, post, useAnswer } from "../common/server.ts";
import { Card, Cards, DialogButton, Setting, Some, SummaryHeader, useSay } from "../common/summary.tsx";
import { AccessCheck } from "./access-check.tsx";
import { ServiceAccounts } from "./service-accounts.tsx";
import { Chip, type EntryProps } from "./user-entries.tsx";

/** A directory may have thousands of people. The filter finds the others. */
const ROWS_MAX = 100;
const LIST = ["#/users/directory", "Directory"] as const;
const NOUNS = { user: "Person", group: "Group" } as const;

function personRoute(name: string): string {
  return `#/users/person/${encodeURIComponent(name)}`;
}

export function DirectoryTab({ all }: { readonly all: UserListing }) {
  const listing = useAnswer("directory", () => ask<DirectoryListing>("directory"));
  const [notice, say] = useNotice();
  const [filter, setFilter] = useState("");
  const matches = (...texts: readonly string[]): boolean =>
    texts.some((text) => text.toLowerCase().includes(filter.trim().toLowerCase()));
  const changed = (text: string): void => {
    say(text);
    listing.again();
  };
  return (
    <Loaded from={listing}>
      {({ mappings, people }) => (
        <>
          {notice}
          {(mappings.length + people.length > 10 || filter !== "") && (
            <div class="row">
              <input
                class="filter"
                aria-label="Filter by name, DN or policy"
                placeholder="Filter by name, DN or policy"
                onInput={(event) => setFilter(event.currentTarget.value)}
              />
            </div>
          )}
          <Card heading="Attached policies" action={<Attach all={all} onChange={changed} />}>
            {mappings.length === 0 && <p class="soft">Nobody in the directory can sign in until you attach a policy.</p>}
            <Mappings mappings={mappings.filter(({ dn, policies }) => matches(dn, ...policies))} onChange={changed} />
          </Card>
          <Card heading="People with keys or recent sessions" action={<FindPerson />}>
            {people.length === 0 && <p class="soft">Nobody has a key or a recent session.</p>}
            <People people={people.filter(({ name, loginName, dn }) => matches(name, loginName, dn))} />
          </Card>
        </>
      )}
    </Loaded>
  );
}

interface AttachProps {
  readonly all: UserListing;
  /** The DN of the person whose page this is. Without it, the form asks who gets the policy. */
  readonly dn?: string;
  readonly onChange: (notice: string) => void;
}

function Attach({ all, dn, onChange }: AttachProps) {
  const attach = async ({ kind = "user", holder = dn ?? "", policy = "" }: Fields): Promise<void> => {
    const found = await post<Pick<DirectoryMapping, "dn">>("directory-attach", {}, { kind, holder, policy });
    onChange(`The policy ${policy} is attached to ${found.dn}.`);
  };
  const policies = all.policies.map(({ name }) => [name, name] as const);
  return (
    <DialogButton label="Attach policy" about="A person has the policies of their own entry and of all their groups.">
      {(close: () => void) => (
        <Form action="Attach" onSubmit={(fields) => attach(fields).then(close)} onCancel={close}>
          {dn === undefined && (
            <>
              <Choice
                label="Attach to"
                name="kind"
                options={[
                  ["group", "A group"],
                  ["user", "A person"],
                ]}
              />
              <Input label="Name or DN" name="holder" isRequired hint="As in the directory, such as design or anna." />
            </>
          )}
          <Choice label="Policy" name="policy" options={[["", "Choose a policy"], ...policies]} />
        </Form>
      )}
    </DialogButton>
  );
}

function FindPerson() {
  const find = async ({ name = "" }: Fields): Promise<void> => {
    location.hash = personRoute((await ask<PersonDetails>("person", { name: name.trim() })).name);
  };
  return (
    <DialogButton label="Find person" about="Shows the groups, policies and keys of anybody in the directory.">
      {(close: () => void) => (
        <Form action="Find" onSubmit={find} onCancel={close}>
          <Input label="Login name" name="name" isRequired />
        </Form>
      )}
    </DialogButton>
  );
}

function More({ count }: { readonly count: number }) {
  return count > ROWS_MAX && <p>{formatCount(count - ROWS_MAX)} more are not shown. Use the filter to find them.</p>;
}

function Mappings({ mappings, onChange }: { readonly mappings: readonly DirectoryMapping[] } & Pick<AttachProps, "onChange">) {
  const rows = mappings.flatMap(({ policies, ...holder }) => policies.map((policy) => ({ ...holder, policy })));
  const detach = async ({ kind, dn, policy }: (typeof rows)[number]): Promise<void> => {
    await post("directory-detach", {}, { kind, holder: dn, policy });
    onChange(`The policy ${policy} is detached from ${dn}.`);
  };
  if (rows.length === 0) return null;
  return (
    <>
      <ul class="list">
        {rows.slice(0, ROWS_MAX).map((row) => (
          <li key={JSON.stringify(row)}>
            <span>
              <bdi class="dn">{row.dn}</bdi>
              <small>{NOUNS[row.kind]}</small>
            </span>
            <span class="row">
              <Chip kind="policy" name={row.policy} />
              <ConfirmButton
                label="Detach"
                subject={`${row.policy} from ${row.dn}`}
                title={`Detach the policy ${row.policy}?`}
                action="Detach"
                undo="You can attach it again at any time."
                onConfirm={() => detach(row)}
              >
                <p>
                  The permissions of {row.kind === "group" && "all members of "}
                  <bdi class="dn">{row.dn}</bdi> change at once.
                </p>
              </ConfirmButton>
            </span>
          </li>
        ))}
      </ul>
      <More count={rows.length} />
    </>
  );
}

function People({ people }: { readonly people: readonly DirectoryPerson[] }) {
  if (people.length === 0) return null;
  return (
    <>
      <ul class="list">
        {people.slice(0, ROWS_MAX).map(({ name, loginName, dn, suspension, keyCount }) => (
          <li key={name}>
            <span>
              <span>
                <a href={personRoute(name)}>{loginName}</a>
                {suspension && <span class="badge warning">suspended</span>}
              </span>
              <small>
                <bdi class="dn">{dn}</bdi>
              </small>
            </span>
            <small>{keyCount === 1 ? "1 key" : `${formatCount(keyCount)} keys`}</small>
          </li>
        ))}
      </ul>
      <More count={people.length} />
    </>
  );
}

export function OnePerson({ all, name }: EntryProps) {
  const person = useAnswer(name, () => ask<PersonDetails>("person", { name }));
  return (
    <Loaded from={person}>
      {(found) => (
        <>
          <SummaryHeader list={LIST} icon="user" name={found.loginName} about="Person in the directory">
            <DialogButton label="Check access" kind="main">
              <AccessCheck all={all} user={found.name} />
            </DialogButton>
          </SummaryHeader>
          <Cards>
            <PersonCards all={all} person={found} onChange={person.again} />
          </Cards>
          <ServiceAccounts user={found.name} title={found.loginName} isSuspended={found.suspension !== undefined} />
        </>
      )}
    </Loaded>
  );
}

interface PersonProps extends Omit<EntryProps, "name"> {
  readonly person: PersonDetails;
}

function PersonCards({ all, person: { name, loginName, dn, groups, mappings, suspension }, onChange }: PersonProps) {
  const say = useSay();
  const changed = (text: string): void => {
    say(text);
    onChange();
  };
  const revoke = async (): Promise<void> => {
    await post("revoke-sessions", { name });
    say(`The sessions of ${loginName} have ended.`);
  };
  const status = suspension === undefined ? "Active" : `Suspended, because ${suspension}`;
  return (
    <>
      <Card heading="Policies" action={<Attach all={all} dn={dn} onChange={changed} />}>
        {mappings.length === 0 && <p class="soft">Without a policy, {loginName} cannot sign in.</p>}
        <Mappings mappings={mappings} onChange={changed} />
      </Card>
      <Card heading="Directory">
        <Setting label="Status" value={<State severity={suspension ? "warning" : "note"}>{status}</State>} />
        <Setting label="Entry" value={<bdi class="dn">{dn}</bdi>} />
        <Setting
          label="Groups"
          value={
            <Some
              items={groups.map((one) => (
                <bdi class="dn" key={one}>
                  {one}
                </bdi>
              ))}
              max={groups.length}
            />
          }
        />
        <Setting label="Name in logs" value={name} />
        <Setting label="Sessions" value="Sign-ins, temporary keys and share links">
          <ConfirmButton
            label="Revoke"
            kind="bare"
            subject={`the sessions of ${loginName}`}
            title={`Revoke the sessions of ${loginName}?`}
            action="Revoke"
            isDestructive
            undo="A new sign-in still works. To keep somebody out, disable them in the directory."
            onConfirm={revoke}
          >
            <p>All sign-ins, temporary keys and share links end at once. Service accounts keep working.</p>
          </ConfirmButton>
        </Setting>
      </Card>
    </>
  );
}
