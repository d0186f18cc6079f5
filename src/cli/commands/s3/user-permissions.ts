/** The subcommands of `qdfs user` for groups and named policies. */

import { Command, Option } from "clipanion";
import type { PolicyHolder } from "../../../client/user-types.ts";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { andList } from "../../../core/base/text.ts";
import { readSmallFile } from "../../../host/local/small-file.ts";
import { fileOrStdin, UserCommand } from "../../base/user-command.ts";
import type { Output } from "../../output/output.ts";
import { printPolicyWarnings } from "../../output/policy-warnings.ts";
import { keptPolicies } from "../../output/user-changes.ts";
import { policyRow, printGroups } from "../../output/user-rows.ts";
import type { RunnableCommand } from "../../parsing/verb.ts";
import { directoryFlag, directoryOf } from "./directory-flag.ts";

class UserGroupCommand extends UserCommand {
  static override paths = [["user", "group"]];
  static override usage = Command.Usage({
    details: "Shows a group, after making the changes that the flags ask for. The members of a group get its policies.",
    examples: [
      ["Add two users to a group", "$0 user group staff --add anna --add bert"],
      ["Remove a group that has no members", "$0 user group staff --rm"],
    ],
  });

  readonly name = Option.String({ name: "GROUP" });
  readonly create = Option.Boolean("--create", false, { description: "create the group if it does not exist" });
  readonly add = Option.Array("--add", {
    description: "USER add this member, and create the group if necessary; may be repeated",
  });
  readonly remove = Option.Array("--remove", { description: "USER remove this member; may be repeated" });
  readonly disable = Option.Boolean("--disable", false, { description: "refuse all requests of the group's members" });
  readonly enable = Option.Boolean("--enable", false, { description: "enable a disabled group again" });
  readonly rm = Option.Boolean("--rm", false, { description: "remove the group, which must have no members" });

  override async run(output: Output): Promise<Exit> {
    const { name, enable, disable, remove } = this;
    if (enable && disable) throw new QdfsError("BAD_USAGE", "--enable cannot be combined with --disable");
    const changes = {
      add: this.add ?? (this.create ? [] : undefined),
      remove,
      isEnabled: enable || disable ? enable : undefined,
    };
    const isChange = Object.values(changes).some((value) => value !== undefined);
    if (this.rm) {
      if (isChange) throw new QdfsError("BAD_USAGE", "--rm cannot be combined with other changes");
      await this.withUsers((users) => users.removeGroup(name));
      output.row({ name, removed: true }, `the group ${name} is removed`);
      return Exit.DONE;
    }
    const { groups } = await this.withUsers(async (users) => {
      if (isChange) await users.changeGroup(name, changes);
      return await users.list();
    });
    printGroups(output, [named("group", groups, name)]);
    return Exit.DONE;
  }
}

class UserPolicyCommand extends UserCommand {
  static override paths = [["user", "policy"]];
  static override usage = Command.Usage({
    details: `
      Creates or replaces a named policy with the IAM policy document in FILE, or in standard input if FILE is -. Without FILE, it
      prints the document. A document that qdfs cannot enforce is refused.
    `,
    examples: [
      ["Store a policy", "$0 user policy photos-rw policy.json"],
      ["Print a built-in policy", "$0 user policy readonly"],
    ],
  });

  readonly name = Option.String({ name: "POLICY" });
  readonly file = Option.String({ name: "FILE", required: false });
  readonly rm = Option.Boolean("--rm", false, { description: "remove the policy, which must be attached to nobody" });

  override async run(output: Output): Promise<Exit> {
    const { name, file } = this;
    if (this.rm && file !== undefined) throw new QdfsError("BAD_USAGE", "--rm cannot be combined with a file");
    if (this.rm) {
      await this.withUsers((users) => users.removePolicy(name));
      output.row({ name, removed: true }, `the policy ${name} is removed`);
    } else if (file !== undefined) {
      const text = readSmallFile(fileOrStdin(file));
      await this.withUsers((users) => users.putPolicy(name, text));
      await printPolicyWarnings(output, text);
      output.row({ name, stored: true }, `the policy ${name} is stored`);
    } else {
      const row = policyRow(named("policy", (await this.withUsers((users) => users.list())).policies, name));
      output.row(row, JSON.stringify(row.policy, undefined, 2));
    }
    return Exit.DONE;
  }
}

