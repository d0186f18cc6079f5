/** The flags that `qdfs token create` and `qdfs key create` share. */
import { randomBytes } from "node:crypto";
import { Option } from "clipanion";
import { validateS3Key } from "../../../core/access/s3-keys.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import { parseDuration } from "../../../core/base/units.ts";
import type { AccessKey } from "../../../frontends/iam/keys/open-keys.ts";
import type { WantedKey } from "../../../frontends/iam/keys/s3-keys.ts";
import { secretOfVariable } from "../../../host/local/small-file.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { parsePrefix } from "../../flags/bucket-flag.ts";
import { SECRET_ENV } from "../../serve/s3-access.ts";

const ROLES = ["reader", "editor", "writer", "admin", "gateway"] as const;

export abstract class CreateAccountCommand extends ClientCommand {
  readonly name = Option.String("--name", { description: "NAME name of the user or service (default: a random name)" });
  readonly prefix = Option.Array("--prefix", {
    description: "DIR limit access to this bucket or directory, and everything below it; may be repeated (default: /)",
  });
  readonly ttl = Option.String("--ttl", { description: "DURATION time until it expires, as in 30d (default: never)" });
  readonly policies = Option.Boolean("--policies", false, {
    description: "let an S3 key with --role writer also change the settings, ACLs and policies of its buckets",
  });
  readonly signatureV2 = Option.Boolean("--signature-v2", false, {
    description: "let an S3 key also use Signature Version 2, as git-annex does. Gateways then know the secret key",
  });
  readonly accessKey = Option.String("--access-key", { description: "KEY import an S3 access key that clients already use" });
  readonly secretKey = Option.String("--secret-key", {
    description: `SECRET the secret key for --access-key. Other users can see it in the process list, so prefer ${SECRET_ENV}`,
  });

  /** The existing S3 key pair that the user supplied, if any. @throws QdfsError BAD_USAGE */
  protected importedPair(): AccessKey | undefined {
    const { accessKey, secretKey = secretOfVariable(SECRET_ENV) ?? "" } = this;
    if (accessKey === undefined && this.secretKey !== undefined)
      throw new QdfsError("BAD_USAGE", "--secret-key needs --access-key");
    if (accessKey === undefined) return undefined;
    const problem = validateS3Key(accessKey, secretKey);
    if (problem === undefined) return { accessKey, secretKey };
    throw new QdfsError("BAD_USAGE", `--access-key and --secret-key are not an access key and its secret: ${problem}`);
  }

  /** The expiry that --ttl asks for, if any. @throws QdfsError BAD_USAGE */
  protected expiry(): { readonly untilMs?: number } {
    return this.ttl === undefined ? {} : { untilMs: Date.now() + parseDuration(this.ttl) };
  }

  /** @throws QdfsError BAD_USAGE, BAD_PATH */
  protected account(typedRole: string): WantedKey {
    const role = ROLES.find((one) => one === typedRole);
    if (role === undefined)
      throw new QdfsError("BAD_USAGE", `--role takes reader, editor, writer, admin or gateway, not ${JSON.stringify(typedRole)}`);
    return {
      name: this.name ?? `${role}-${randomBytes(2).toString("hex")}`,
      role,
      prefixes: (this.prefix ?? ["/"]).map(parsePrefix),
      untilMs: 0,
      policies: this.policies,
      signatureV2: this.signatureV2,
      ...this.expiry(),
    };
  }
}
