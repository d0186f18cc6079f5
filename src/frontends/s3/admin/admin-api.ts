/**
 * MinIO's admin API under /minio/admin/v3/. This file recognizes its requests, checks the signature and the caller's right, and
 * only then decrypts the body, which is expensive. routes.ts lists the handlers.
 */

import { signingTimeMs } from "../../../core/cluster/time/running-time.ts";
import { userAuthor } from "../../../core/cluster/user-authors.ts";
import type { Runtime } from "../../../core/ports.ts";
import type { Callers } from "../../iam/callers.ts";
import type { Arrival, CallerContext } from "../../iam/condition-values.ts";
import { USER_RECHECK_MS } from "../../iam/known-users.ts";
import { isManager, LOCKS_OUT, mayManageOwnServiceAccounts } from "../../iam/managing.ts";
import type { ClusterAccess, Owners } from "../../iam/owners.ts";
import type { Signer } from "../../iam/sessions.ts";
import { UserDirectory } from "../../iam/user-directory.ts";
import { type Change, ROOT_USER } from "../../iam/users/changes.ts";
import { describeDifferences } from "../../iam/users/differences.ts";
import type { Users } from "../../iam/users/model.ts";
import { usersPolicyWarnings } from "../../iam/users/policy-warnings.ts";
import { payloadOf } from "../../s3-protocol/payload.ts";
import { readAll } from "../../s3-protocol/piece-reader.ts";
import type { S3Request } from "../../s3-protocol/request.ts";
import { asS3Error, S3Error } from "../../s3-protocol/s3-error.ts";
import type { VerifiedSignature } from "../../s3-protocol/secrets.ts";
import { ALGORITHM, verifySignatureNow } from "../../s3-protocol/signature.ts";
import type { S3Response } from "../gateway/call.ts";
import type { AdminEndpoint } from "../gateway/gateway.ts";
import type { Siblings } from "../gateway/siblings.ts";
import { type RequestRecord, recordFailure, recordingKey, recordSigner } from "../log/request-record.ts";
import { type AdminCall, notManager, type Route } from "./admin-call.ts";
import { AdminError, adminRefusal, asAdminError } from "./admin-error.ts";
import { ROUTES, routeOf } from "./routes.ts";
import { openBody, sealBody } from "./sealed-body.ts";
import { answerTrace, type TraceCall } from "./trace.ts";

const PATH = /^\/minio\/admin\/v(\d+)\/(.*)$/;
/** The versions of the API that clients try. */
const CLIENT_VERSIONS: readonly string[] = ["3", "4"];
/** The form of the name of a call. A file name with an extension does not have it. */
const CALL_NAME = /^[a-z][\w/-]*$/;
const WITHOUT_REGION = /Credential=[^,=]*\/\d{8}\/\/s3\//;
/** Size limits of a body. That of managers leaves room for a group with thousands of members. */
const BODY_BYTES_MAX = { manager: 1024 * 1024, user: 64 * 1024 } as const;
/** A call with an encrypted body is refused while this many are in progress. So other users cannot crowd managers out. */
export const SEALED_CALLS_MAX = { manager: 64, user: 16 } as const;

interface Parts {
  readonly callers: Callers;
  /** The IDs of the webhooks and queues that buckets may notify. */
  readonly targets: ReadonlySet<string>;
  readonly owners: Owners;
  readonly runtime: Runtime;
  readonly siblings?: Siblings | undefined;
  readonly openTrace: TraceCall["open"];
  /** Fires when the gateway stops, and so ends the traces. */
  readonly stopping: AbortSignal;
}

type SignedContext = CallerContext & { readonly signer: Signer };

