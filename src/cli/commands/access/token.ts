import { Command, Option } from "clipanion";
import type { Client } from "../../../client/connect.ts";
import { joinCommand } from "../../../core/access/token-commands.ts";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { nodeName } from "../../../core/base/ids.ts";
import { requireUnusedName } from "../../../core/cluster/accounts.ts";
import { namesDisk, nodesAt, parseNodeSelector } from "../../../core/cluster/membership/node-names.ts";
import type { Account } from "../../../core/wire/generated/messages.ts";
import type { WantedKey } from "../../../frontends/iam/keys/s3-keys.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { forDataNodes, newToken } from "../../locations/new-token.ts";
import { accountRow, type ListedAccount, printAccounts, printNewKey } from "../../output/account-rows.ts";
import type { Output } from "../../output/output.ts";
import type { CommandGroup } from "../../parsing/verb.ts";
import { CreateAccountCommand } from "../s3/account-flags.ts";
import { createKey, openKeyStore, protectUserSecrets, revoking, warnIfRootKey } from "../s3/key.ts";
import { TokenCredentialCommand } from "./token-credential.ts";

class TokenCreateCommand extends CreateAccountCommand {
  static override paths = [["token", "create"]];
  static override usage = Command.Usage({
    details: `
      Creates a token for a user, a service or new DataNodes. It is shown only once. Paste it into \`qdfs login\`, or use it in
      place of an address: in QDFS_SUPERNODE, or in the file that --supernode-file names.

      A reader can read files, including their old versions and the trash. An editor can also change and delete them, which suits
      jobs and mounts. It cannot discard versions, but its writes push out old versions that the bucket does not keep. A writer
      can also delete versions permanently, and change the settings of buckets, such as their quota and public access. An admin
      can also purge, manage the cluster, and export the secrets of S3 keys. --prefix limits readers, editors and writers to
      directories.

      \`qdfs s3\` needs a token with the role gateway. Whoever has it can read all files, and act with the rights of every S3 key
      and user. With --node, the token lets new DataNodes join, which then get the cluster's files. It expires after an hour.

      With --s3, the command creates an S3 access key instead, as \`qdfs key create\` does. The flags for S3 keys need --s3.
    `,
    examples: [
      ["Let a user read photos for a month", "$0 token create --role reader --prefix /photos --ttl 30d --name anna"],
      ["Let a backup job write to one directory", "$0 token create --role editor --prefix /backup --name backup"],
      ["Let new DataNodes join", "$0 token create --node"],
      ["Create a token for qdfs s3", "$0 token create --role gateway"],
    ],
  });

  readonly role = Option.String("--role", { description: "ROLE reader, editor, writer, admin or gateway (default: reader)" });
  readonly node = Option.Boolean("--node", false, { description: "create a token with which new DataNodes join" });
  readonly s3 = Option.Boolean("--s3", false, { description: "create an S3 access key" });

  override async run(output: Output): Promise<Exit> {
    const wanted = this.#wanted();
    if (this.s3) {
      const pair = this.importedPair();
      printNewKey(output, await this.withClient((client) => createKey(client, wanted, pair)));
      return Exit.DONE;
    }
    const { account, token } = await this.withClient(async (client) => {
      if (this.name !== undefined) requireUnusedName(await client.accounts(), this.name, client.timeMs());
      return await newToken(client, this.addresses(), wanted);
    });
    output.row({ ...accountRow(account), token }, token);
    if (!this.json) output.notice(useOf(account));
    return Exit.DONE;
  }

  /** @throws QdfsError BAD_USAGE, BAD_PATH */
  #wanted(): WantedKey {
    if (this.policies && (!this.s3 || this.role !== "writer"))
      throw new QdfsError("BAD_USAGE", "--policies needs --s3 and --role writer");
    if (this.signatureV2 && !this.s3) throw new QdfsError("BAD_USAGE", "--signature-v2 needs --s3");
    if (!this.s3 && (this.accessKey ?? this.secretKey) !== undefined)
      throw new QdfsError("BAD_USAGE", "--access-key and --secret-key need --s3");
    if (!this.node) return this.account(this.role ?? "reader");
    if (this.role !== undefined || this.prefix !== undefined || this.s3)
      throw new QdfsError("BAD_USAGE", "--node cannot be combined with --role, --prefix or --s3");
    return { ...forDataNodes(), ...(this.name === undefined ? {} : { name: this.name }), ...this.expiry() };
  }
}

