/** The subcommands of `qdfs user` that carry users into another cluster, or over a change of the cluster's keys. */
import { Command, Option } from "clipanion";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { readUpTo } from "../../../core/base/saved-file.ts";
import { formatSize } from "../../../core/base/units.ts";
import { isRootAccount, isUsersAccount } from "../../../core/cluster/accounts.ts";
import { USERS_TEXT_BYTES_MAX } from "../../../core/limits.ts";
import { author } from "../../../host/local/author.ts";
import { isStandardOutput } from "../../../host/local/destination.ts";
import { asLocalFailure, localFailure } from "../../../host/local/local-failure.ts";
import { writeDurably } from "../../../host/local/replace-file.ts";
import { fileOrStdin, UserCommand, usersOf } from "../../base/user-command.ts";
import type { Output } from "../../output/output.ts";
import { printImport, printUnadopted } from "../../output/user-rows.ts";
import type { RunnableCommand } from "../../parsing/verb.ts";
import { openKeyStore } from "./key.ts";

class UserExportCommand extends UserCommand {
  static override paths = [["user", "export"]];
  static override usage = Command.Usage({
    details: `
      Writes all users, groups, named policies and service accounts to FILE, or to standard output if FILE is -. The file contains
      the secret keys in plain text, so only its owner may read it.

      The file does not contain the root key, the keys of \`qdfs key create\`, tokens and bucket policies, and the command names
      the keys that it has left out. \`qdfs backup --to\` saves those keys and the bucket policies, too.
    `,
    examples: [["Back up the users", "$0 user export users.json"]],
  });

  protected override readonly mutates = false;
  readonly file = Option.String({ name: "FILE" });

  override async run(output: Output): Promise<Exit> {
    const { file } = this;
    const { bytes, keys } = await this.withClient(async (client) => ({
      bytes: await (await usersOf(client)).export(),
      keys: await (await openKeyStore(client)).list(),
    }));
    if (file === "-" || isStandardOutput(file)) await output.bytes(bytes);
    else {
      writeDurably(file, bytes);
      output.row({ file, sizeBytes: bytes.length }, `the users and their secret keys are in ${file}`);
    }
    const omittedKeys = keys
      .filter(({ name, accessKey, isOfGateway }) => !isOfGateway && !isRootAccount(name) && !isUsersAccount(name, accessKey))
      .map(({ name }) => name);
    output.notice("the export does not contain the root key, tokens or bucket policies");
    if (omittedKeys.length > 0) {
      const message = `the export lacks these keys of \`qdfs key create\`, which \`qdfs backup --to\` saves: ${omittedKeys.join(", ")}`;
      output.warning(message, { omittedKeys, message });
    }
    return Exit.DONE;
  }
}

class UserImportCommand extends UserCommand {
  static override paths = [["user", "import"]];
  static override usage = Command.Usage({
    details: `
      Adds the users, groups, named policies and service accounts from a file of \`qdfs user export\`, or from the ZIP file of
      \`mc admin cluster iam export\`. They keep their secret keys, their status and their expiry. Nothing is overwritten.

      If an entry differs from an existing one with the same name, or has a policy that qdfs cannot enforce, nothing is imported.
      With --partial, that entry is left out together with all users and service accounts that depend on it.
    `,
    examples: [
      ["See what an export from MinIO would add", "$0 user import minio-iam-info.zip --root-user minioadmin --dry-run"],
      ["Import the users of another cluster", "$0 user import users.json"],
    ],
  });

  readonly file = Option.String({ name: "FILE" });
  readonly dryRun = Option.Boolean("--dry-run", false, { description: "only show what would be imported" });
  readonly partial = Option.Boolean("--partial", false, { description: "leave out what cannot be imported" });
  readonly rootUser = Option.String("--root-user", {
    description: "NAME MinIO's root user. Its service accounts go to the user s3-root, which has the policy readwrite",
  });

  protected override get needsNamedStore(): boolean {
    return !this.dryRun;
  }

  override async run(output: Output): Promise<Exit> {
    const { dryRun, partial, rootUser } = this;
    const bytes = readExport(this.file);
    const [{ importUsers }, { realRuntime }] = await Promise.all([
      import("../../../frontends/iam/gains/import-users.ts"),
      import("../../../adapters/runtime/runtime.ts"),
    ]);
    const result = await this.withClient((client) =>
      importUsers({ client, runtime: realRuntime("quiet"), by: author() }, bytes, { dryRun, partial, rootUser }),
    );
    const preview = result.leftOut.length > 0 && !partial ? "with --partial, this would import" : "this would import";
    printImport(output, result, dryRun ? preview : "imported");
    if (result.leftOut.length > 0 && !partial) throw new QdfsError("WRONG_STATE", "without --partial, nothing would be imported");
    return Exit.DONE;
  }
}

class UserAdoptCommand extends UserCommand {
  static override paths = [["user", "adopt"]];
  static override usage = Command.Usage({
    details: `
      When an open cluster becomes secure, its S3 users lose their access, because anybody could have added them. This command
      lists these users, and prints a confirmation code. Review the list, and run the command again with --confirm CODE to give
      exactly those users access again.

      It also recovers the users after the cluster's keys or the account s3-users were lost. Their secret keys are then gone, and
      \`qdfs user secret\` sets new ones.
    `,
    examples: [
      ["Review the users", "$0 user adopt"],
      ["Adopt all but one", "$0 user adopt --confirm 5f0c2a9e41d7b3865f0c2a9e --without intruder"],
    ],
  });

  readonly confirm = Option.String("--confirm", { description: "CODE adopt the users that were listed with this code" });
  readonly without = Option.Array("--without", { description: "NAME drop this user or service account; may be repeated" });
  readonly discard = Option.Boolean("--discard", false, { description: "delete all listed users instead of adopting them" });

  override async run(output: Output): Promise<Exit> {
    const { confirm, without } = this;
    if (without !== undefined && confirm === undefined) throw new QdfsError("BAD_USAGE", "--without needs --confirm");
    if (this.discard && confirm !== undefined) throw new QdfsError("BAD_USAGE", "--discard cannot be combined with --confirm");
    if (this.discard) {
      await this.withUsers((users) => users.discardUnadopted());
      output.row({ discarded: true }, "the users that were not in force are deleted");
    } else if (confirm !== undefined) {
      printImport(output, await this.withUsers((users) => users.adopt(confirm, { without })), "adopted");
    } else {
      const unadopted = await this.withUsers((users) => users.unadopted());
      if (unadopted === undefined) output.notice("no users are waiting for adoption");
      else printUnadopted(output, unadopted);
    }
    return Exit.DONE;
  }
}

export const TRANSFER_SUBCOMMANDS: readonly RunnableCommand[] = [
  {
    name: "user export",
    roles: ["local"],
    summary: "write all users and their secret keys to a file",
    command: UserExportCommand,
  },
  { name: "user import", roles: ["local"], summary: "add the users of another cluster or of MinIO", command: UserImportCommand },
  { name: "user adopt", summary: "review and keep the users after securing a cluster", command: UserAdoptCommand },
];

function readExport(file: string): Uint8Array {
  try {
    const bytes = readUpTo(fileOrStdin(file), USERS_TEXT_BYTES_MAX);
    if (bytes === undefined) throw localFailure(file, `it is larger than ${formatSize(USERS_TEXT_BYTES_MAX)}`);
    return bytes;
  } catch (error) {
    throw asLocalFailure(error, file);
  }
}
