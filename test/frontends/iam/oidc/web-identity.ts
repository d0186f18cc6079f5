/** Calls `AssumeRoleWithWebIdentity`, and signs requests with the result. */
import { sign } from "aws4";

export async function assume(endpoint: string, token: string | Promise<string>, more: Record<string, string> = {}) {
  const body = new URLSearchParams({ Action: "AssumeRoleWithWebIdentity", WebIdentityToken: await token, ...more });
  return sessionIn(await (await fetch(endpoint, { method: "POST", body, keepalive: false })).text());
}

export function sessionIn(text: string) {
  const field = (name: string) => new RegExp(`<${name}>([^<]*)`).exec(text)?.[1].replaceAll("&quot;", '"');
  return {
    accessKey: field("AccessKeyId"),
    secretKey: field("SecretAccessKey"),
    token: field("SessionToken"),
    untilMs: Date.parse(field("Expiration")),
    /** The name of the subject, or the refusal. */
    outcome: field("AssumedRoleId")?.split(":")[0] ?? `${field("Code")}: ${field("Message")}`,
  };
}

/** Lists the buckets on a new connection, and returns "ok" or the code of the error. */
export async function tryKey(endpoint: string, { accessKey, secretKey, token = undefined }): Promise<string> {
  const credentials = { accessKeyId: accessKey, secretAccessKey: secretKey, sessionToken: token };
  const { headers } = sign({ service: "s3", region: "us-east-1", host: new URL(endpoint).host, path: "/" }, credentials);
  const answer = await fetch(endpoint, { headers, keepalive: false });
  return answer.ok ? "ok" : /<Code>(\w+)/.exec(await answer.text())[1];
}