export class AdminApi implements AdminEndpoint {
  readonly #parts: Parts;
  #sealedCalls = 0;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /**
   * The same paths can name objects in a bucket called minio. A request without a region is an admin call, because nearly all S3
   * clients sign with one. Some admin clients do too, so the bucket gets no request whose success they could mistake for that of
   * a call: no write with a name that a call could have, and no read that this API answers.
   */
  async claims({ method, path, bucket, headers }: S3Request): Promise<boolean> {
    const authorization = headers.get("authorization") ?? "";
    const [, version, name = ""] = PATH.exec(path) ?? [];
    if (version === undefined || !authorization.startsWith(ALGORITHM)) return false;
    if (WITHOUT_REGION.test(authorization)) return true;
    if (bucket !== "minio") return false;
    const mayBeCall =
      (method !== "GET" && method !== "HEAD" && CALL_NAME.test(name)) || ROUTES.has(`${method} ${name}`) || name === "trace";
    if (mayBeCall && CLIENT_VERSIONS.includes(version)) return true;
    // The cache is not enough, because the bucket may have been created a moment ago.
    return await this.#parts.owners.gateway.buckets.requireCurrent(bucket).then(
      () => false,
      (error: unknown) => asS3Error(error).code === "NoSuchBucket",
    );
  }

  /** @throws AdminError, UsersError, S3Error, and as the cluster's client */
  async answer(
    request: S3Request,
    source: AsyncIterable<Uint8Array>,
    arrival: Arrival,
    record?: RequestRecord,
    onAccepted?: () => void,
  ): Promise<S3Response> {
    const { callers, runtime } = this.#parts;
    const [, version, name = ""] = PATH.exec(request.path) ?? [];
    // At this status, newer clients repeat the request with version 3.
    if (version !== "3") throw new AdminError("XMinioAdminVersionMismatch", "qdfs supports version 3 of the admin API.");
    const nowMs = signingTimeMs(runtime.clock);
    const { signed, signer } = await callers.authenticate(nowMs, (secrets) =>
      verifySignatureNow(request, recordingKey(record, secrets, callers), runtime.clock),
    );
    recordSigner(record, signer);
    if (signed === undefined || signer === undefined) throw notManager();
    onAccepted?.();
    if (request.method === "GET" && name === "trace") return await this.#trace(request, signed, arrival);
    const route = routeOf(request.method, name);
    const context = { ...arrival, signer, nowMs };
    const role = roleOf(context, route);
    if (role === undefined) throw notManager();
    const secret = route.sealed === undefined ? "" : secretOf(signer);
    const body = await readAll(payloadOf(request, signed, source).body, BODY_BYTES_MAX[role]);

    const slots = route.sealed === undefined ? 0 : 1;
    if (slots > 0 && this.#sealedCalls >= SEALED_CALLS_MAX[role])
      throw new S3Error("SlowDown", "Too many calls of the admin API are in progress.");
    this.#sealedCalls += slots;
    try {
      const isSealed = (part: Route["sealed"]): boolean => route.sealed === part || route.sealed === "both";
      const text = (isSealed("request") ? await openBody(body, secret) : body).toString();
      const call = this.#callOf(
        context,
        route,
        { request, text, accessKey: signed.accessKey, isManager: role === "manager" },
        record,
      );
      const result = await route.handler(call);
      if (record !== undefined && name === "add-canned-policy") record.value = text;
      if (result === undefined) return { status: route.status ?? 200 };
      const json = JSON.stringify(result);
      if (!isSealed("answer")) return { headers: { "content-type": "application/json" }, body: json };
      const sealed = await sealBody(Buffer.from(json), secret, runtime.random);
      const headers = { "content-type": "application/octet-stream", "content-length": String(sealed.length) };
      return { headers, body: inOnePiece(sealed) };
    } finally {
      this.#sealedCalls -= slots;
    }
  }

  async #trace({ query }: S3Request, signed: VerifiedSignature, arrival: Arrival): Promise<S3Response> {
    const { callers, runtime, openTrace, stopping } = this.#parts;
    // A trace shows the names of all objects, so `admin:ServerTrace` alone is not enough.
    const requireRight = async (): Promise<void> => {
      const signer = await callers.signerOf(signed, USER_RECHECK_MS);
      if (!isManager({ ...arrival, signer, nowMs: signingTimeMs(runtime.clock) }))
        throw new S3Error(
          "AccessDenied",
          "To trace requests, you need the root key, or the key of a user who is allowed admin:*.",
        );
    };
    await requireRight();
    return await answerTrace({ query, open: openTrace, requireRight, stopping, nowMs: () => runtime.clock.wallMs() });
  }

  refusal(
    thrown: unknown,
    path: string,
    requestId: string,
    record: RequestRecord | undefined,
    report: () => string | undefined,
  ): S3Response {
    const own = asAdminError(thrown);
    if (own === undefined) recordFailure(record, thrown);
    else if (record !== undefined)
      Object.assign(record, { error: own.code, reason: own.code === "AccessDenied" ? own.message : undefined });
    return adminRefusal(thrown, path, (own === undefined ? report() : undefined) ?? requestId);
  }

  #callOf(
    context: SignedContext,
    route: Route,
    known: Pick<AdminCall, "request" | "text" | "accessKey" | "isManager">,
    record: RequestRecord | undefined,
  ): AdminCall {
    const { callers, owners, runtime, siblings } = this.#parts;
    const { caller } = context.signer;
    const self = caller.kind === "user" ? caller.name : ROOT_USER;
    // In a secure cluster, the account of the users stores the change, and it may name only a user or the root key.
    const by = caller.kind === "user" ? userAuthor(self) : (caller.owner ?? caller.accessKey);
    const cluster = (): ClusterAccess => owners.storeFor((caller.kind === "user" ? owners.usersAccount : caller) ?? noAccount());
    // The caller may have lost its rights while the request waited, so they are checked against the users that are changed.
    const checkAgain = (users: Users, nowMs: number): void => {
      if (caller.kind !== "user") return;
      const current = new UserDirectory(users).again(caller, nowMs);
      if (current?.name !== caller.name) throw notManager();
      const role = roleOf({ ...context, nowMs, signer: { ...context.signer, caller: current } }, route);
      if (role === undefined || (known.isManager && role !== "manager")) throw notManager();
    };
    const change: AdminCall["change"] = async (wanted) => {
      const checked: Change = (before, changeContext) => {
        checkAgain(before, changeContext.nowMs);
        const after = wanted(before, changeContext);
        if (caller.kind !== "user" || !known.isManager) return after;
        const [directory, { nowMs }] = [new UserDirectory(after), changeContext];
        const next = caller.person === undefined ? directory.get(caller.name, nowMs) : directory.again(caller, nowMs);
        if (next !== undefined && isManager({ ...context, signer: { ...context.signer, caller: next } })) return after;
        throw new AdminError("XMinioIAMActionNotAllowed", LOCKS_OUT);
      };
      // A new user must not get the name of an S3 key, however new that key is.
      await callers.keys.refreshNow();
      const result = await (callers.register ?? noAccount()).change(checked, { by, isS3Key: (name) => owners.hasKeyNamed(name) });
      if (result.before !== result.after) runtime.log.info("the users were changed", { by, ...changedNames(result) });
      if (record !== undefined) record.changes = describeDifferences(result);
      // MinIO's protocol has no field for warnings.
      for (const why of usersPolicyWarnings(result.after, result.before))
        runtime.log.warn("a policy was stored with a warning", { by, why });
      return result;
    };
    return {
      ...known,
      self,
      person: caller.kind === "user" ? caller.person : undefined,
      ldap: callers.ldap,
      nowMs: context.nowMs,
      targets: this.#parts.targets,
      random: runtime.random,
      users: async () => (await callers.users()).users,
      change,
      cluster,
      setQuota: async (bucket, quotaBytes) => {
        if (record !== undefined) record.value = `quota=${quotaBytes ?? "off"}`;
        await cluster().buckets.change(bucket, () => ({ quotaBytes }), by);
        owners.forgetSettings();
        await siblings?.tell({ kind: "settings" });
      },
    };
  }
}

