/** Sends S3 requests to MinIO or to qdfs. */
import { uriEncoded } from "../../../src/core/base/uri.ts";
import { S3Caller } from "../../support/s3-caller.ts";

/** Without an access key, the request is anonymous. */
export interface Access {
  endpoint: string;
  accessKey?: string;
  secretKey?: string;
  token?: string;
}

export function keyOf({ endpoint }: Access, accessKey: string): Access {
  return { endpoint, accessKey, secretKey: `${accessKey}-secret` };
}

export async function send(access: Access, method: string, name: string, { query = "", body = undefined, headers = {} } = {}) {
  const path = `/${uriEncoded(name, "/")}${query && `?${query}`}`;
  const md5 = body === undefined ? {} : { "content-md5": Bun.MD5.hash(body, "base64") };
  const answer = await new S3Caller(access).send(method, path, { headers: { ...md5, ...headers }, body, decompress: false });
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
  const [accessKey, secretKey, token] = ["AccessKeyId", "SecretAccessKey", "SessionToken"].map(
    (name) => new RegExp(`<${name}>(.*?)<`).exec(text)?.[1],
  );
  return accessKey === undefined ? undefined : { endpoint, accessKey, secretKey, token };
}
