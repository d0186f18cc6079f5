import { Command, Option } from "clipanion";
import type { ServiceAccountOptions } from "../../../client/user-types.ts";
import { Exit, isExpected, messageOf, QdfsError } from "../../../core/base/errors.ts";
import { parseDuration } from "../../../core/base/units.ts";
import type { UserAdministration } from "../../../frontends/iam/users/administration.ts";
import { readSmallFile } from "../../../host/local/small-file.ts";
import { fileOrStdin, UserCommand, UserSecretCommand } from "../../base/user-command.ts";
import { sameClusterFlags } from "../../locations/same-cluster.ts";
import { printDirectory, printMappings, printPerson } from "../../output/directory-rows.ts";
import type { Output } from "../../output/output.ts";
import { printPolicyWarnings } from "../../output/policy-warnings.ts";
import { printRevoked, printSignIns } from "../../output/sign-in-rows.ts";
import { refusalReasons } from "../../output/user-changes.ts";
import { printCredentials, printGroups, printPolicies, printServiceAccounts, printUsers } from "../../output/user-rows.ts";
import type { CommandGroup } from "../../parsing/verb.ts";
import { directoryFlag, directoryOf } from "./directory-flag.ts";
import { UserCanCommand } from "./user-can.ts";
import { UserLdapCommand } from "./user-ldap.ts";
import { PERMISSION_SUBCOMMANDS } from "./user-permissions.ts";
import { TRANSFER_SUBCOMMANDS } from "./user-transfer.ts";

class UserAddCommand extends UserSecretCommand {
  static override paths = [["user", "add"]];
  static override usage = Command.Usage({
    details: `
      Adds an S3 user. NAME is its access key. A generated secret key is shown only once. A user without a policy may do only what
      bucket policies and public access allow.
    `,
    examples: [
      ["Add a user who may read and write all buckets", "$0 user add anna --policy readwrite"],
      ["Keep the secret key that an application already uses", "$0 user add backup --group apps --secret-key-file secret.txt"],
    ],
  });

  readonly name = Option.String({ name: "NAME" });
  readonly policy = Option.Array("--policy", { description: "POLICY attach this named policy; may be repeated" });
  readonly group = Option.Array("--group", {
    description: "GROUP join this group, which is created if necessary; may be repeated",
  });

  override async run(output: Output): Promise<Exit> {
    const options = { secretKey: this.givenSecret(output), policies: this.policy, groups: this.group };
    const credentials = await this.withUsers((users) => users.add(this.name, options));
    const isBare = this.policy === undefined && this.group === undefined;
    output.notice(`the user ${this.name} is added${isBare ? ". It has no policy yet: see qdfs help user attach" : ""}`);
    printCredentials(output, credentials, options.secretKey === undefined);
    return Exit.DONE;
  }
}

class UserLsCommand extends UserCommand {
  static override paths = [["user", "ls"]];
  static override usage = Command.Usage({
    details: `
      Lists the users, the OpenID Connect providers, who has signed in through them in the last 30 days, and the people and groups
      of the LDAP directory that have policies, keys or recent sessions. The flags select
      something else. With --json and no other flag, it lists only the users. It never shows secret keys.
    `,
    examples: [
      ["List the users", "$0 user ls"],
      ["List the groups and the named policies", "$0 user ls --groups --policies"],
      ["Find the subject of somebody who uses single sign-on", "$0 user ls --sign-ins"],
    ],
  });

  protected override readonly mutates = false;
  readonly groups = Option.Boolean("--groups", false, { description: "list the groups" });
  readonly policies = Option.Boolean("--policies", false, { description: "list the named policies" });
  readonly keys = Option.Boolean("--keys", false, { description: "list the service accounts" });
  readonly signIns = Option.Boolean("--sign-ins", false, { description: "list the providers and their recent sign-ins" });
  readonly directory = Option.Boolean("--directory", false, { description: "list the people and groups of the LDAP directory" });

  override async run(output: Output): Promise<Exit> {
    await this.withUsers(async (users) => {
      const all = await users.list();
      if (this.groups) printGroups(output, all.groups);
      if (this.policies) printPolicies(output, all.policies);
      if (this.keys) printServiceAccounts(output, all.serviceAccounts);
      if (this.signIns) {
        const listing = await users.signIns();
        if (listing.providers.length === 0) output.notice("there are no providers. See docs/guides/single-sign-on.md");
        printSignIns(output, listing);
      }
      if (this.directory) printDirectory(output, await users.directory());
      if (this.groups || this.policies || this.keys || this.signIns || this.directory) return;
      printUsers(output, all.users);
      // Programs take each row of JSON for a user.
      const hasOthers = !output.options.json && (await printOthers(output, users, all.users.length > 0));
      if (all.users.length === 0 && !hasOthers) output.notice("there are no users. `qdfs user add` adds one");
    });
    return Exit.DONE;
  }
}

