/** The object that a request names. It is needed before the request is authorized, and so before there is a Call. */
import type { Path } from "../../core/base/ids.ts";
import { PATH_BYTES_MAX } from "../../core/limits.ts";
import { type S3Request, uriDecoded } from "./request.ts";
import { invalidValue, S3Error } from "./s3-error.ts";

/** With this parameter, a GET of qdfs uses its key as it is, even if the bucket drops leading slashes. */
export const EXACT_KEY = "qdfs-exact-key";
/** The form of the IDs that qdfs gives to multipart uploads. */
export const UPLOAD_ID = /^[0-9a-f]{16}$/;

/** What a request is about: an object, or one of its versions. */
export interface Target {
  readonly bucket: string;
  readonly key: string;
  /** Undefined: the current version. */
  readonly versionId?: string | undefined;
  /** In a view, the version that was current at this time is meant. There is no `versionId` then. */
  readonly atMs?: number | undefined;
}

export function targetOf({ request: { bucket, key, query, atMs } }: { readonly request: S3Request }): Target {
  return { bucket, key, versionId: query.get("versionId"), atMs };
}

/** The name under which the store keeps an object. @throws S3Error KeyTooLongError */
export function nameOf({ bucket, key }: Target): Path {
  const name = `/${bucket}/${key}`;
  if (Buffer.byteLength(name) <= PATH_BYTES_MAX) return name;
  throw new S3Error("KeyTooLongError", "Your key is too long", { MaxSizeAllowed: 1_024 });
}

export function header({ request }: { readonly request: S3Request }, name: string): string | undefined {
  return request.headers.get(name);
}

/** A percent sign that begins no escape shows that the client has not encoded the source of its copy at all. */
export function isUnencodedSource(sent: string): boolean {
  return /%(?![\da-f]{2})/i.test(sent);
}

/** Decodes the bucket and key of a copy's source. @throws S3Error InvalidURI */
export function decodedSource(sent: string): string {
  return isUnencodedSource(sent) ? sent : uriDecoded(sent);
}

/** @throws S3Error InvalidArgument */
export function copySource(call: { readonly request: S3Request }): Target {
  const text = header(call, "x-amz-copy-source") ?? "";
  const [name = "", query = ""] = text.split(/\?(.*)/s);
  const [, versionId] = /^versionId=(.*)$/.exec(query) ?? [];
  try {
    const [, bucket = "", key = ""] = /^\/?([^/]+)\/(.+)$/s.exec(decodedSource(name)) ?? [];
    if (bucket !== "" && (query === "") === (versionId === undefined))
      return { bucket, key, versionId, atMs: call.request.sourceAtMs };
  } catch {
    // A name that is not UTF-8 gets the same error as a source without a bucket.
  }
  throw invalidValue("x-amz-copy-source", text);
}
