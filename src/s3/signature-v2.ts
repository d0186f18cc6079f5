/**
 * Checks signatures of version 2 in presigned URLs and forms. By default, boto3 and the AWS command line still use them in old
 * regions, such as us-east-1.
 */
import { createHmac } from "node:crypto";
import { uriEncoded } from "../base/uri.ts";
import type { S3Request } from "./request.ts";
import { S3Error } from "./s3-error.ts";
import { checkSignature, SESSION_TOKEN, type Secret, type Secrets, type Signed, secretOf } from "./secrets.ts";

const SIGNED_NAMES = [
  "acl|cors|delete|lifecycle|location|logging|notification|object-lock|partNumber|policy|requestPayment",
  "response-(?:content-(?:type|language|disposition|encoding)|expires|cache-control)",
  "restore|tagging|torrent|uploadId|uploads|versionId|versioning|versions|website",
];
/** The parameters of the query that are signed. */
const SIGNED = new RegExp(`^(?:${SIGNED_NAMES.join("|")})$`);
/** The headers that are signed. They may also be in the query. */
const HEADER = /^(?:x-amz-.+|content-md5|content-type)$/;
const OWN = ["AWSAccessKeyId", "Expires", "Signature"];

/** @throws S3Error if the URL is not valid, or if the signature does not cover its whole query */
export function verifyOldUrl(request: S3Request, secrets: Secrets, nowMs: number): Signed {
  const { method, bucket, key, query } = request;
  const names = [...query.keys()];
  const unsigned = names.filter((name) => !SIGNED.test(name) && !HEADER.test(name) && !OWN.includes(name));
  if (unsigned.length > 0) {
    const message = "Signature version 2 does not cover the whole query. Please sign the URL with version 4.";
    throw new S3Error("AccessDenied", message, { ParametersNotSigned: unsigned.join(", ") });
  }
  const expires = query.get("Expires") ?? "";
  if (!/^\d{1,11}$/.test(expires)) throw new S3Error("AccessDenied", "Expires must be a Unix time in seconds.");
  if (nowMs > Number(expires) * 1_000) throw new S3Error("AccessDenied", "Request has expired");

  const headers = new Map([...[...query].filter(([name]) => HEADER.test(name)), ...request.headers]);
  const own = [...headers].filter(([name]) => name.startsWith("x-amz-")).map(([name, value]) => `${name}:${value.trim()}`);
  const parts = names.filter((name) => SIGNED.test(name)).sort();
  const resource = parts.map((name) => (query.get(name) === "" ? name : `${name}=${query.get(name)}`)).join("&");
  const path = uriEncoded(key === "" ? `/${bucket}` : `/${bucket}/${key}`, "/");
  const text = [
    method,
    headers.get("content-md5") ?? "",
    headers.get("content-type") ?? "",
    expires,
    ...own.sort(),
    resource === "" ? path : `${path}?${resource}`,
  ].join("\n");
  const accessKey = query.get("AWSAccessKeyId") ?? "";
  const token = headers.get(SESSION_TOKEN);
  checkSignature(signOld(secretOf(accessKey, secrets, token), text), query.get("Signature") ?? "", { StringToSign: text });
  return { accessKey, token, algorithm: "AWS", place: "REST-QUERY-STRING" };
}

/** Returns the signature in base64. @throws S3Error AccessDenied: the gateway does not know the secret itself */
export function signOld(secret: Secret, text: string): string {
  if (typeof secret === "string") return createHmac("sha1", secret).update(text).digest("base64");
  const how = "aws configure set default.s3.signature_version s3v4";
  throw new S3Error(
    "AccessDenied",
    `This cluster is secure, and needs signatures of version 4. For the AWS command line: ${how}`,
  );
}
