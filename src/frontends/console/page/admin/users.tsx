/** The lists of users, groups and policies. A route such as `#/users/group/staff` leads to one of them. */

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { formatCount } from "../../../../core/base/units.ts";
import type { UserCredentials, UserListing } from "../../models/admin-model.ts";
import { Choice, type Fields, Form, Input, TextArea } from "../common/form.tsx";
import { Icon } from "../common/icons.tsx";
import { Loaded } from "../common/loaded.tsx";
import { useNotice } from "../common/notice.tsx";
import { indented } from "../common/policy-text.ts";
import { ask, post, useAnswer } from "../common/server.ts";
import { useSession } from "../common/session.ts";
import { DialogButton } from "../common/summary.tsx";
import { GrantFields } from "../sharing/grants.tsx";
import { AccessCheck } from "./access-check.tsx";
import { DirectoryTab, OnePerson } from "./directory.tsx";
import { SignIns } from "./people.tsx";
import { useSecretDialog } from "./secret-dialog.tsx";
import { type EntryProps, entryRoute, holdersOf, type Kind, OneGroup, OnePolicy, OneUser } from "./user-entries.tsx";

const TABS = [
  ["", "Users"],
  ["groups", "Groups"],
  ["directory", "Directory"],
  ["policies", "Policies"],
  ["check", "Check access"],
] as const;

const ENTRIES = new Map([
  ["user", OneUser],
  ["group", OneGroup],
  ["policy", OnePolicy],
  ["person", OnePerson],
]);

/** A cluster may have thousands of users. The filter finds the others. */
const ROWS_MAX = 200;

const POLICY_HINT = "The built-in policies cover all buckets. As in MinIO, readonly and writeonly cannot list or browse files.";

type ListProps = Omit<EntryProps, "name">;

/** `about`: the route after `#/users/`. */
export function UsersView({ about }: { readonly about: string }) {
  const users = useAnswer("users", () => ask<UserListing>("users"));
  const { again } = users;
  // A dialog with a new secret must outlast a failure to read the list again.
  const known = users.answer ?? users.stale;
  const [notice] = useNotice(true);
  // A console without a directory still shows what is stored about one.
  const hasDirectory = useSession().hasDirectory || known?.policies.some(({ ldapHolders }) => ldapHolders !== undefined);
  const [tab = "", ...rest] = about.split("/");
  const Entry = ENTRIES.get(tab);
  if (Entry !== undefined)
    return <Loaded from={users}>{(all) => <Entry all={all} name={rest.join("/")} onChange={again} />}</Loaded>;
  return (
    <>
      <header>
        <div class="row apart">
          <h1>Users and policies</h1>
          {known && tab === "" && <NewUser all={known} onChange={again} />}
          {known && tab === "groups" && <NewGroup all={known} />}
          {known && tab === "policies" && <NewPolicy />}
        </div>
        <nav class="tabs" aria-label="Users and policies">
          {TABS.filter(([id]) => id !== "directory" || hasDirectory).map(([id, title]) => (
            <a key={id} href={`#/users/${id}`} aria-current={id === tab ? "page" : undefined}>
              {title}
            </a>
          ))}
        </nav>
      </header>
      {notice}
      <Loaded from={users}>
        {(all) => (
          <>
            {tab === "" && <Users all={all} />}
            {tab === "" && <SignIns />}
            {tab === "groups" && <Groups all={all} />}
            {tab === "directory" && <DirectoryTab all={all} />}
            {tab === "policies" && <Policies all={all} />}
            {tab === "check" && <AccessCheck all={all} />}
          </>
        )}
      </Loaded>
    </>
  );
}

interface TableProps<Row> {
  readonly kind: Kind;
  readonly rows: readonly Row[];
  /** The headings after "Name". A phone shows only the first. */
  readonly headings: readonly string[];
  readonly cells: (row: Row) => readonly string[];
  readonly remark: (row: Row) => ComponentChildren;
}

