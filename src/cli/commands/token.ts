import { randomBytes } from "node:crypto";
import { Command, Option } from "clipanion";
import { validateS3Key } from "../../access/s3-keys.ts";
import { Exit, QdfsError } from "../../base/errors.ts";
import { parseDirectoryPath } from "../../base/path.ts";
import { shellCommand } from "../../base/shell.ts";
import { isoTime, parseDuration } from "../../base/units.ts";
import type { AccessKey } from "../../buckets/open-keys.ts";
import type { S3Keys, WantedKey } from "../../buckets/s3-keys.ts";
import type { Client } from "../../client/connect.ts";
import { requireUnusedName } from "../../cluster/accounts.ts";
import { secretOfVariable } from "../../local/small-file.ts";
import type { Account } from "../../wire/messages.ts";
import { ClientCommand } from "../base-command.ts";
import { forDataNodes, newToken } from "../locations/new-token.ts";
import { type Output, table } from "../output/output.ts";
import { SECRET_ENV } from "../serve/s3-access.ts";

const ROLES = ["reader", "writer", "admin", "gateway"] as const;

export class TokenCommand extends ClientCommand {
  static override paths = [["token"]];
  static override usage = Command.Usage({
    details: `
      Decides who may use a secure cluster. \`qdfs token create\` makes a token for a person, a service or a DataNode. Whoever has
      the token uses the cluster with \`qdfs login TOKEN\`, or puts it wherever an address is expected: into QDFS_SUPERNODE or
      --supernode. It is shown only once.

      A reader reads, a writer also changes files, and an admin also manages the cluster. --prefix limits readers and writers to
      directories. With --node, the token only lets new DataNodes join, for an hour.

      S3 clients need an access key instead, which --s3 makes. Its --prefix is a bucket, as in /photos. \`qdfs s3\` needs the token
      of a gateway. A gateway does what the access key of each request allows, and nothing else.

      An open cluster has no tokens, but it can have several S3 keys, which are listed and revoked in the same way. Each may read
      and write all buckets, so they need --role writer, and --prefix and --ttl are refused.

      \`qdfs token ls\` lists all tokens, without their secrets, and when they were last used, to about an hour.
      \`qdfs token revoke NAME\` makes one worthless at once.

      \`qdfs token revoke dn-3\` replaces the keys of a DataNode that somebody else may have. It ends, and you start it again with
      the command that is printed. It keeps its files. Meanwhile, the other DataNodes serve them.
    `,
    examples: [
      ["Somebody may read photos for a month", "$0 token create --role reader --prefix /photos --ttl 30d --name anna"],
      ["A backup may write", "$0 token create --role writer --prefix /backup --name backup"],
      ["More DataNodes", "$0 token create --node"],
      ["An S3 client may write to a bucket", "$0 token create --s3 --role writer --prefix /photos --name camera"],
      ["For qdfs s3", "$0 token create --role gateway"],
      ["Nobody needs it any more", "$0 token revoke anna"],
      ["A copy of the disk of dn-3 was stolen", "$0 token revoke dn-3"],
    ],
  });

  readonly role = Option.String("--role", { description: "ROLE reader, writer, admin or gateway (default: reader)" });
  readonly prefix = Option.Array("--prefix", {
    description: "DIR directory to which it applies, with everything below; may be repeated (default: /)",
  });
  readonly ttl = Option.String("--ttl", { description: "DURATION how long it can be used, as in 30d (default: for ever)" });
  readonly name = Option.String("--name", { description: "NAME name of the person or service (default: a random one)" });
  readonly node = Option.Boolean("--node", false, { description: "make a token with which new DataNodes join" });
  readonly s3 = Option.Boolean("--s3", false, { description: "make an access key for S3 clients" });
  readonly policies = Option.Boolean("--policies", false, {
    description: "with --s3 and --role writer: the key may also change the policies of its buckets",
  });
  readonly signatureV2 = Option.Boolean("--signature-v2", false, {
    description: "with --s3: clients may also sign with version 2, as git-annex does. Gateways then know the secret",
  });
  readonly accessKey = Option.String("--access-key", { description: "KEY with --s3: an access key that clients already use" });
  readonly secretKey = Option.String("--secret-key", {
    description: `SECRET its secret. Other users of this machine can see it here, but not in ${SECRET_ENV}`,
  });
  readonly action = Option.String({ name: "create|ls|revoke" });
  readonly revoked = Option.String({ name: "NAME", required: false });

