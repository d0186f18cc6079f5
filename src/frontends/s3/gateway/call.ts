/** The input and output of the handlers. */

import type { LockOptions } from "../../../client/objects.ts";
import { PARTS_MAX } from "../../../core/limits.ts";
import type { Random, Runtime, ZeroCopyBytes, ZeroCopySource } from "../../../core/ports.ts";
import type { Authorizer } from "../../iam/authorize.ts";
import type { Callers } from "../../iam/callers.ts";
import type { ClusterAccess, Owners } from "../../iam/owners.ts";
import type { Signer } from "../../iam/sessions.ts";
import type { Algorithm } from "../../s3-protocol/checksums.ts";
import type { CustomerKey } from "../../s3-protocol/customer-key.ts";
import type { KmsLabel } from "../../s3-protocol/kms-label.ts";
import type { XmlNode } from "../../s3-protocol/parse-xml.ts";
import type { Payload } from "../../s3-protocol/payload.ts";
import type { S3Request } from "../../s3-protocol/request.ts";
import { invalidValue } from "../../s3-protocol/s3-error.ts";
import { header } from "../../s3-protocol/target.ts";
import { isTrue } from "../../s3-protocol/values.ts";
import type { RequestRecord } from "../log/request-record.ts";
import type { EventSources } from "../notifications/event-sources.ts";
import type { ReadNotifier } from "../notifications/read-notifier.ts";
import type { Reservation } from "../request-memory.ts";
import type { Listeners } from "./listeners.ts";
import type { Views } from "./views.ts";

/** What a gateway knows about MINIO_KMS_SECRET_KEY. It does not need the key itself. */
export interface KmsOptions {
  /** The only key ID that clients may name. */
  readonly keyName: string;
  /** Writes count as SSE-KMS unless they or their bucket ask for something else (MINIO_KMS_AUTO_ENCRYPTION). */
  readonly isAutomatic: boolean;
}

/** The context of one S3 request. `client`, `buckets` and `policies` act as the identity that authorize.ts selected. */
export interface Call extends ClusterAccess {
  readonly request: S3Request;
  /** Undefined: the request is not signed. */
  readonly signer: Signer | undefined;
  readonly authorizer: Authorizer;
  /**
   * For long-running responses: a new authorizer with the current time and keys.
   * @throws S3Error: the key or session has expired or been revoked
   */
  currentAuthorizer(): Promise<Authorizer>;
  /** For the access log and the audit log. Undefined: nothing is logged. */
  readonly record?: RequestRecord | undefined;
  /** The memory that this request has reserved. */
  readonly memory?: Reservation | undefined;
  readonly listeners: Listeners;
  readonly owners: Owners;
  readonly views: Views;
  readonly callers: Callers;
  readonly runtime: Pick<Runtime, "clock" | "timers" | "log">;
  readonly random: Random;
  /** The access key that signed the request, or that began its session. For a user, it is `user:NAME`. */
  readonly by: string;
  readonly nowMs: number;
  /** The gateway's address as the client sees it: `http://HOST[:PORT]`. */
  readonly origin: string;
  /** The region that the gateway reports to clients. */
  readonly region: string;
  /** The region that the operator has set, if any. */
  readonly configuredRegion?: string | undefined;
  /** The IDs of the webhooks and queues that buckets may notify. */
  readonly targets: ReadonlySet<string>;
  /** Is called when a bucket has new rules for them, and no cache has the old ones. */
  readonly onNotificationRules?: ((bucket: string) => void) | undefined;
  readonly kms?: KmsOptions | undefined;
  /** The headers to store with a new version that is written with SSE-KMS. */
  readonly kmsLabel?: KmsLabel | undefined;
  /** The client's key (SSE-C) for the request's object, and for the source of a copy. */
  readonly customerKey?: CustomerKey | undefined;
  readonly sourceKey?: CustomerKey | undefined;
  readonly readNotifier?: ReadNotifier | undefined;
  readonly sources?: EventSources | undefined;
  /** Undefined: the response cannot send zero-copy bytes. */
  readonly zeroCopy?: ZeroCopySource | undefined;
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
  /** The text of the status line, in printable ASCII. Default: the usual text for the status. */
  readonly statusText?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** XML, or the bytes of an object. Each piece is valid only until the next one is requested. */
  readonly body?: string | AsyncIterable<Uint8Array | ZeroCopyBytes>;
}

export type Handler = (call: Call) => Promise<S3Response>;

/** @throws S3Error InvalidArgument */
export function partNumber({ request }: Call): number {
  const text = request.query.get("partNumber") ?? "";
  const number = Number(text);
  if (/^\d+$/.test(text) && number >= 1 && number <= PARTS_MAX) return number;
  throw invalidValue("partNumber", text);
}

/** The header that bypasses object locks in governance mode when it is "true". */
export const BYPASS = "x-amz-bypass-governance-retention";

export function lockOptions(call: Call): LockOptions {
  return { by: call.by, bypass: isTrue(BYPASS, header(call, BYPASS)) };
}