/** Undefined: the caller may not use the route. Service accounts and sessions may use none, apart from a person's sign-in. */
function roleOf(context: SignedContext, { openTo }: Route): "manager" | "user" | undefined {
  if (isManager(context)) return "manager";
  if (openTo === "owners of service accounts") return mayManageOwnServiceAccounts(context) ? "user" : undefined;
  const { caller, session } = context.signer;
  const isUser = caller.kind === "user" && caller.serviceAccount === undefined && session === undefined;
  return openTo === "users" && isUser ? "user" : undefined;
}

function secretOf({ secret }: Signer): string {
  if (typeof secret === "string") return secret;
  const why = "This call is encrypted with the secret key, and gateways do not know the secret of this key.";
  throw new S3Error("AccessDenied", `${why} Restart \`qdfs up\`, or call as a user that has the policy consoleAdmin.`);
}

function noAccount(): never {
  throw new AdminError("XMinioIAMActionNotAllowed", "This cluster has no account for users yet. `qdfs user add` creates it.");
}

/** For the log: the first few entries of each kind that were added, changed or removed. */
function changedNames({ before, after }: { readonly before: Users; readonly after: Users }): Record<string, string> {
  const kinds = (["users", "groups", "policies", "serviceAccounts"] as const).flatMap((kind) => {
    const names = new Set([...before[kind].keys(), ...after[kind].keys()]);
    const changed = [...names].filter((name) => before[kind].get(name) !== after[kind].get(name));
    return changed.length === 0 ? [] : [[kind, changed.slice(0, 10).join(",")]];
  });
  return Object.fromEntries(kinds);
}

async function* inOnePiece(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}