  override async run(output: Output): Promise<Exit> {
    const { action, revoked } = this;
    if (action === "create" && revoked === undefined) return await this.#create(output);
    if (action === "ls" && revoked === undefined) {
      list(output, await this.withClient(tokensOf));
    } else if (action === "revoke" && revoked !== undefined) {
      const role = await this.withClient((client) => revoke(client, revoked));
      if (role === "datanode") await this.#renew(output, revoked);
      else {
        output.notice(`the token ${revoked} is worthless now`);
        output.row({ name: revoked, revoked: true });
      }
    } else if (action === "create") throw new QdfsError("BAD_USAGE", `token create takes the name as a flag: --name ${revoked}`);
    else throw new QdfsError("BAD_USAGE", "token takes create, ls, or revoke NAME");
    return Exit.DONE;
  }

  async #renew(output: Output, node: string): Promise<void> {
    const { token } = await this.withClient((client) => newToken(client, this.addresses(), forDataNodes()));
    output.row(
      { name: node, token },
      `the keys of ${node} are worthless now, and it ends. Start it again with new ones, within an hour:\n  ${joinCommand(token)}`,
    );
  }

  async #create(output: Output): Promise<Exit> {
    const wanted = this.#wanted();
    const pair = this.#pair();
    if (this.s3) {
      const { account, accessKey, secretKey } = await this.withClient(async (client) =>
        (await keysOf(client)).create(wanted, pair),
      );
      const use = shellCommand`export AWS_ACCESS_KEY_ID=${accessKey} AWS_SECRET_ACCESS_KEY=${secretKey}`;
      output.row({ ...shown(account), accessKey, secretKey }, use);
      return Exit.DONE;
    }
    const { account, token } = await this.withClient(async (client) => {
      if (this.name !== undefined) requireUnusedName(await client.accounts(), this.name, Date.now());
      return await newToken(client, this.addresses(), wanted);
    });
    output.row({ ...shown(account), token }, useOf(account, token));
    return Exit.DONE;
  }

  /** The existing S3 key pair that the user supplied, if any. @throws QdfsError BAD_USAGE */
  #pair(): AccessKey | undefined {
    const { s3, accessKey, secretKey = (s3 ? secretOfVariable(SECRET_ENV) : undefined) ?? "" } = this;
    if (!s3 && (accessKey ?? this.secretKey) !== undefined)
      throw new QdfsError("BAD_USAGE", "--access-key and --secret-key need --s3");
    if (accessKey === undefined && this.secretKey !== undefined)
      throw new QdfsError("BAD_USAGE", "--secret-key needs --access-key");
    if (accessKey === undefined) return undefined;
    const problem = validateS3Key(accessKey, secretKey);
    if (problem === undefined) return { accessKey, secretKey };
    throw new QdfsError("BAD_USAGE", `--access-key and --secret-key are not an access key and its secret: ${problem}`);
  }

  /** @throws QdfsError BAD_USAGE, BAD_PATH */
  #wanted(): Omit<Account, "key" | "madeAtMs"> {
    const { name, ttl } = this;
    if (this.policies && (!this.s3 || this.role !== "writer"))
      throw new QdfsError("BAD_USAGE", "--policies needs --s3 and --role writer");
    if (this.signatureV2 && !this.s3) throw new QdfsError("BAD_USAGE", "--signature-v2 needs --s3");
    const limited = ttl === undefined ? {} : { untilMs: Date.now() + parseDuration(ttl) };
    if (this.node) {
      if (this.role !== undefined || this.prefix !== undefined || this.s3)
        throw new QdfsError("BAD_USAGE", "--node cannot be combined with --role, --prefix or --s3");
      return { ...forDataNodes(), ...(name === undefined ? {} : { name }), ...limited };
    }
    const role = ROLES.find((one) => one === (this.role ?? "reader"));
    if (role === undefined)
      throw new QdfsError("BAD_USAGE", `--role takes reader, writer, admin or gateway, not ${JSON.stringify(this.role)}`);
    const prefixes = (this.prefix ?? ["/"]).map(parseDirectoryPath);
    return {
      name: name ?? `${role}-${randomBytes(2).toString("hex")}`,
      role,
      prefixes,
      untilMs: 0,
      policies: this.policies,
      signatureV2: this.signatureV2,
      ...limited,
    };
  }
}

