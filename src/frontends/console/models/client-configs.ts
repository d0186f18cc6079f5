/** The configuration of common S3 clients, as text to copy. It runs in the browser, so a secret need not be sent back. Pure. */

import { shellCommand } from "../../../core/base/shell.ts";
import { type Reach, reachBy } from "../../../core/views/reach.ts";

/** The answer to `GET /api/key-access`. */
export interface KeyAccess {
  /** Undefined: the caller has not signed in with a key. */
  readonly accessKey?: string | undefined;
  /** The marker of the bucket or folder in which the key may do the most. Null: there is none. */
  readonly folder: string | null;
  readonly reach: Reach;
  readonly mayCreateBuckets: boolean;
}

/** Its bucket need not exist. */
export const FULL_ACCESS = { folder: "/backups/", reach: reachBy(() => "all"), mayCreateBuckets: true } satisfies KeyAccess;

export interface Connection {
  readonly endpoint: string;
  readonly region: string;
  readonly accessKey: string;
  readonly secretKey: string;
  /** Only temporary keys have one. */
  readonly sessionToken?: string;
}

export interface ClientConfig {
  readonly client: string;
  /** Says where the text goes, and what it does. */
  readonly about: string;
  readonly text: string;
}

/**
 * No secret is an argument of a program, where other users could see it. Each text ends with a test request, if there is a
 * harmless one that the key may make. A client that cannot work with the key is left out.
 */
export function clientConfigs(connection: Connection, { folder, reach, mayCreateBuckets }: KeyAccess): readonly ClientConfig[] {
  const { endpoint, region, accessKey, secretKey, sessionToken } = connection;
  const [, bucket = "", prefix = ""] = /^\/([^/]+)\/(.*)$/s.exec(folder ?? "") ?? [];
  const place = `${bucket}/${prefix}`;
  const listsFolder = reach.list !== "none" && !(mayCreateBuckets && folder === FULL_ACCESS.folder);
  const isWriteOnly = reach.write !== "none" && reach.read === "none";
  // A key that may not list its own folder is usually refused the list of buckets, too.
  const listsBuckets = folder === null || reach.list !== "none";
  const listing = (ofFolder: string, ofBuckets: string): readonly string[] =>
    listsFolder ? [ofFolder] : listsBuckets ? [ofBuckets] : [];
  const lists = listsFolder ? `, and lists ${place}` : listsBuckets ? ", and lists the buckets" : "";
  const checksBucket = mayCreateBuckets && prefix === "";
  const tokens = sessionToken === undefined ? [] : [sessionToken];
  const credentials = [
    shellCommand`export AWS_ACCESS_KEY_ID=${accessKey}`,
    shellCommand`export AWS_SECRET_ACCESS_KEY=${secretKey}`,
    ...tokens.map((token) => shellCommand`export AWS_SESSION_TOKEN=${token}`),
    shellCommand`export AWS_DEFAULT_REGION=${region}`,
  ];
  const remote = { TYPE: "s3", PROVIDER: "Other", ENDPOINT: endpoint, REGION: region, ENV_AUTH: "true" };
  // Before an upload rclone tries to create the bucket, and afterwards it reads the object.
  const limits = { ...(!checksBucket && { NO_CHECK_BUCKET: "true" }), ...(isWriteOnly && { NO_HEAD: "true" }) };
  // `mc alias set` has no argument for a session token.
  const alias =
    sessionToken === undefined
      ? shellCommand`printf '%s\\n' ${accessKey} ${secretKey} | mc alias set --api S3v4 qdfs ${endpoint}`
      : shellCommand`export MC_HOST_qdfs=${endpoint.replace("//", `//${accessKey}:${secretKey}:${sessionToken}@`)}`;
  const resticVersion = prefix === "" ? "" : " With a key for one folder, that fails in restic 0.14, so use a later version.";
  const restic = {
    client: "restic",
    about: `Run this in a shell. It asks for a new password, and creates a repository in ${place}restic.${resticVersion}`,
    text: [...credentials, shellCommand`export RESTIC_REPOSITORY=${`s3:${endpoint}/${place}restic`}`, "restic init"],
  };
  return [
    {
      client: "aws",
      about: `Run this in a shell. It configures the AWS CLI for that shell${lists}.`,
      text: [
        ...credentials,
        shellCommand`export AWS_ENDPOINT_URL=${endpoint}`,
        // `aws s3 ls` fails for an empty folder.
        ...listing(
          shellCommand`aws --endpoint-url "$AWS_ENDPOINT_URL" s3api list-objects-v2 --bucket ${bucket} --prefix=${prefix} --delimiter / --max-items 10`,
          'aws --endpoint-url "$AWS_ENDPOINT_URL" s3 ls',
        ),
      ],
    },
    {
      client: "rclone",
      about: [
        `Run this in a shell. It defines the remote “qdfs” for that shell${lists}.`,
        ...(prefix === "" ? [] : ["End the path of the folder with a slash."]),
        ...(isWriteOnly ? ["The key may only upload, so copy with --no-check-dest."] : []),
      ].join(" "),
      text: [
        ...credentials,
        ...Object.entries({ ...remote, ...limits }).map(
          ([name, value]) => shellCommand`export RCLONE_CONFIG_QDFS_${name}=${value}`,
        ),
        ...listing(shellCommand`rclone lsf ${`qdfs:${place}`}`, "rclone lsd qdfs:"),
      ],
    },
    {
      client: "mc",
      about: `Run this in a shell. It creates or replaces the alias “qdfs”${lists}.`,
      text: [alias, ...listing(shellCommand`mc ls ${`qdfs/${place}`}`, "mc ls qdfs")],
    },
    ...(Object.values(reach).includes("none") ? [] : [restic]),
    {
      client: "boto3",
      about: `This Python program creates a client${lists}.`,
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
        ...listing(
          `print(s3.list_objects_v2(Bucket=${JSON.stringify(bucket)}, Prefix=${JSON.stringify(prefix)}, Delimiter="/").get("Contents", []))`,
          'print([bucket["Name"] for bucket in s3.list_buckets()["Buckets"]])',
        ),
      ],
    },
  ].map(({ text, ...rest }) => ({ ...rest, text: text.join("\n") }));
}
