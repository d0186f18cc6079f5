/** The input and output of the handlers. */

import type { Path } from "../../base/ids.ts";
import type { Buckets } from "../../buckets/buckets.ts";
import type { Policies } from "../../buckets/policy/policies.ts";
import type { Client } from "../../client/client.ts";
import type { LockOptions } from "../../client/objects.ts";
import { PARTS_MAX, PATH_BYTES_MAX } from "../../limits.ts";
import type { Random } from "../../ports.ts";
import type { Algorithm } from "../checksums.ts";
import type { XmlNode } from "../parse-xml.ts";
import type { Payload } from "../payload.ts";
import type { S3Request } from "../request.ts";
import { invalidValue, S3Error } from "../s3-error.ts";
import { isTrue } from "../values.ts";
import type { Authorizer } from "./authorize.ts";
import type { Owners } from "./owners.ts";
import type { Signer } from "./sessions.ts";

/** The cluster, with somebody's rights. */
export interface Store {
  readonly client: Client;
  readonly buckets: Buckets;
  readonly policies: Policies;
}

/** Its store has the rights that authorize.ts has chosen. */
export interface Call extends Store {
  readonly request: S3Request;
  /** Undefined: the request is not signed. */
  readonly signer: Signer | undefined;
  readonly authorizer: Authorizer;
  readonly owners: Owners;
  readonly random: Random;
  /** The access key that signed the request, or that began its session. */
  readonly by: string;
  readonly nowMs: number;
  /** `http://HOST[:PORT]`, as the client knows the gateway. */
  readonly origin: string;
  /** What the gateway says when a client asks for its region. */
  readonly region: string;
  /** The names of the webhooks that buckets may notify. */
  readonly webhooks: ReadonlySet<string>;
  /** The object comes from an HTML form. */
  readonly isForm?: boolean;
  /** The body, which is verified while it is read. Can be called once. `wanted`: a checksum to compute, even if none is sent. */
  payload(wanted?: Algorithm): Payload;
  /** The body as XML, with only the elements that the operation understands. `ifEmpty`: for a body that is optional. */
  document(ifEmpty?: XmlNode): Promise<XmlNode>;
}

export interface S3Response {
  /** Default: 200. */
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
  /** XML, or the bytes of an object. Each piece is valid only until the next one is requested. */
  readonly body?: string | AsyncIterable<Uint8Array>;
}

export type Handler = (call: Call) => Promise<S3Response>;

/** What a request is about: an object, or one of its versions. */
export interface Target {
  readonly bucket: string;
  readonly key: string;
  /** Undefined: the current version. */
  readonly versionId?: string | undefined;
}

export function targetOf({ request: { bucket, key, query } }: Pick<Call, "request">): Target {
  return { bucket, key, versionId: query.get("versionId") };
}

/** The name under which the store keeps an object. @throws S3Error KeyTooLongError */
export function nameOf({ bucket, key }: Target): Path {
  const name = `/${bucket}/${key}`;
  if (Buffer.byteLength(name) <= PATH_BYTES_MAX) return name;
  throw new S3Error("KeyTooLongError", "Your key is too long", { MaxSizeAllowed: 1_024 });
}

export function header({ request }: Pick<Call, "request">, name: string): string | undefined {
  return request.headers.get(name);
}

/** @throws S3Error InvalidArgument */
export function partNumber({ request }: Call): number {
  const text = request.query.get("partNumber") ?? "";
  const number = Number(text);
  if (/^\d+$/.test(text) && number >= 1 && number <= PARTS_MAX) return number;
  throw invalidValue("partNumber", text);
}

/** @throws S3Error InvalidArgument */
export function copySource(call: Pick<Call, "request">): Target {
  const text = header(call, "x-amz-copy-source") ?? "";
  const [name = "", query = ""] = text.split(/\?(.*)/s);
  const [, versionId] = /^versionId=(.*)$/.exec(query) ?? [];
  try {
    const [, bucket = "", key = ""] = /^\/?([^/]+)\/(.+)$/s.exec(decodeURIComponent(name)) ?? [];
    if (bucket !== "" && (query === "") === (versionId === undefined)) return { bucket, key, versionId };
  } catch {
    // It gets the same error as a name without a bucket.
  }
  throw invalidValue("x-amz-copy-source", text);
}

/** "true": ignore locks in governance mode. */
export const BYPASS = "x-amz-bypass-governance-retention";

export function lockOptions(call: Call): LockOptions {
  return { by: call.by, bypass: isTrue(BYPASS, header(call, BYPASS)) };
}
