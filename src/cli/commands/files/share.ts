import { Command, Option } from "clipanion";
import { tokenIn } from "../../../core/access/token.ts";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { parseFilePath } from "../../../core/base/path.ts";
import { isoTime, parseDuration } from "../../../core/base/units.ts";
import type { AccessKey } from "../../../frontends/iam/keys/open-keys.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { onFile } from "../../locations/typed-files.ts";
import type { Output } from "../../output/output.ts";
import { givenKey, REGION_DEFAULT } from "../../serve/s3-access.ts";

const TTL_DEFAULT = "1d";

export class ShareCommand extends ClientCommand {
  static override paths = [["share"]];
  static override usage = Command.Usage({
    details: `
      Prints a presigned URL with which anybody can download a file from an S3 gateway, for up to seven days. The file must be
      in a bucket, which is a top-level directory. The URL returns the version that is current when it is opened.

      Give the gateway's address as the recipients will reach it. The address is part of the signature, so it cannot be changed
      afterwards.

      The link is signed with the S3 key in QDFS_S3_ACCESS_KEY and QDFS_S3_SECRET_KEY. If these are not set, the command uses
      the gateways' key in an open cluster, and AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in a secure cluster. A single link
      cannot be revoked, but it stops working when its key is revoked.
    `,
    examples: [
      ["A link for a day", "$0 share /photos/cat.jpg --endpoint-url http://10.0.0.5:9000"],
      ["For a week", "$0 share /photos/cat.jpg --endpoint-url https://s3.example.com --ttl 7d"],
    ],
  });

  readonly remote = Option.String({ name: "PATH" });
  readonly ttl = Option.String("--ttl", TTL_DEFAULT, {
    description: `DURATION time until the link expires, at most 7d (default: ${TTL_DEFAULT})`,
  });
  readonly endpointUrl = Option.String("--endpoint-url", {
    description: "URL endpoint of the gateway (default: AWS_ENDPOINT_URL)",
  });
  readonly region = Option.String("--region", {
    description: `NAME the region for which the link is signed (default: AWS_REGION, then ${REGION_DEFAULT})`,
  });

  override async run(output: Output): Promise<Exit> {
    const { env } = process;
    const [path, lifetimeMs] = [parseFilePath(this.remote), parseDuration(this.ttl)];
    const endpoint = this.endpointUrl ?? (env.AWS_ENDPOINT_URL_S3 || env.AWS_ENDPOINT_URL);
    if (!endpoint)
      throw new QdfsError("BAD_USAGE", "share needs the address of a gateway, as in --endpoint-url http://10.0.0.5:9000");
    const region = this.region ?? (env.AWS_REGION || REGION_DEFAULT);
    const key = givenKey({}) ?? (tokenIn(this.addresses()) === undefined ? undefined : awsKey());
    const [{ shareLink }, { realRuntime }] = await Promise.all([
      import("../../../frontends/iam/keys/share-link.ts"),
      import("../../../adapters/runtime/runtime.ts"),
    ]);
    const { url, untilMs } = await this.withClient((client) =>
      onFile(client, path, () => shareLink(client, realRuntime("quiet"), { path, endpoint, region, lifetimeMs, key })),
    );
    output.row({ path, url, until: isoTime(untilMs) }, url);
    return Exit.DONE;
  }
}

/** @throws QdfsError BAD_USAGE */
function awsKey(): AccessKey {
  const { AWS_ACCESS_KEY_ID: accessKey, AWS_SECRET_ACCESS_KEY: secretKey, AWS_SESSION_TOKEN: session } = process.env;
  if (session)
    throw new QdfsError("BAD_USAGE", "AWS_SESSION_TOKEN is set. Use a lasting key, or the link would end with the session");
  if (accessKey && secretKey) return { accessKey, secretKey };
  throw new QdfsError("BAD_USAGE", "in a secure cluster, a link needs an S3 key in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", {
    hint: "`qdfs key create` makes one",
  });
}
