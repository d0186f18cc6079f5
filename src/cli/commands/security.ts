import { Command, Option } from "clipanion";
import { Exit, QdfsError } from "../../base/errors.ts";
import { andList } from "../../base/text.ts";
import { OPEN_KEYS_ENDED } from "../../buckets/open-keys.ts";
import type { Client } from "../../client/connect.ts";
import { SECURITY_MODES } from "../../cluster/accounts.ts";
import { SecurityMode } from "../../wire/messages.ts";
import { ClientCommand } from "../base-command.ts";
import { warnOfLapsedPolicies } from "../output/lapsed-policies.ts";
import type { Output } from "../output/output.ts";

const MODE_DESCRIPTIONS: Readonly<Record<SecurityMode, string>> = {
  [SecurityMode.SECURE]: "From now on, nobody can use the cluster without a token",
  [SecurityMode.MIXED]: "From now on, everybody who reaches the cluster can use it, with or without a token",
  [SecurityMode.OPEN]: "From now on, tokens are not used. Restart the servers one after the other: they then stop using TLS",
};

export class SecurityCommand extends ClientCommand {
  static override paths = [["security"]];
  static override usage = Command.Usage({
    details: `
      Makes a running cluster secure, or open again, step by step. People can go on using it if you follow the order in
      docs/operations/security.md.

      A secure cluster uses TLS, and refuses everybody who has no token. An open one lets in everybody who reaches it. In
      between, a cluster is mixed: its servers use TLS among themselves, and clients may come with or without a token.

      An open cluster becomes mixed when you restart its only SuperNode with --secure. \`qdfs status\` and \`qdfs doctor\` then say
      which DataNodes have no keys yet, and which clients come without a token. The cluster cannot become secure until all
      DataNodes have keys.

      If you have replaced the keys, because somebody else may have the old ones (\`qdfs help recovery\`),
      \`qdfs security secure\` makes the old ones worthless.
    `,
    examples: [
      ["Refuse everybody who has no token", "$0 security secure"],
      ["Let them in again", "$0 security mixed"],
    ],
  });

  readonly lockOut = Option.Boolean("--lock-out", false, {
    description: "secure: even if some clients came without a token in the last 10 minutes",
  });
  readonly mode = Option.String({ name: "secure|mixed|open" });

  override async run(output: Output): Promise<Exit> {
    const mode = Object.hasOwn(SECURITY_MODES, this.mode) ? SECURITY_MODES[this.mode] : undefined;
    if (mode === undefined)
      throw new QdfsError("BAD_USAGE", `security takes secure, mixed or open, not ${JSON.stringify(this.mode)}`);
    await this.withClient(async (client) => {
      const before = client.map.security?.mode;
      if (mode === SecurityMode.SECURE && !this.lockOut) await requireLogins(client);
      await client.setSecurity(mode);
      if (mode !== SecurityMode.SECURE || before === mode) return;
      output.notice(OPEN_KEYS_ENDED);
      await warnOfLapsedPolicies(client, output);
    });
    output.row({ mode: this.mode }, MODE_DESCRIPTIONS[mode]);
    return Exit.DONE;
  }
}

/** @throws QdfsError WRONG_STATE: some clients would be locked out */
async function requireLogins(client: Client): Promise<void> {
  const { insecure } = await client.status({ eventual: true });
  if (!insecure?.clients.length) return;
  const who = `clients at ${andList(insecure.clients)} came without a token in the last 10 minutes`;
  throw new QdfsError("WRONG_STATE", `${who}. Log them in first, or use --lock-out`);
}
