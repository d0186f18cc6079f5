/** Links with which anybody can fetch one file for a while: presigned URLs of a gateway. Nothing is stored. */
import { sign } from "aws4";
import type { Client } from "../../../client/client.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import { formatDuration } from "../../../core/base/units.ts";
import { uriEncoded } from "../../../core/base/uri.ts";
import { S3_PRESIGNED_SEC_MAX } from "../../../core/limits.ts";
import type { Runtime } from "../../../core/ports.ts";
import type { AccessKey } from "./open-keys.ts";
import { S3Keys } from "./s3-keys.ts";

export interface WantedLink {
  readonly path: string;
  /** The URL under which those who get the link reach a gateway. It is signed, too, so it cannot be changed afterwards. */
  readonly endpoint: string;
  readonly region: string;
  readonly lifetimeMs: number;
  /** The key that signs the link. Undefined: the gateways' key in an open cluster. */
  readonly key: AccessKey | undefined;
  /** Set if `key` is that of a user or a service account, whose right to read the file the caller has checked. 0: no expiry. */
  readonly ofUser?: { readonly expiresAtMs: number } | undefined;
  /** Temporary credentials that sign instead of `key`. The link ends with them at the latest. */
  readonly session?: (AccessKey & { readonly sessionToken: string; readonly untilMs: number }) | undefined;
}

export interface ShareLink {
  readonly url: string;
  readonly untilMs: number;
}

/** @throws QdfsError BAD_USAGE, NOT_FOUND, ACCESS_DENIED: the client may not read the file */
export async function shareLink(
  client: Client,
  runtime: Pick<Runtime, "clock" | "random">,
  { path, endpoint, region, lifetimeMs, key, ofUser, session }: WantedLink,
): Promise<ShareLink> {
  const { origin, host } = parseEndpoint(endpoint);
  const lifetimeSec = Math.floor(lifetimeMs / 1_000);
  if (lifetimeSec < 1 || lifetimeSec > S3_PRESIGNED_SEC_MAX)
    throw new QdfsError("BAD_USAGE", `a link lasts from 1 s to ${formatDuration(S3_PRESIGNED_SEC_MAX * 1_000)}`);
  if (!/^[\w.-]+$/.test(region)) throw new QdfsError("BAD_USAGE", `${JSON.stringify(region)} is not a region, such as us-east-1`);
  await client.stat(path);
  const segments = path.split("/");
  const [, bucket = "", name] = segments;
  if (name === undefined || bucket === "")
    throw new QdfsError("BAD_USAGE", `${path} is not in a bucket. Move it into a directory, such as /shared`);
  if (segments.some((segment) => segment === "." || segment === ".."))
    throw new QdfsError("BAD_USAGE", `browsers would drop the "." or ".." from a link to ${path}`);
  await client.freshTimeMs();
  const fromMs = Math.floor(client.signingTimeMs() / 1_000) * 1_000;
  const untilMs = Math.min(fromMs + lifetimeSec * 1_000, session?.untilMs ?? Number.POSITIVE_INFINITY);
  if (ofUser !== undefined && ofUser.expiresAtMs !== 0 && ofUser.expiresAtMs < untilMs)
    throw new QdfsError("BAD_USAGE", "this service account expires before the link would. Choose a shorter time");
  const { accessKey, secretKey } =
    session ?? (ofUser && key) ?? (await new S3Keys(client, runtime).forLink(key, bucket, untilMs));
  const date = new Date(fromMs).toISOString().replace(/[-:]|\.\d+/g, "");
  const target = `${uriEncoded(path, "/")}?X-Amz-Date=${date}&X-Amz-Expires=${lifetimeSec}`;
  const request = { service: "s3", region, method: "GET", host, path: target, signQuery: true };
  const credentials = { accessKeyId: accessKey, secretAccessKey: secretKey, sessionToken: session?.sessionToken };
  return { url: origin + sign(request, credentials).path, untilMs };
}

/** @throws QdfsError BAD_USAGE */
function parseEndpoint(text: string): URL {
  const url = URL.parse(text.trim());
  if (url !== null && /^https?:$/.test(url.protocol) && url.href === `${url.origin}/`) return url;
  const form = "write it as in http://10.0.0.5:9000, without a path";
  throw new QdfsError("BAD_USAGE", `${JSON.stringify(text)} is not the address of a gateway: ${form}`);
}
