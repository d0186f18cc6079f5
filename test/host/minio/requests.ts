/** Sends S3 requests to MinIO or to qdfs. */
import { sign } from "aws4";
import { uriEncoded } from "../../../src/core/base/uri.ts";

/** Without an access key, the request is anonymous. */
export interface Access {
  endpoint: string;
  accessKey?: string;
  secretKey?: string;
  sessionToken?: string;
}

export function keyOf({ endpoint }: Access, accessKey: string): Access {
  return { endpoint, accessKey, secretKey: `${accessKey}-secret` };
}

export async function send(access: Access, method: string, name: string, { query = "", body = undefined, headers = {} } = {}) {
  const { endpoint, accessKey, secretKey, sessionToken } = access;
  const path = `/${uriEncoded(name, "/")}${query && `?${query}`}`;
  const md5 = body === undefined ? {} : { "content-md5": Bun.MD5.hash(body, "base64") };
  const all = { ...md5, ...headers, "X-Amz-Content-Sha256": "UNSIGNED-PAYLOAD" };
  const request = { service: "s3", region: "us-east-1", method, host: new URL(endpoint).host, path, headers: all };
  const signed =
    accessKey === undefined
      ? { ...md5, ...headers }
      : sign(request, { accessKeyId: accessKey, secretAccessKey: secretKey, sessionToken }).headers;
  const answer = await fetch(`${endpoint}${path}`, { method, headers: signed, body, decompress: false });
  const bytes = Buffer.from(await answer.arrayBuffer());
  return { status: answer.status, headers: answer.headers, bytes, text: () => bytes.toString() };
}

export async function statusOf(access: Access, method: string, name: string): Promise<number> {
  return (await send(access, method, name, method === "PUT" ? { body: "new" } : {})).status;
}

/** Trades a token for temporary credentials. Undefined: it is refused. */
export async function webIdentity({ endpoint }: Access, parameters: Record<string, string>): Promise<Access | undefined> {
  const body = new URLSearchParams({ Action: "AssumeRoleWithWebIdentity", Version: "2011-06-15", ...parameters });
  const text = await (await fetch(endpoint, { method: "POST", body })).text();
  const [accessKey, secretKey, sessionToken] = ["AccessKeyId", "SecretAccessKey", "SessionToken"].map(
    (name) => new RegExp(`<${name}>(.*?)<`).exec(text)?.[1],
  );
  return accessKey === undefined ? undefined : { endpoint, accessKey, secretKey, sessionToken };
}