/** Prints those who come from a provider or the directory. Returns whether there are any. */
async function printOthers(output: Output, users: UserAdministration, hasUsers: boolean): Promise<boolean> {
  const [signIns, directory] = [await users.signIns().catch(warnUnread(output)), await users.directory()];
  const parts = [
    ...(signIns?.providers.length ? [() => printSignIns(output, signIns)] : []),
    ...(directory.mappings.length + directory.people.length > 0 ? [() => printDirectory(output, directory)] : []),
  ];
  for (const [at, print] of parts.entries()) {
    if (hasUsers || at > 0) output.text("");
    print();
  }
  return parts.length > 0;
}

/** For commands whose main work does not depend on the record of sign-ins. */
function warnUnread(output: Output): (error: unknown) => undefined {
  return (error) => {
    if (!isExpected(error)) throw error;
    output.warning(`the recent sign-ins cannot be read: ${messageOf(error)}`, {});
  };
}

class UserShowCommand extends UserCommand {
  static override paths = [["user", "show"]];
  static override usage = Command.Usage({
    details: `
      Shows a user with its groups and service accounts, or a single service account. For a person of the LDAP directory, NAME is
      ldap=LOGIN.
    `,
    examples: [
      ["Show a user", "$0 user show anna"],
      ["Show the groups, policies and keys of a person", "$0 user show ldap=bert"],
    ],
  });

  protected override readonly mutates = false;
  readonly name = Option.String({ name: "NAME" });
  readonly ldap = directoryFlag();

  override async run(output: Output): Promise<Exit> {
    if (this.name.startsWith("ldap=")) return await this.showPerson(output);
    const all = await this.withUsers((users) => users.list());
    const users = all.users.filter(({ name }) => name === this.name);
    const groups = all.groups.filter(({ members }) => members.includes(this.name));
    const accounts = all.serviceAccounts.filter(({ user, accessKey }) => user === this.name || accessKey === this.name);
    if (users.length + accounts.length === 0)
      throw new QdfsError("NOT_FOUND", `there is no user or service account called ${JSON.stringify(this.name)}`);
    printUsers(output, users);
    printGroups(output, groups);
    printServiceAccounts(output, accounts);
    return Exit.DONE;
  }

  private async showPerson(output: Output): Promise<Exit> {
    const [directory, { describePerson }] = await Promise.all([
      directoryOf(this.ldap),
      import("../../../frontends/iam/ldap/administration.ts"),
    ]);
    await this.withUsers(async (users) => {
      const person = await describePerson(users, directory, this.name);
      printPerson(output, person);
      printMappings(output, person.mappings);
      printServiceAccounts(
        output,
        (await users.list()).serviceAccounts.filter(({ user }) => user === person.name),
      );
    });
    return Exit.DONE;
  }
}

class UserRmCommand extends UserCommand {
  static override paths = [["user", "rm"]];
  static override usage = Command.Usage({
    details: `
      Removes a user together with its service accounts, or a single service account. Its sessions and presigned URLs stop working.
      Its objects stay.
    `,
    examples: [["Remove a user", "$0 user rm anna"]],
  });

  readonly name = Option.String({ name: "NAME" });

  override async run(output: Output): Promise<Exit> {
    await this.revoking(output, (users) => users.remove(this.name));
    output.row({ name: this.name, removed: true }, `${this.name} is removed`);
    return Exit.DONE;
  }
}

abstract class UserStatusCommand extends UserCommand {
  readonly name = Option.String({ name: "NAME" });
  protected abstract readonly enabled: boolean;

  override async run(output: Output): Promise<Exit> {
    const { name, enabled } = this;
    const reasons = await this.revoking(output, async (users, nowMs) => {
      await users.setEnabled(name, enabled);
      return enabled ? refusalReasons(await users.list(), name, nowMs) : [];
    });
    const but = reasons.length === 0 ? "" : `, but gateways still refuse it, because ${reasons.join(" and ")}`;
    output.row({ name, enabled, ...(but && { stillRefused: reasons }) }, `${name} is ${enabled ? "enabled" : "disabled"}${but}`);
    return Exit.DONE;
  }
}

