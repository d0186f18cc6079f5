/** The base classes of the subcommands of `qdfs user`. */
import { Option } from "clipanion";
import type { UserAdministration } from "../buckets/users/administration.ts";
import type { Client } from "../client/connect.ts";
import { author } from "../local/author.ts";
import { readSecretFile, STDIN } from "../local/small-file.ts";
import { ClientCommand } from "./base-command.ts";

export async function usersOf(client: Client): Promise<UserAdministration> {
  const [{ UserAdministration }, { realRuntime }] = await Promise.all([
    import("../buckets/users/administration.ts"),
    import("../runtime/runtime.ts"),
  ]);
  return new UserAdministration(client, realRuntime("quiet"), author());
}

export function fileOrStdin(file: string): string | typeof STDIN {
  return file === "-" ? STDIN : file;
}

export abstract class UserCommand extends ClientCommand {
  protected override readonly mutates: boolean = true;

  protected withUsers<Result>(work: (users: UserAdministration) => Promise<Result>): Promise<Result> {
    return this.withClient(async (client) => await work(await usersOf(client)));
  }
}

/** QDFS_S3_SECRET_KEY is deliberately not read: on a server it holds the root secret, which a new user must not be given. */
export abstract class UserSecretCommand extends UserCommand {
  readonly secretKeyFile = Option.String("--secret-key-file", {
    description: "FILE read the secret key from this file, or from standard input if FILE is - (default: generate one)",
  });

  protected givenSecret(): string | undefined {
    return this.secretKeyFile === undefined ? undefined : readSecretFile(fileOrStdin(this.secretKeyFile));
  }
}
