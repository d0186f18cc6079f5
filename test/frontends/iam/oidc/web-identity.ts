/** Calls `AssumeRoleWithWebIdentity`, and signs requests with the result. */
import { S3Caller, type S3Key } from "../../../support/s3-caller.ts";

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
export async function tryKey(endpoint: string, key: S3Key): Promise<string> {
  const answer = await new S3Caller({ endpoint }).as(key).send("GET", "/", { signsBody: true, keepalive: false });
  return answer.ok ? "ok" : /<Code>(\w+)/.exec(await answer.text())[1];
}