class UserDisableCommand extends UserStatusCommand {
  static override paths = [["user", "disable"]];
  static override usage = Command.Usage({
    details:
      "Disables a user or a service account. The service accounts, sessions and presigned URLs of a user stop working too.",
    examples: [["Lock a user out", "$0 user disable anna"]],
  });

  protected override readonly enabled = false;
}

class UserRevokeCommand extends UserCommand {
  static override paths = [["user", "revoke"]];
  static override usage = Command.Usage({
    details: `
      Ends the sessions, temporary credentials and share links of somebody who has signed in through an OpenID Connect provider.
      NAME is PROVIDER=SUBJECT, as \`qdfs user ls\`, logs and versions show it. SUBJECT is the claim sub, which is usually not the
      login name. If you give a login name, that person's sessions go on, and the command prints the command that ends them.
      PROVIDER alone ends the sessions of all its subjects.

      Tokens that the provider has issued so far are refused too, but a new token works. So remove the person at the provider
      first. See docs/guides/single-sign-on.md.

      For a person of the LDAP directory, NAME is ldap=LOGIN. Their service accounts keep working.
    `,
    examples: [
      ["End the sessions of one person", "$0 user revoke sso=5d1c7e52-9b0a-4f6e-8c3d-2a7b41e0f9c6"],
      ["End all sessions of a provider", "$0 user revoke sso"],
    ],
  });

  readonly name = Option.String({ name: "NAME" });
  readonly forget = Option.Boolean("--forget", false, {
    description: "also remove the provider from reports and backups, after you have removed it from all gateways",
  });

  override async run(output: Output): Promise<Exit> {
    await this.withUsers(async (users) => {
      const name = await users.revokeSessions(this.name, { forget: this.forget });
      const found =
        name.includes("=") && !name.startsWith("ldap=") ? await users.lookUp(this.name).catch(warnUnread(output)) : undefined;
      await printRevoked(output, name, found, sameClusterFlags(this));
    });
    return Exit.DONE;
  }
}

class UserEnableCommand extends UserStatusCommand {
  static override paths = [["user", "enable"]];
  static override usage = Command.Usage({
    details: "Enables a disabled user or service account again.",
    examples: [["Let a user in again", "$0 user enable anna"]],
  });

  protected override readonly enabled = true;
}

class UserSecretKeyCommand extends UserSecretCommand {
  static override paths = [["user", "secret"]];
  static override usage = Command.Usage({
    details: "Replaces the secret key of a user or a service account. The service accounts of a user keep their own secret keys.",
    examples: [["Generate a new secret key", "$0 user secret anna"]],
  });

  readonly name = Option.String({ name: "NAME" });

  override async run(output: Output): Promise<Exit> {
    const given = this.givenSecret(output);
    const credentials = await this.revoking(output, (users) => users.setSecret(this.name, given));
    output.notice(`the secret key of ${this.name} is set`);
    printCredentials(output, credentials, given === undefined);
    return Exit.DONE;
  }
}

class UserKeyCommand extends UserSecretCommand {
  static override paths = [["user", "key"]];
  static override usage = Command.Usage({
    details: `
      Creates a service account: an additional access key with at most the permissions of the user NAME. With --update, NAME is the
      access key of a service account, and the flags change it. \`qdfs user rm\`, \`disable\` and \`secret\` accept its access key too.
      For a person of the LDAP directory, NAME is ldap=LOGIN.
    `,
    examples: [
      ["Create a limited key for 90 days", "$0 user key anna --policy-file read-photos.json --ttl 90d --name gallery"],
      ["Remove the expiry of a key", "$0 user key --update anna-gallery --ttl never"],
    ],
  });

  readonly owner = Option.String({ name: "NAME" });
  readonly update = Option.Boolean("--update", false, { description: "change an existing service account" });
  readonly accessKey = Option.String("--access-key", { description: "KEY the access key (default: generate one)" });
  readonly policyFile = Option.String("--policy-file", {
    description: "FILE limit the key to what both this policy document and the user's policies allow",
  });
  readonly inherit = Option.Boolean("--inherit", false, {
    description: "give the key all permissions of the user (the default for a new key)",
  });
  readonly ttl = Option.String("--ttl", { description: "DURATION time until it expires, as in 90d (default: never)" });
  readonly name = Option.String("--name", { description: "LABEL a short name for listings" });
  readonly description = Option.String("--description", { description: "TEXT what the key is for" });
  readonly ldap = directoryFlag();

