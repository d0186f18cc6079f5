import { Command, Option } from "clipanion";
import { Exit } from "../../../core/base/errors.ts";
import { UserCommand } from "../../base/user-command.ts";
import type { Output } from "../../output/output.ts";
import { directoryFlag, directoryOf } from "./directory-flag.ts";

export class UserCanCommand extends UserCommand {
  static override paths = [["user", "can"]];
  static override usage = Command.Usage({
    details: `
      Says whether gateways allow a user or a service account one S3 action, and shows the statement that decides it. It considers
      the policies of the user, its groups and the bucket, and public access. It exits with 0 for yes, and with 4 for no.
      For a person of the LDAP directory, NAME is ldap=LOGIN, and the answer holds for gateways that have the directory.
      Without its settings, the command knows only people with a key or a recent session.

      For ListBucket, KEY is the prefix. Policy conditions are evaluated as if the request came from the address 0.0.0.0,
      without TLS and without optional headers, unless the flags say otherwise.
    `,
    examples: [
      ["May anna read this object?", "$0 user can anna GetObject photos/cat.jpg"],
      ["May bert of the directory?", "$0 user can ldap=bert GetObject photos/cat.jpg"],
      ["May anna list this folder from the office?", "$0 user can anna ListBucket photos/2031/ --source-ip 192.0.2.7"],
    ],
  });

  protected override readonly mutates = false;
  readonly name = Option.String({ name: "NAME" });
  readonly action = Option.String({ name: "ACTION" });
  readonly resource = Option.String({ name: "BUCKET/KEY", required: false });
  readonly sourceIp = Option.String("--source-ip", { description: "ADDRESS assume that the request comes from this IP address" });
  readonly delimiter = Option.String("--delimiter", { description: "TEXT assume that a listing has this delimiter, such as /" });
  readonly https = Option.Boolean("--https", false, { description: "assume that the request uses TLS" });
  readonly ldap = directoryFlag();

  override async run(output: Output): Promise<Exit> {
    const [{ explainAccess }, { realRuntime }] = await Promise.all([
      import("../../../frontends/s3/gateway/explain.ts"),
      import("../../../adapters/runtime/runtime.ts"),
    ]);
    const { name: accessKey, action, resource, sourceIp, delimiter, https: tls } = this;
    const question = { accessKey, action, resource, sourceIp, delimiter, tls };
    const directory = await directoryOf(this.ldap);
    const decision = await this.withClient((client) => explainAccess(client, realRuntime("quiet"), question, directory));
    const { isAllowed, reason, statement } = decision;
    output.row({ ...decision }, `${isAllowed ? "yes" : "no"}: ${reason}${statement ? ` ${JSON.stringify(statement)}` : ""}`);
    return isAllowed ? Exit.DONE : Exit.PRECONDITION;
  }
}