async function keysOf(client: Client): Promise<S3Keys> {
  const [{ S3Keys }, { realRuntime }] = await Promise.all([
    import("../../buckets/s3-keys.ts"),
    import("../../runtime/runtime.ts"),
  ]);
  return new S3Keys(client, realRuntime("quiet"));
}

/** Lists the tokens. A cluster without authentication has only S3 keys. */
async function tokensOf(client: Client): Promise<readonly Listed[]> {
  const keys = await keysOf(client);
  if (!(await keys.canLimit())) return await keys.list();
  return (await client.accounts()).map((account) => ({ ...account, accessKey: account.s3?.accessKey }));
}

/** Returns the role that the token had. */
async function revoke(client: Client, name: string): Promise<Account["role"]> {
  const keys = await keysOf(client);
  if (await keys.canLimit()) return (await client.removeAccount(name)).role;
  await keys.revoke(name);
  return "writer";
}

function joinCommand(token: string): string {
  return shellCommand`qdfs datanode --data DIR --host HOST --supernode ${token}`;
}

function shown({ name, role, prefixes, untilMs, former, policies, signatureV2 }: WantedKey) {
  return {
    name,
    role,
    prefixes,
    until: untilMs === 0 ? null : isoTime(untilMs),
    old: former || undefined,
    policies: policies || undefined,
    signatureV2: signatureV2 || undefined,
  };
}

/** Tells the owner how to use a token. All users of a machine can see the command lines of servers, but not their environment. */
function useOf({ role }: Account, token: string): string {
  if (role === "newcomer") return joinCommand(token);
  return role === "gateway" ? shellCommand`QDFS_SUPERNODE=${token} qdfs s3 --host HOST` : shellCommand`qdfs login ${token}`;
}

interface Listed extends WantedKey {
  readonly madeAtMs: number;
  readonly seenAtMs: number;
  readonly accessKey: string | undefined;
}

function list(output: Output, accounts: readonly Listed[]): void {
  const rows = accounts.map((account) => ({
    ...shown(account),
    made: isoTime(account.madeAtMs),
    used: isoTime(account.seenAtMs),
    accessKey: account.accessKey,
  }));
  if (output.options.json) for (const row of rows) output.row(row);
  else {
    type Row = (typeof rows)[number];
    output.text(
      table(rows, [
        { title: "name", cell: (row: Row) => row.name },
        {
          title: "role",
          cell: (row: Row) => (row.role === "newcomer" ? "new DataNodes" : row.policies ? `${row.role}, policies` : row.role),
        },
        { title: "for", cell: (row: Row) => row.prefixes.join(" ") },
        { title: "until", cell: (row: Row) => (row.old ? "the old keys end" : (row.until ?? "-")) },
        { title: "made", cell: (row: Row) => row.made ?? "" },
        { title: "last used", cell: (row: Row) => row.used ?? "-" },
        {
          title: "S3 access key",
          cell: (row: Row) => (row.signatureV2 ? `${row.accessKey}, signature v2` : (row.accessKey ?? "-")),
        },
      ]),
    );
  }
}
