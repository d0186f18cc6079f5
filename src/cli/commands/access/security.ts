import { Command, Option } from "clipanion";
import type { Client } from "../../../client/connect.ts";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { andList } from "../../../core/base/text.ts";
import { ROOT_ACCOUNT } from "../../../core/cluster/accounts.ts";
import { SecurityMode } from "../../../core/wire/generated/messages.ts";
import { OPEN_KEYS_ENDED } from "../../../frontends/iam/keys/open-keys.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { usersOf } from "../../base/user-command.ts";
import { warnOfLapsedPolicies } from "../../output/lapsed-policies.ts";
import type { Output } from "../../output/output.ts";
import { printImport, printUnadopted } from "../../output/user-rows.ts";
import type { CommandGroup } from "../../parsing/verb.ts";

/** Changes the mode, and warns of what stops working when the cluster becomes secure. */
async function setMode(client: Client, output: Output, mode: SecurityMode): Promise<void> {
  const before = client.map.security?.mode;
  await client.setSecurity(mode);
  if (mode !== SecurityMode.SECURE || before === mode) return;
  // `qdfs server` and `qdfs up` have carried their keys over.
  if (!(await client.accounts()).some(({ name }) => name === ROOT_ACCOUNT)) output.notice(OPEN_KEYS_ENDED);
  await warnOfLapsedPolicies(client, output);
}

class SecuritySecureCommand extends ClientCommand {
  static override paths = [["security", "secure"]];
  static override usage = Command.Usage({
    details: `
      Makes a mixed cluster secure: it then rejects every client without a token. All DataNodes must have keys first. \`qdfs status\`
      and \`qdfs doctor\` show which DataNodes have none yet, and which clients still connect without a token.

      If you have replaced the cluster's keys because they may be compromised (see \`qdfs help recovery\`), this command revokes the
      old ones. S3 users keep their names, groups and policies, but need new secret keys unless you give --keep-user-secrets.

      S3 users that were added while the cluster was open lose their access, because anybody could have added them. The command
      lists these users, and \`qdfs user adopt\` gives them access again.
    `,
    examples: [["Require a token from every client", "$0 security secure"]],
  });

  readonly lockOut = Option.Boolean("--lock-out", false, {
    description: "proceed even if some clients connected without a token in the last 10 minutes",
  });

  readonly keepUserSecrets = Option.Boolean("--keep-user-secrets", false, {
    description: "when revoking the old cluster keys, let S3 users keep their secret keys, which a thief may know",
  });

  override async run(output: Output): Promise<Exit> {
    await this.withClient(async (client) => {
      const hasOldKeys = Boolean((await client.refreshMap()).security?.former);
      if (this.keepUserSecrets && !hasOldKeys)
        throw new QdfsError("WRONG_STATE", "--keep-user-secrets applies only while the old keys of the cluster still work");
      if (!this.lockOut) await requireLogins(client);
      const secure = () => setMode(client, output, SecurityMode.SECURE);
      if (hasOldKeys) await revokeOldKeys(client, output, secure, this.keepUserSecrets);
      else await secure();
      await showUnadoptedUsers(client, output);
    });
    output.row({ mode: "secure" }, "From now on, nobody can use the cluster without a token");
    return Exit.DONE;
  }
}

class SecurityMixedCommand extends ClientCommand {
  static override paths = [["security", "mixed"]];
  static override usage = Command.Usage({
    details: `
      Lets clients of a secure cluster connect with or without a token. The servers still use TLS among themselves.
    `,
    examples: [["Accept clients without a token again", "$0 security mixed"]],
  });

  override async run(output: Output): Promise<Exit> {
    await this.withClient((client) => setMode(client, output, SecurityMode.MIXED));
    output.row(
      { mode: "mixed" },
      "From now on, the servers need no token from their owner and root, and beyond loopback from nobody",
    );
    return Exit.DONE;
  }
}

