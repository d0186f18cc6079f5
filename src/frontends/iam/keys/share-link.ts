/** Links with which anybody can fetch one file for a while: presigned URLs of a gateway. Nothing is stored. */

import { sign } from "aws4";
import type { Client } from "../../../client/client.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import { formatDuration } from "../../../core/base/units.ts";
import { uriEncoded } from "../../../core/base/uri.ts";
import { parseGatewayUrl } from "../../../core/base/web-address.ts";
import { S3_PRESIGNED_SEC_MAX } from "../../../core/limits.ts";
import type { Runtime } from "../../../core/ports.ts";
import { refuseCustomerKey } from "../../../core/register/customer-key.ts";
import { contentTypeOf } from "../../s3-protocol/attributes.ts";
import type { AccessKey } from "./open-keys.ts";
import { S3Keys } from "./s3-keys.ts";

/** How much of a text file is read to recognize its encoding. */
const SAMPLE_BYTES = 64 * 1024;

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

/** @throws QdfsError BAD_USAGE, NOT_FOUND, ACCESS_DENIED: the client may not read the file; NOT_ALLOWED: it has a client's key */
export async function shareLink(
  client: Client,
  runtime: Pick<Runtime, "clock" | "random">,
  { path, endpoint, region, lifetimeMs, key, ofUser, session }: WantedLink,
): Promise<ShareLink> {
  const { origin, host } = new URL(parseGatewayUrl(endpoint));
  const lifetimeSec = Math.floor(lifetimeMs / 1_000);
  if (lifetimeSec < 1 || lifetimeSec > S3_PRESIGNED_SEC_MAX)
    throw new QdfsError("BAD_USAGE", `a link lasts from 1 s to ${formatDuration(S3_PRESIGNED_SEC_MAX * 1_000)}`);
  if (!/^[\w.-]+$/.test(region)) throw new QdfsError("BAD_USAGE", `${JSON.stringify(region)} is not a region, such as us-east-1`);
  const { version } = await client.stat(path);
  refuseCustomerKey(path, version);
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
  const type = contentTypeOf(path, version);
  const label = (await lacksUtf8Label(client, path, type, version.sizeBytes))
    ? `&response-content-type=${uriEncoded(`${type};charset=utf-8`)}`
    : "";
  const target = `${uriEncoded(path, "/")}?X-Amz-Date=${date}&X-Amz-Expires=${lifetimeSec}${label}`;
  const request = { service: "s3", region, method: "GET", host, path: target, signQuery: true };
  const credentials = { accessKeyId: accessKey, secretAccessKey: secretKey, sessionToken: session?.sessionToken };
  return { url: origin + sign(request, credentials).path, untilMs };
}

/**
 * Whether the file is UTF-8 text whose content type names no charset. Browsers would show it in a legacy encoding. HTML, XML and
 * CSS declare their encoding themselves.
 */
async function lacksUtf8Label(client: Client, path: string, type: string, sizeBytes: number): Promise<boolean> {
  if (sizeBytes === 0 || !/^text\/(?!html$|xml$|css$)[\w.+-]+$/i.test(type)) return false;
  const { body } = await client.get(path, { range: { start: 0, end: SAMPLE_BYTES - 1 } });
  const sample = Buffer.concat(await Array.fromAsync(body));
  return !new TextDecoder().decode(sample, { stream: sizeBytes > SAMPLE_BYTES }).includes("\uFFFD");
}
