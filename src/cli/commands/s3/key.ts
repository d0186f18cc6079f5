import { Command, Option } from "clipanion";
import type { Client } from "../../../client/connect.ts";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { isRootAccount } from "../../../core/cluster/accounts.ts";
import type { AccessKey } from "../../../frontends/iam/keys/open-keys.ts";
import { type NewKey, S3Keys, type WantedKey } from "../../../frontends/iam/keys/s3-keys.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { printAccounts, printNewKey } from "../../output/account-rows.ts";
import type { Output } from "../../output/output.ts";
import type { CommandGroup } from "../../parsing/verb.ts";
import { CreateAccountCommand } from "./account-flags.ts";

class KeyCreateCommand extends CreateAccountCommand {
  static override paths = [["key", "create"]];
  static override usage = Command.Usage({
    details: `
      Creates an access key and a secret key for S3 clients. The secret key is shown only once. Gateways accept the key at once.

      A reader can read objects, including their old versions, and the settings of its buckets. A writer can also write, lock and
      delete objects, permanently delete their versions, create buckets, and delete empty buckets that have no settings. Only with
      --policies can it change the settings of buckets, such as versioning and lifecycle rules, their policies, and ACLs.

      In a secure cluster, a key can be read-only, limited to buckets with --prefix, and limited in time with --ttl. In an open
      cluster, every key may read and write all buckets, so --role reader, --prefix and --ttl are refused.
    `,
    examples: [
      ["Create a key that may read and write all buckets", "$0 key create --role writer --name backup"],
      ["Let a client write to one bucket", "$0 key create --role writer --prefix /photos --name camera"],
      ["Let a client read one bucket for a month", "$0 key create --prefix /photos --ttl 30d --name anna"],
    ],
  });

  readonly role = Option.String("--role", {
    description: "ROLE reader or writer (default: reader, but writer in an open cluster)",
  });

  override async run(output: Output): Promise<Exit> {
    if (this.role !== undefined && this.role !== "reader" && this.role !== "writer")
      throw new QdfsError("BAD_USAGE", `--role takes reader or writer, not ${JSON.stringify(this.role)}`);
    if (this.policies && this.role !== "writer") throw new QdfsError("BAD_USAGE", "--policies needs --role writer");
    const [ifSecure, ifOpen] = [this.account(this.role ?? "reader"), this.account(this.role ?? "writer")];
    const pair = this.importedPair();
    const created = await this.withClient(async (client) => {
      return await createKey(client, (await (await openKeyStore(client)).canLimit()) ? ifSecure : ifOpen, pair);
    });
    const { name, role, prefixes, policies } = created.account;
    output.notice(
      `the key ${name} may ${role === "reader" ? "read" : "read and write"} ${prefixes.includes("/") ? "all buckets" : prefixes.join(", ")}${policies ? ", and change settings, ACLs and policies" : ""}`,
    );
    printNewKey(output, created);
    return Exit.DONE;
  }
}

class KeyLsCommand extends ClientCommand {
  static override paths = [["key", "ls"]];
  static override usage = Command.Usage({
    details: `
      Lists the S3 access keys without their secret keys. A secure cluster also shows when each was last used, accurate to about
      an hour. After the role, "settings" marks a key that may change the settings of buckets and ACLs, and "policies" one that may
      change bucket policies.
    `,
    examples: [["List the keys", "$0 key ls"]],
  });

  override async run(output: Output): Promise<Exit> {
    printAccounts(output, await this.withClient(async (client) => (await openKeyStore(client)).list()));
    return Exit.DONE;
  }
}

class KeyRevokeCommand extends ClientCommand {
  static override paths = [["key", "revoke"]];
  static override usage = Command.Usage({
    details: `
      Revokes the key that \`qdfs key ls\` shows under NAME. Within a second, gateways reject it, and the presigned URLs that it signed.
      Revoking the root key also disables its service accounts.
    `,
    examples: [["Revoke a key", "$0 key revoke camera"]],
  });

  readonly name = Option.String({ name: "NAME" });
  readonly force = Option.Boolean("--force", false, {
    description: "revoke the internal account s3-users, although all S3 users then lose their secret keys",
  });

  override async run(output: Output): Promise<Exit> {
    await this.withClient(async (client) => {
      if (!this.force) await protectUserSecrets(client, this.name);
      await revoking(client, output, this.name, async () => (await openKeyStore(client)).revoke(this.name));
    });
    output.notice(`the key ${this.name} is revoked`);
    warnIfRootKey(output, this.name);
    output.row({ name: this.name, revoked: true });
    return Exit.DONE;
  }
}

export const KEY_COMMANDS: CommandGroup = {
  details: `
    S3 clients authenticate with an access key and a secret key. In a secure cluster, only administrators can manage keys. qdfs
    commands and the client library use tokens instead: see \`qdfs help token\`.
  `,
  examples: [
    ["Create a key that may read and write all buckets", "$0 key create --role writer --name backup"],
    ["List the keys", "$0 key ls"],
    ["Revoke one", "$0 key revoke backup"],
  ],
  subcommands: [
    { name: "key create", summary: "create an S3 access key", command: KeyCreateCommand },
    { name: "key ls", summary: "list the S3 access keys", command: KeyLsCommand },
    { name: "key revoke", summary: "revoke an S3 access key", command: KeyRevokeCommand },
  ],
};

export async function openKeyStore(client: Client): Promise<S3Keys> {
  const { realRuntime } = await import("../../../adapters/runtime/runtime.ts");
  return new S3Keys(client, realRuntime("quiet"));
}

export async function createKey(client: Client, wanted: WantedKey, pair: AccessKey | undefined): Promise<NewKey> {
  const [{ createS3Key }, { realRuntime }] = await Promise.all([
    import("../../../frontends/iam/users/account.ts"),
    import("../../../adapters/runtime/runtime.ts"),
  ]);
  return await createS3Key(client, realRuntime("quiet"), wanted, pair);
}

export async function protectUserSecrets(client: Client, revoked: string): Promise<void> {
  const [{ requireKeepsUserSecrets }, { realRuntime }] = await Promise.all([
    import("../../../frontends/iam/users/account.ts"),
    import("../../../adapters/runtime/runtime.ts"),
  ]);
  await requireKeepsUserSecrets(client, realRuntime("quiet"), revoked);
}

/** Runs `revoke`, and ends what depends on the account with this name. */
export async function revoking<Result>(
  client: Client,
  output: Output,
  name: string,
  revoke: () => Promise<Result>,
): Promise<Result> {
  const [{ revokingRootAccounts }, { realRuntime }] = await Promise.all([
    import("../../../frontends/iam/users/root-accounts.ts"),
    import("../../../adapters/runtime/runtime.ts"),
  ]);
  return await revokingRootAccounts({ client, runtime: realRuntime("quiet") }, output, name, revoke);
}

/** Revoking the root key is allowed, because it may have been stolen. But its name does not show what it is. */
export function warnIfRootKey(output: Output, name: string): void {
  if (!isRootAccount(name)) return;
  const message = `${name} was the root key. Its clients and links are now refused, and the Allow statements of its bucket policies no longer apply. The next start makes a configured root key valid again, so if it was stolen, configure another access key and secret first, or empty the Secret in which the Helm chart has generated it. A server replaces a key that it has generated`;
  output.warning(message, { name, rootKey: true, message });
}