class SecurityOpenCommand extends ClientCommand {
  static override paths = [["security", "open"]];
  static override usage = Command.Usage({
    details: `
      Turns authentication off in a mixed cluster. Restart the servers one at a time afterwards, so that they stop using TLS.

      S3 users keep their secret keys, which all users of the open cluster can then read. So do the root key of \`qdfs server\` and
      \`qdfs up\`, and their other S3 keys that have no limits and allow Signature Version 2. The command names the keys that stop working.
    `,
    examples: [["Stop using tokens and TLS", "$0 security open"]],
  });

  override async run(output: Output): Promise<Exit> {
    const [{ carryBack }, { administratorOf }, { realRuntime }] = await Promise.all([
      import("../../serve/carry-over.ts"),
      import("../../administration/administrator.ts"),
      import("../../../adapters/runtime/runtime.ts"),
    ]);
    await this.withClient(async (client) => {
      const users = await usersOf(client);
      const addresses = this.addresses();
      const leftOut = await carryBack(administratorOf(client, addresses, realRuntime("quiet")), addresses, async () => {
        if (await users.carryOverToOpen(() => setMode(client, output, SecurityMode.OPEN)))
          output.notice(
            "the S3 users keep their secret keys, which all users of the open cluster can now read. Restart the gateways",
          );
      });
      if (leftOut.length > 0)
        output.notice(`these S3 keys work only while the cluster is secure, so replace them: ${andList(leftOut)}`);
      await showUnadoptedUsers(client, output);
    });
    output.row(
      { mode: "open" },
      "From now on, tokens are not used. Restart the servers one after the other: they then stop using TLS",
    );
    return Exit.DONE;
  }
}

export const SECURITY_COMMANDS: CommandGroup = {
  details: `
    Turns TLS and authentication on or off in a running cluster. There is no downtime if you follow the order in
    docs/operations/security.md.

    A secure cluster uses TLS, and rejects clients without a token. An open cluster needs no token. On loopback, it serves
    only the user who runs it and root, and on other addresses everybody. In between, a cluster is mixed: its servers use TLS
    among themselves, and take tokens as well as the clients of the open cluster. An open cluster becomes mixed when you restart
    its only SuperNode with --secure.

    The S3 port and the web console of a gateway use HTTPS only if you start it with --tls-cert.
  `,
  examples: [
    ["Require a token from every client", "$0 security secure"],
    ["Accept clients without a token again", "$0 security mixed"],
  ],
  subcommands: [
    { name: "security secure", summary: "require a token from every client", command: SecuritySecureCommand },
    { name: "security mixed", summary: "accept clients with or without a token", command: SecurityMixedCommand },
    { name: "security open", summary: "stop using tokens and TLS", command: SecurityOpenCommand },
  ],
};

async function revokeOldKeys(client: Client, output: Output, secure: () => Promise<void>, keepSecrets: boolean): Promise<void> {
  const kept = await (await usersOf(client)).carryOverNewKeys(secure, keepSecrets);
  if (kept === undefined) return;
  printImport(output, kept, "kept");
  const secrets = keepSecrets ? "" : ". Each needs a new secret key: qdfs user secret NAME";
  output.notice(`whoever had the old keys may have changed the users, so review them with \`qdfs user ls\`${secrets}`);
}

/** The mode has changed by now, so a failure to read the users is only a warning. */
async function showUnadoptedUsers(client: Client, output: Output): Promise<void> {
  try {
    const unadopted = await (await usersOf(client)).unadopted();
    if (unadopted !== undefined) printUnadopted(output, unadopted);
  } catch (error) {
    if (!(error instanceof QdfsError)) throw error;
    output.warning(`the S3 users could not be checked: ${error.message}. Run: qdfs user adopt`, { users: error.code });
  }
}

/** @throws QdfsError WRONG_STATE: some clients would be locked out */
async function requireLogins(client: Client): Promise<void> {
  const { insecure } = await client.status({ eventual: true });
  if (!insecure?.clients.length) return;
  const who = `clients at ${andList(insecure.clients)} came without a token in the last 10 minutes`;
  throw new QdfsError("WRONG_STATE", `${who}. Log them in first, or use --lock-out`);
}
