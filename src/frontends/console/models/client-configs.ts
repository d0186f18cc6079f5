/** The configuration of common S3 clients, as text to copy. It runs in the browser, so a secret need not be sent back. Pure. */

import { shellCommand } from "../../../core/base/shell.ts";
import { isLoopback } from "../../../core/base/units.ts";

export interface Connection {
  readonly endpoint: string;
  readonly region: string;
  readonly accessKey: string;
  readonly secretKey: string;
  /** Only temporary keys have one. */
  readonly sessionToken?: string;
  /** The bucket for restic's repository. */
  readonly bucket: string;
}

export interface ClientConfig {
  readonly client: string;
  /** Says where the text goes, and what it does. */
  readonly about: string;
  readonly text: string;
}

/** No secret is an argument of a program, where other users could see it. Each text ends with a test request. */
export function clientConfigs({
  endpoint,
  region,
  accessKey,
  secretKey,
  sessionToken,
  bucket,
}: Connection): readonly ClientConfig[] {
  const tokens = sessionToken === undefined ? [] : [sessionToken];
  const credentials = [
    shellCommand`export AWS_ACCESS_KEY_ID=${accessKey}`,
    shellCommand`export AWS_SECRET_ACCESS_KEY=${secretKey}`,
    ...tokens.map((token) => shellCommand`export AWS_SESSION_TOKEN=${token}`),
    shellCommand`export AWS_DEFAULT_REGION=${region}`,
  ];
  const remote = { TYPE: "s3", PROVIDER: "Other", ENDPOINT: endpoint, REGION: region, ENV_AUTH: "true" };
  // `mc alias set` has no argument for a session token.
  const alias =
    sessionToken === undefined
      ? shellCommand`printf '%s\\n' ${accessKey} ${secretKey} | mc alias set --api S3v4 qdfs ${endpoint}`
      : shellCommand`export MC_HOST_qdfs=${endpoint.replace("//", `//${accessKey}:${secretKey}:${sessionToken}@`)}`;
  return [
    {
      client: "aws",
      about: "Run this in a shell. It configures the AWS CLI for that shell, and lists the buckets.",
      text: [...credentials, shellCommand`export AWS_ENDPOINT_URL=${endpoint}`, 'aws --endpoint-url "$AWS_ENDPOINT_URL" s3 ls'],
    },
    {
      client: "rclone",
      about:
        "Run this in a shell. It defines the remote “qdfs” for that shell, and lists the buckets. If the key may not create buckets, add --s3-no-check-bucket. If it has access to only a folder, end the path with a slash, as in qdfs:photos/2024/.",
      text: [
        ...credentials,
        ...Object.entries(remote).map(([name, value]) => shellCommand`export RCLONE_CONFIG_QDFS_${name}=${value}`),
        "rclone lsd qdfs:",
      ],
    },
    {
      client: "mc",
      about: "Run this in a shell. It creates or replaces the alias “qdfs”, and lists the buckets.",
      text: [alias, "mc ls qdfs"],
    },
    {
      client: "restic",
      about: `Run this in a shell. It asks for a new password, and creates a repository in the bucket “${bucket}”.`,
      text: [...credentials, shellCommand`export RESTIC_REPOSITORY=${`s3:${endpoint}/${bucket}/restic`}`, "restic init"],
    },
    {
      client: "boto3",
      about: "This Python program lists the buckets.",
      text: [
        "import boto3",
        "",
        "s3 = boto3.client(",
        '    "s3",',
        // A JSON string is a valid Python string.
        `    endpoint_url=${JSON.stringify(endpoint)},`,
        `    region_name=${JSON.stringify(region)},`,
        `    aws_access_key_id=${JSON.stringify(accessKey)},`,
        `    aws_secret_access_key=${JSON.stringify(secretKey)},`,
        ...tokens.map((token) => `    aws_session_token=${JSON.stringify(token)},`),
        ")",
        'print([bucket["Name"] for bucket in s3.list_buckets()["Buckets"]])',
      ],
    },
  ].map(({ text, ...rest }) => ({ ...rest, text: text.join("\n") }));
}

/**
 * The S3 endpoint as a client on the browser's machine reaches it. A gateway that listens on all addresses is reached under the
 * host name of the web console. Empty if the browser is elsewhere and the gateway listens on loopback, as behind a proxy.
 */
export function reachableEndpoint(endpoint: string, consoleHost: string): string {
  const isLocal = (host = ""): boolean => isLoopback(host.replace(/^\[|\]$/g, ""));
  if (isLocal(URL.parse(endpoint)?.hostname) && !isLocal(consoleHost)) return "";
  return endpoint.replace(/(?<=\/\/)(0\.0\.0\.0|\[::\])(?=:)/, consoleHost);
}

/** The endpoint that a user has typed, without a final slash. Undefined: S3 clients could not use it. */
export function parseEndpoint(text: string): string | undefined {
  const url = URL.parse(text.trim());
  return url !== null && /^https?:$/.test(url.protocol) && url.href === `${url.origin}/` ? url.origin : undefined;
}
