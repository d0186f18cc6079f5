import { randomBytes } from "node:crypto";
import { Command } from "clipanion";
import { formatClusterSecret, SECRET_BYTES } from "../../../core/access/cluster-secret.ts";
import { Exit } from "../../../core/base/errors.ts";
import { QdfsCommand } from "../../base/base-command.ts";
import type { Output } from "../../output/output.ts";

export class SecretCommand extends QdfsCommand {
  static override paths = [["secret"]];
  static override usage = Command.Usage({
    details: `
      Prints a new, random cluster secret for \`qdfs server\` on several machines. Run it once, and copy the result to each machine.

      Whoever has the secret controls the cluster, so let only the server's user read the file. The secret is also the cluster's
      recovery key: keep a copy outside the cluster. A machine needs it only to join, so you can remove the file afterwards.
    `,
    examples: [["Create the secret of a new cluster", "$0 secret > cluster-secret"]],
  });

  override async run(output: Output): Promise<Exit> {
    const secret = formatClusterSecret(randomBytes(SECRET_BYTES));
    output.row({ secret }, secret);
    return Exit.DONE;
  }
}