  override async run(output: Output): Promise<Exit> {
    const { owner, accessKey } = this;
    if (this.update && (accessKey ?? this.secretKeyFile) !== undefined)
      throw new QdfsError("BAD_USAGE", "--update cannot change the keys. `qdfs user secret` replaces the secret key");
    const options = this.options();
    const ttlMs = this.ttl === undefined || this.ttl === "never" ? undefined : parseDuration(this.ttl);
    const optionsAt = (nowMs: number): ServiceAccountOptions =>
      ttlMs === undefined ? options : { ...options, expiresAtMs: Math.ceil(nowMs + ttlMs) };
    if (this.update) {
      if (ttlMs === undefined && Object.values(options).every((value) => value === undefined))
        throw new QdfsError("BAD_USAGE", "--update needs --policy-file, --inherit, --ttl, --name or --description");
      await this.withUsers((users, nowMs) => users.updateServiceAccount(owner, optionsAt(nowMs)));
      await printPolicyWarnings(output, options.policy);
      output.row({ accessKey: owner, updated: true }, `the service account ${owner} is updated`);
      return Exit.DONE;
    }
    const secretKey = this.givenSecret(output);
    const credentials = await this.withUsers(async (users, nowMs) => {
      const wanted = { ...optionsAt(nowMs), accessKey, secretKey };
      if (!owner.startsWith("ldap=")) return await users.addServiceAccount(owner, wanted);
      const { addKeyOfPerson } = await import("../../../frontends/iam/ldap/administration.ts");
      return await addKeyOfPerson(users, await directoryOf(this.ldap), owner, wanted);
    });
    await printPolicyWarnings(output, options.policy);
    output.notice(`the service account ${credentials.accessKey} of ${owner} is added`);
    printCredentials(output, credentials, secretKey === undefined);
    return Exit.DONE;
  }

  private options(): ServiceAccountOptions {
    const { name, description, ttl, policyFile, inherit } = this;
    if (inherit && policyFile !== undefined) throw new QdfsError("BAD_USAGE", "--inherit cannot be combined with --policy-file");
    return {
      name,
      description,
      ...(ttl === "never" && { expiresAtMs: 0 }),
      ...(policyFile !== undefined && { policy: readSmallFile(fileOrStdin(policyFile)) }),
      ...(inherit && { policy: null }),
    };
  }
}

export const USER_COMMANDS: CommandGroup = {
  details: `
    A user is an S3 access key whose permissions come from named policies, which are attached to the user or to its groups. The
    policies readonly, readwrite, writeonly and consoleAdmin are built in. A command returns once every gateway that can reach
    the cluster has applied its change. In a secure cluster, these commands need an administrator's token.

    A user with access to only a folder must end its name with a slash, as in \`rclone ls qdfs:photos/2024/\`, or gets 403.

    Users restrict S3 clients only. They do not restrict tokens, or programs that connect to an open cluster directly. See
    docs/guides/users.md.
  `,
  examples: [
    ["Store a named policy", "$0 user policy photos-rw policy.json"],
    ["Add a user with that policy", "$0 user add anna --policy photos-rw"],
    ["List the users", "$0 user ls"],
  ],
  subcommands: [
    { name: "user add", summary: "add an S3 user", command: UserAddCommand },
    { name: "user ls", summary: "list users, sign-ins, groups, policies or service accounts", command: UserLsCommand },
    { name: "user show", summary: "show a user or a service account", command: UserShowCommand },
    { name: "user rm", summary: "remove a user or a service account", command: UserRmCommand },
    { name: "user disable", summary: "disable a user or a service account", command: UserDisableCommand },
    { name: "user enable", summary: "enable a user or a service account", command: UserEnableCommand },
    { name: "user revoke", summary: "end OpenID Connect or LDAP sessions", command: UserRevokeCommand },
    { name: "user secret", summary: "replace a secret key", command: UserSecretKeyCommand },
    { name: "user key", summary: "create or change a service account", command: UserKeyCommand },
    ...PERMISSION_SUBCOMMANDS,
    {
      name: "user can",
      roles: ["other", "other", "path"],
      summary: "explain whether a user may do something",
      command: UserCanCommand,
    },
    { name: "user ldap", summary: "test the LDAP directory, and look a name up", command: UserLdapCommand },
    ...TRANSFER_SUBCOMMANDS,
  ],
};
