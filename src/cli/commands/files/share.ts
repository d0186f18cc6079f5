import { Command, Option } from "clipanion";
import type { Client } from "../../../client/connect.ts";
import { tokenIn } from "../../../core/access/token.ts";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { parseFilePath } from "../../../core/base/path.ts";
import { isLoopback, isoTime, parseDuration } from "../../../core/base/units.ts";
import { hostOf } from "../../../core/cluster/map/hosts.ts";
import { urlOf } from "../../../core/cluster/map/s3-endpoint.ts";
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

      Without --endpoint-url or AWS_ENDPOINT_URL, the link has the server's MINIO_SERVER_URL, or else the address on which a
      gateway listens. Give another address if the recipients come through a proxy, a container's published port or the name in
      a certificate. The address is part of the signature, so it cannot be changed afterwards.

      The link is signed with the S3 key in QDFS_S3_ACCESS_KEY and QDFS_S3_SECRET_KEY. If these are not set, the command uses
      the gateways' key in an open cluster, and AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in a secure cluster. A single link
      cannot be revoked, but it stops working when its key is revoked.
    `,
    examples: [
      ["A link for a day", "$0 share /photos/cat.jpg"],
      ["For a week, through a proxy", "$0 share /photos/cat.jpg --endpoint-url https://s3.example.com --ttl 7d"],
    ],
  });

  readonly remote = Option.String({ name: "PATH" });
  readonly ttl = Option.String("--ttl", TTL_DEFAULT, {
    description: `DURATION time until the link expires, at most 7d (default: ${TTL_DEFAULT})`,
  });
  readonly endpointUrl = Option.String("--endpoint-url", {
    description: "URL endpoint of the gateway (default: AWS_ENDPOINT_URL, then the one that the cluster knows)",
  });
  readonly region = Option.String("--region", {
    description: `NAME the region for which the link is signed (default: AWS_REGION, then that of the gateway found, then ${REGION_DEFAULT})`,
  });

  override async run(output: Output): Promise<Exit> {
    const { env } = process;
    const [path, lifetimeMs] = [parseFilePath(this.remote), parseDuration(this.ttl)];
    const given = this.endpointUrl ?? (env.AWS_ENDPOINT_URL_S3 || env.AWS_ENDPOINT_URL || undefined);
    const key = givenKey({}) ?? (tokenIn(this.addresses()) === undefined ? undefined : awsKey());
    const [{ shareLink }, { realRuntime }] = await Promise.all([
      import("../../../frontends/iam/keys/share-link.ts"),
      import("../../../adapters/runtime/runtime.ts"),
    ]);
    const { url, untilMs } = await this.withClient(async (client) => {
      const gateway = given === undefined ? await findGateway(client) : { endpoint: given, region: REGION_DEFAULT };
      const wanted = { ...gateway, region: this.region ?? (env.AWS_REGION || gateway.region), path, lifetimeMs, key };
      return await onFile(client, path, () => shareLink(client, realRuntime("quiet"), wanted));
    });
    const { hostname, origin } = new URL(url);
    if (given === undefined && isLoopback(hostOf(hostname)))
      output.warning("this link works only on this machine; give --endpoint-url with an address that its recipients reach", {
        endpoint: origin,
      });
    output.row({ path, url, until: isoTime(untilMs) }, url);
    return Exit.DONE;
  }
}

/** @throws QdfsError BAD_USAGE */
async function findGateway(client: Client): Promise<{ readonly endpoint: string; readonly region: string }> {
  const [found, { ownHosts }] = await Promise.all([client.s3Endpoint(), import("../../../adapters/transport/own-hosts.ts")]);
  if (found !== undefined) return { endpoint: urlOf(found, ownHosts.all()), region: found.region };
  throw new QdfsError("BAD_USAGE", "share needs the address of a gateway, as in --endpoint-url http://10.0.0.5:9000", {
    hint: "no gateway has reported an address that this machine can reach; if none is running, `qdfs s3` starts one",
  });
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