class TokenLsCommand extends ClientCommand {
  static override paths = [["token", "ls"]];
  static override usage = Command.Usage({
    details: `
      Lists all tokens and S3 access keys without their secrets. The time of the last use is accurate to about an hour.
    `,
    examples: [["List the tokens", "$0 token ls"]],
  });

  override async run(output: Output): Promise<Exit> {
    printAccounts(output, await this.withClient(tokensOf));
    return Exit.DONE;
  }
}

class TokenRevokeCommand extends ClientCommand {
  static override paths = [["token", "revoke"]];
  static override usage = Command.Usage({
    details: `
      Revokes a token or an S3 access key immediately.

      With the name of a DataNode, as in dn-3, it revokes that DataNode's keys. The DataNode exits, and you restart it with the
      command that is printed. It keeps its files, and the other DataNodes serve them in the meantime.
    `,
    examples: [
      ["Revoke a token", "$0 token revoke anna"],
      ["Replace the keys of dn-3, because a copy of its disk was stolen", "$0 token revoke dn-3"],
    ],
  });

  readonly name = Option.String({ name: "NAME" });

  override async run(output: Output): Promise<Exit> {
    const { name, role } = await this.withClient(async (client) => {
      const isNode = namesDisk(this.name) || nodesAt(client.map, this.name).length > 0;
      const name = isNode ? nodeName(parseNodeSelector(this.name)(client.map)) : this.name;
      return { name, role: await revoking(client, output, name, () => revoke(client, name)) };
    });
    if (role === "datanode") {
      const { token } = await this.withClient((client) => newToken(client, this.addresses(), forDataNodes()));
      output.row(
        { name, token },
        `the keys of ${name} are revoked, and it exits. Start it again with new ones, within an hour:\n  ${joinCommand(token)}`,
      );
    } else {
      output.notice(`the token ${name} is revoked`);
      warnIfRootKey(output, name);
      output.row({ name, revoked: true });
    }
    return Exit.DONE;
  }
}

export const TOKEN_COMMANDS: CommandGroup = {
  details: `
    Users, services and new DataNodes authenticate to a secure cluster with tokens. An open cluster has none. S3 clients use
    access keys instead: see \`qdfs help key\`.
  `,
  examples: [
    ["Let a user read photos for a month", "$0 token create --role reader --prefix /photos --ttl 30d --name anna"],
    ["List the tokens", "$0 token ls"],
    ["Revoke one", "$0 token revoke anna"],
  ],
  subcommands: [
    { name: "token create", summary: "create a token", command: TokenCreateCommand },
    { name: "token ls", summary: "list the tokens and S3 access keys", command: TokenLsCommand },
    {
      name: "token revoke",
      summary: "revoke a token, or the keys of a DataNode",
      command: TokenRevokeCommand,
    },
    { name: "token credential", summary: "derive a credential for gRPC clients", command: TokenCredentialCommand },
  ],
};

/** Lists the tokens. A cluster without authentication has only S3 keys. */
async function tokensOf(client: Client): Promise<readonly ListedAccount[]> {
  const keys = await openKeyStore(client);
  if (!(await keys.canLimit())) return await keys.list();
  return (await client.accounts()).map((account) => ({ ...account, accessKey: account.s3?.accessKey }));
}

/** Returns the role that the token had. */
async function revoke(client: Client, name: string): Promise<Account["role"]> {
  await protectUserSecrets(client, name);
  const keys = await openKeyStore(client);
  if (await keys.canLimit()) return (await client.removeAccount(name)).role;
  await keys.revoke(name);
  return "writer";
}

/** Tells the owner how to use a token. */
function useOf({ role }: Account): string {
  if (role === "newcomer") return `Start a DataNode with this token: ${joinCommand("TOKEN")}`;
  if (role === "gateway") return "Start a gateway with this token: QDFS_SUPERNODE=TOKEN qdfs s3 --host HOST";
  return "To use this token, run `qdfs login` and paste it";
}