abstract class AttachmentCommand extends UserCommand {
  readonly policies = Option.Rest({ name: "POLICY", required: 1 });
  readonly user = Option.String("--user", { description: "USER the user whose policies change" });
  readonly group = Option.String("--group", { description: "GROUP the group whose policies change" });
  readonly ldapUser = Option.String("--ldap-user", { description: "NAME the login name or the DN of a person in the directory" });
  readonly ldapGroup = Option.String("--ldap-group", { description: "NAME the name or the DN of a group in the directory" });
  readonly ldap = directoryFlag();
  protected abstract readonly verb: "attach" | "detach";

  override async run(output: Output): Promise<Exit> {
    const { user, group, ldapUser, ldapGroup, verb } = this;
    if ([user, group, ldapUser, ldapGroup].filter((name) => name !== undefined).length !== 1)
      throw new QdfsError("BAD_USAGE", `user ${verb} needs either --user or --group, or one of --ldap-user and --ldap-group`);
    if (ldapUser !== undefined) await this.changeMapping(output, "user", ldapUser);
    if (ldapGroup !== undefined) await this.changeMapping(output, "group", ldapGroup);
    if (user !== undefined) await this.changeHolder(output, { user });
    if (group !== undefined) await this.changeHolder(output, { group });
    return Exit.DONE;
  }

  private async changeHolder(output: Output, holder: PolicyHolder): Promise<void> {
    const { policies, verb } = this;
    const kept = await this.withUsers(async (users) => {
      await users[verb](holder, policies);
      return verb === "detach" ? keptPolicies(await users.list(), holder, policies) : [];
    });
    this.report(output, holder, "user" in holder ? `the user ${holder.user}` : `the group ${holder.group}`, kept);
  }

  private async changeMapping(output: Output, kind: "user" | "group", typed: string): Promise<void> {
    const { policies, verb } = this;
    const directory = await directoryOf(this.ldap);
    const { attachByName, detachByName } = await import("../../../frontends/iam/ldap/administration.ts");
    const { dn, kept } = await this.withUsers((users) =>
      (verb === "attach" ? attachByName : detachByName)(users, directory, { kind, typed }, policies),
    );
    if (verb === "attach" && directory === undefined)
      output.notice("nothing has checked that the directory has this DN. With --ldap FILE, the command does");
    this.report(output, kind === "user" ? { ldapUser: dn } : { ldapGroup: dn }, `the LDAP ${kind} ${dn}`, kept);
  }

  private report(output: Output, holder: object, who: string, kept: readonly string[]): void {
    const { policies, verb } = this;
    output.row(
      { ...holder, [`${verb}ed`]: policies, ...(kept.length > 0 && { kept }) },
      kept.length > 0
        ? `detached ${andList(policies)} from ${who}, but ${kept.join("; ")}`
        : `${who} ${verb === "attach" ? "has" : "does not have"} ${andList(policies)}`,
    );
  }
}

class UserAttachCommand extends AttachmentCommand {
  static override paths = [["user", "attach"]];
  static override usage = Command.Usage({
    details: `
      Attaches named policies to a user or a group, in addition to those that it has. People and groups of the LDAP directory are
      looked up there. Without the directory's settings, give a whole DN.
    `,
    examples: [
      ["Let a group read all objects", "$0 user attach readonly --group staff"],
      ["Do the same for a group of the directory", "$0 user attach readonly --ldap-group design --ldap ldap.toml"],
    ],
  });

  protected override readonly verb = "attach";
}

class UserDetachCommand extends AttachmentCommand {
  static override paths = [["user", "detach"]];
  static override usage = Command.Usage({
    details: `
      Detaches named policies from a user or a group. A user keeps the policies that it gets through its groups. For an entry that
      the LDAP directory has moved or renamed, give the DN that \`qdfs user ls\` shows.
    `,
    examples: [["Take a policy away from a user", "$0 user detach readwrite --user anna"]],
  });

  protected override readonly verb = "detach";
}

export const PERMISSION_SUBCOMMANDS: readonly RunnableCommand[] = [
  { name: "user group", summary: "show, create, change or remove a group", command: UserGroupCommand },
  { name: "user policy", summary: "show, store or remove a named policy", command: UserPolicyCommand },
  { name: "user attach", summary: "attach policies to a user or a group", command: UserAttachCommand },
  { name: "user detach", summary: "detach policies from a user or a group", command: UserDetachCommand },
];

function named<Entry extends { readonly name: string }>(kind: string, entries: readonly Entry[], name: string): Entry {
  const found = entries.find((entry) => entry.name === name);
  if (found === undefined) throw new QdfsError("NOT_FOUND", `there is no ${kind} called ${JSON.stringify(name)}`);
  return found;
}
