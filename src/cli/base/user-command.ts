/** The base classes of the subcommands of `qdfs user`. */
import { Option } from "clipanion";
import type { Client } from "../../client/connect.ts";
import { QdfsError } from "../../core/base/errors.ts";
import type { UserAdministration } from "../../frontends/iam/users/administration.ts";
import type { StoredChange } from "../../frontends/iam/users/still-declared.ts";
import { author } from "../../host/local/author.ts";
import { readSecretFile, STDIN } from "../../host/local/small-file.ts";
import type { Output } from "../output/output.ts";
import { ClientCommand } from "./base-command.ts";

export async function usersOf(client: Client, onChange?: (change: StoredChange) => void): Promise<UserAdministration> {
  const [{ UserAdministration }, { realRuntime }] = await Promise.all([
    import("../../frontends/iam/users/administration.ts"),
    import("../../adapters/runtime/runtime.ts"),
  ]);
  return new UserAdministration(client, realRuntime("quiet"), author(), onChange);
}

export function fileOrStdin(file: string): string | typeof STDIN {
  return file === "-" ? STDIN : file;
}

export abstract class UserCommand extends ClientCommand {
  protected override readonly mutates: boolean = true;

  /** `nowMs` is the cluster time. */
  protected withUsers<Result>(work: (users: UserAdministration, nowMs: number) => Promise<Result>): Promise<Result> {
    return this.withClient(async (client) => await work(await usersOf(client), client.timeMs()));
  }

  /** Like `withUsers`, and warns if a provisioning file still declares what `work` has revoked. */
  protected async revoking<Result>(
    output: Output,
    work: (users: UserAdministration, nowMs: number) => Promise<Result>,
  ): Promise<Result> {
    const { stillDeclared } = await import("../../frontends/iam/users/still-declared.ts");
    return await this.withClient(async (client) => {
      const changes: StoredChange[] = [];
      const result = await work(await usersOf(client, (change) => changes.push(change)), client.timeMs());
      for (const change of changes)
        for (const warning of await stillDeclared(client, change)) output.warning(warning, { provisionWarning: warning });
      return result;
    });
  }
}

/** QDFS_S3_SECRET_KEY is deliberately not read: on a server it holds the root secret, which a new user must not be given. */
export abstract class UserSecretCommand extends UserCommand {
  readonly secretKeyFile = Option.String("--secret-key-file", {
    description: "FILE read the secret key from this file, or from standard input if FILE is - (default: generate one)",
  });

  /** Returns undefined if a secret key is to be generated. */
  protected givenSecret({ options }: Output): string | undefined {
    if (this.secretKeyFile !== undefined) return readSecretFile(fileOrStdin(this.secretKeyFile));
    if (!options.quiet || options.json) return undefined;
    const hint = "Leave out -q, or add --json or --secret-key-file";
    throw new QdfsError("BAD_USAGE", "-q would hide the generated secret key, which is shown only once", { hint });
  }
}