function Table<Row extends { readonly name: string }>({ kind, rows, headings, cells, remark }: TableProps<Row>) {
  const [filter, setFilter] = useState("");
  const found = rows.filter(({ name }) => name.toLowerCase().includes(filter.trim().toLowerCase()));
  if (rows.length === 0) return <p class="empty">There are no {kind}s yet.</p>;
  return (
    <section>
      {rows.length > 10 && (
        <div class="row apart">
          <input
            class="filter"
            aria-label="Filter by name"
            placeholder="Filter by name"
            onInput={(event) => setFilter(event.currentTarget.value)}
          />
        </div>
      )}
      <table class="records">
        <thead>
          <tr>
            <th>Name</th>
            {headings.map((heading, index) => (
              <th key={heading} class={index > 0 ? "wide" : ""}>
                {heading}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {found.slice(0, ROWS_MAX).map((row) => (
            <tr key={row.name}>
              <td>
                <span class="state">
                  <Icon name={kind === "policy" ? "document" : "user"} />
                  <span>
                    <a href={entryRoute(kind, row.name)}>{row.name}</a>
                    {remark(row) && <span class="badge">{remark(row)}</span>}
                  </span>
                </span>
              </td>
              {cells(row).map((cell, index) => (
                <td key={headings[index]} class={index > 0 ? "names wide" : "names"}>
                  {cell}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      {found.length === 0 && <p>No name contains “{filter}”.</p>}
      {found.length > ROWS_MAX && <p>{formatCount(found.length - ROWS_MAX)} more are not shown. Use the filter to find them.</p>}
    </section>
  );
}

function someOf(names: readonly string[]): string {
  return (names.slice(0, 5).join(", ") || "none") + (names.length > 5 ? ` and ${formatCount(names.length - 5)} more` : "");
}

function optionsOf(entries: readonly { readonly name: string }[]): readonly (readonly [string, string])[] {
  return [["", "None"], ...entries.map(({ name }) => [name, name] as const)];
}

function Users({ all }: Pick<ListProps, "all">) {
  const accounts = Map.groupBy(all.serviceAccounts, ({ user }) => user);
  return (
    <Table
      kind="user"
      rows={all.users}
      headings={["Policies", "Groups", "Service accounts"]}
      cells={({ name, policies, groups }) => [someOf(policies), someOf(groups), formatCount(accounts.get(name)?.length ?? 0)]}
      remark={({ isEnabled, needsSecret }) => (isEnabled ? needsSecret && "has no secret key" : "disabled")}
    />
  );
}

function Groups({ all }: Pick<ListProps, "all">) {
  return (
    <Table
      kind="group"
      rows={all.groups}
      headings={["Members", "Policies"]}
      cells={({ members, policies }) => [someOf(members), someOf(policies)]}
      remark={({ isEnabled }) => !isEnabled && "disabled"}
    />
  );
}

function Policies({ all }: Pick<ListProps, "all">) {
  const isMapped = all.policies.some(({ ldapHolders }) => ldapHolders !== undefined);
  return (
    <Table
      kind="policy"
      rows={all.policies}
      headings={["Users", "Groups", ...(isMapped ? ["Directory entries"] : [])]}
      cells={({ name, ldapHolders = [] }) => [
        someOf(holdersOf(all.users, name)),
        someOf(holdersOf(all.groups, name)),
        ...(isMapped ? [ldapHolders.length === 0 ? "none" : formatCount(ldapHolders.length)] : []),
      ]}
      remark={({ isBuiltIn }) => isBuiltIn && "built in"}
    />
  );
}

function NewUser({ all, onChange }: ListProps) {
  const [secret, show] = useSecretDialog();
  const create = async ({ name = "", ...fields }: Fields): Promise<void> => {
    show(await post<UserCredentials>("create-user", { name: name.trim() }, fields));
    onChange();
  };
  return (
    <>
      <DialogButton kind="main" label="New user" about="A user has its own key for S3 and for this console.">
        {(close: () => void) => (
          <Form action="Create user" onSubmit={(fields) => create(fields).then(close)} onCancel={close}>
            <Input label="Name" name="name" isRequired hint="The name is also the user's access key." />
            <Input label="Secret key" name="secretKey" hint="Leave it empty to get a random one." />
            <GrantFields hint="The user gets access to it. You can add more later." />
            <Choice label="Policy" name="policy" options={optionsOf(all.policies)} hint={POLICY_HINT} />
            {all.groups.length > 0 && <Choice label="Group" name="group" options={optionsOf(all.groups)} />}
          </Form>
        )}
      </DialogButton>
      {secret}
    </>
  );
}

function NewGroup({ all }: Pick<ListProps, "all">) {
  const create = async ({ name = "", ...fields }: Fields): Promise<void> => {
    await post("create-group", { name: name.trim() }, fields);
    location.hash = entryRoute("group", name.trim());
  };
  return (
    <DialogButton kind="main" label="New group" about="A group gives its policies to all of its members.">
      {(close: () => void) => (
        <Form action="Create group" onSubmit={(fields) => create(fields).then(close)} onCancel={close}>
          <Input label="Name" name="name" isRequired />
          <Choice label="Policy" name="policy" options={optionsOf(all.policies)} hint={POLICY_HINT} />
        </Form>
      )}
    </DialogButton>
  );
}

const EXAMPLE = JSON.stringify({
  Version: "2012-10-17",
  Statement: [
    { Effect: "Allow", Action: ["s3:ListBucket", "s3:GetObject"], Resource: ["arn:aws:s3:::photos", "arn:aws:s3:::photos/*"] },
  ],
});

function NewPolicy() {
  const create = async ({ name = "", ...fields }: Fields): Promise<void> => {
    await post("create-policy", { name: name.trim() }, fields);
    location.hash = entryRoute("policy", name.trim());
  };
  return (
    <DialogButton
      kind="main"
      label="New policy"
      about="A policy allows or denies S3 actions. It takes effect when you attach it to a user or a group."
    >
      {(close: () => void) => (
        <Form action="Create policy" onSubmit={(fields) => create(fields).then(close)} onCancel={close}>
          <Input label="Name" name="name" isRequired />
          <TextArea
            label="Policy document (JSON)"
            name="text"
            first={indented(EXAMPLE)}
            rows={14}
            hint="This example allows reading the bucket photos."
          />
        </Form>
      )}
    </DialogButton>
  );
}
