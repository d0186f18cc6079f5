/** Requests with a client's key (SSE-C). They claim to come through a proxy that ends TLS, so the gateway must trust loopback. */
import { createHash } from "node:crypto";
import { parseXml } from "../../src/frontends/s3-protocol/parse-xml.ts";
import type { S3Caller } from "./s3-caller.ts";

type Headers = Record<string, string>;

export const KEY_A = Buffer.from("the first key of a client: 32 B.");
export const KEY_B = Buffer.from("the other key of a client: 32 B.");
export const OVER_HTTPS = { "x-forwarded-proto": "https" };

export function withKey(key: Buffer, prefix = "x-amz-"): Headers {
  return {
    ...OVER_HTTPS,
    [`${prefix}server-side-encryption-customer-algorithm`]: "AES256",
    [`${prefix}server-side-encryption-customer-key`]: key.toString("base64"),
    [`${prefix}server-side-encryption-customer-key-md5`]: createHash("md5").update(key).digest("base64"),
  };
}

export function copyOf(source: string, key?: Buffer): Headers {
  return { "x-amz-copy-source": source, ...(key && withKey(key, "x-amz-copy-source-")) };
}

/** Sends a request, and reads the answer. `outcome` is as in "200" or "400 InvalidRequest". */
export async function ask(caller: S3Caller, method: string, path: string, headers: Headers = {}, body?: string | Uint8Array) {
  const answer = await caller.send(method, path, { headers, body });
  const bytes = Buffer.from(await answer.arrayBuffer());
  const xml = bytes.subarray(0, 5).toString() === "<?xml" ? parseXml(bytes.toString()) : undefined;
  const outcome = `${answer.status} ${xml?.textOf("Code") ?? ""}`.trim();
  return { outcome, headers: answer.headers, bytes, xml };
}

/** Uploads these parts with the key, and completes the upload with the headers `atEnd`. */
export async function uploadInParts(
  caller: S3Caller,
  path: string,
  parts: readonly Buffer[],
  begin: Headers,
  atEnd: Headers = {},
) {
  const { xml } = await ask(caller, "POST", `${path}?uploads`, { ...withKey(KEY_A), ...begin });
  const upload = `${path}?uploadId=${xml?.textOf("UploadId")}`;
  let named = "";
  for (const [at, part] of parts.entries()) {
    const { headers } = await ask(caller, "PUT", `${upload}&partNumber=${at + 1}`, withKey(KEY_A), part);
    named += `<Part><PartNumber>${at + 1}</PartNumber><ETag>${headers.get("etag")}</ETag></Part>`;
  }
  const complete = (headers: Headers) =>
    ask(caller, "POST", upload, headers, `<CompleteMultipartUpload>${named}</CompleteMultipartUpload>`);
  return { upload, complete, ...(await complete(atEnd)) };
}
