/** The web console's API calls for S3 keys and presigned links. */

import type { Client } from "../../../client/client.ts";
import { withTimeout } from "../../../core/base/concurrency/timeout.ts";
import { isOperatingFailure, QdfsError } from "../../../core/base/errors.ts";
import { formatAddress, parseDuration } from "../../../core/base/units.ts";
import { isOpen, isRootAccount, isUsersAccount } from "../../../core/cluster/accounts.ts";
import type { Runtime } from "../../../core/ports.ts";
import { RecentValues } from "../../buckets/recent.ts";
import { type ListedKey, S3Keys } from "../../iam/keys/s3-keys.ts";
import { shareLink } from "../../iam/keys/share-link.ts";
import { createS3Key, requireKeepsUserSecrets } from "../../iam/users/account.ts";
import { ROOT_USER } from "../../iam/users/changes.ts";
import { revokingRootAccounts } from "../../iam/users/root-accounts.ts";
import { validateBucket } from "../buckets/buckets.ts";
import type { Keys, Link, NewKey, SharingEndpoint, TemporaryKey } from "../models/model.ts";
import type { ConsoleRequest, UncheckedRequest } from "../requests/call.ts";
import { atField } from "../requests/fields.ts";

/** The size limit of a form: enough for an access key and its secret with every character percent-encoded. */
export const KEY_FORM_BYTES_MAX = 4_096;

export async function listKeys(request: ConsoleRequest): Promise<Keys> {
  const keys = (await managedKeys(request)).map(
    ({ name, accessKey, role, prefixes, untilMs, seenAtMs, isOfGateway, objectsOnly }) => ({
      name,
      accessKey,
      mayWrite: role === "writer",
      mayChangeSettings: role === "writer" && !objectsOnly,
      buckets: prefixes.includes("/") ? null : prefixes.map((prefix) => prefix.slice(1)),
      untilMs: untilMs || null,
      seenAtMs: seenAtMs || null,
      isOwn: accessKey === request.gateway?.accessKey,
      isOfGateway,
      isOfUsers: isUsersAccount(name, accessKey),
      isRoot: isRootAccount(name),
    }),
  );
  return { canLimit: await openKeyStore(request).canLimit(), keys, rootUser: ROOT_USER };
}

export async function createKey(request: ConsoleRequest, name: string, role: string): Promise<NewKey> {
  const { query, runtime } = request;
  if (role !== "reader" && role !== "writer") throw new QdfsError("BAD_REQUEST", "an S3 key is for a reader or a writer");
  const [bucket, ttl] = [query.get("bucket"), query.get("ttl")];
  const prefixes = [bucket ? `/${validateBucket(bucket)}` : "/"];
  const untilMs = ttl ? runtime.clock.wallMs() + parseDuration(ttl) : 0;
  await managedKeys(request);
  const { accessKey, secretKey } = await atField("name", createS3Key(request.client, runtime, { name, role, prefixes, untilMs }));
  return { name, accessKey, secretKey };
}

export async function revokeKey(request: ConsoleRequest, name: string): Promise<object> {
  if ((await managedKeys(request)).some((key) => key.name === name && key.accessKey === request.gateway?.accessKey))
    throw new QdfsError("WRONG_STATE", "You are signed in with this key. To end it, start qdfs with another one.");
  await requireKeepsUserSecrets(request.client, request.runtime, name);
  await revokingRootAccounts(request, { warning() {} }, name, () => openKeyStore(request).revoke(name));
  return {};
}

function openKeyStore({ client, runtime }: ConsoleRequest): S3Keys {
  return new S3Keys(client, runtime);
}

/**
 * Lists the keys, and checks that the signed-in key is among them. Otherwise a revoked key could create new ones during the
 * second for which OwnKeyWatch caches its answer. @throws QdfsError ACCESS_DENIED
 */
async function managedKeys(request: ConsoleRequest): Promise<readonly ListedKey[]> {
  const keys = await openKeyStore(request).list();
  const { gateway } = request;
  if (gateway === undefined || keys.some(({ accessKey }) => accessKey === gateway.accessKey)) return keys;
  throw revoked();
}

function revoked(): QdfsError {
  return new QdfsError("ACCESS_DENIED", "The key with which you have signed in has been revoked.");
}

/** How long the result of a revocation check is cached, and how long a call waits for a new one. */
const KNOWN_MS = 1_000;

/** Denies browsers access once their key is revoked. While no SuperNode answers, the last known result applies. */
export class OwnKeyWatch {
  readonly #accessKey: string;
  readonly #runtime: Runtime;
  readonly #looks: RecentValues<void>;
  #isRevoked = false;

  constructor(accessKey: string, runtime: Runtime) {
    this.#accessKey = accessKey;
    this.#runtime = runtime;
    this.#looks = new RecentValues(runtime.clock, KNOWN_MS);
  }

  /** @throws QdfsError ACCESS_DENIED */
  async check(client: Client): Promise<void> {
    if (isOpen(client.map)) return; // without authentication, the key of a gateway cannot be revoked
    await this.#looks.get(this.#accessKey, () => withTimeout(this.#runtime.timers, KNOWN_MS, this.#look(client)));
    if (this.#isRevoked) throw revoked();
  }

  async #look(client: Client): Promise<void> {
    try {
      this.#isRevoked = !(await client.accounts()).some(({ s3 }) => s3?.accessKey === this.#accessKey);
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
    }
  }
}

export async function sharing(request: UncheckedRequest): Promise<SharingEndpoint> {
  const { gateway } = request;
  if (gateway !== undefined)
    return {
      endpoint: gateway.endpoint,
      region: gateway.region,
      needsKey: false,
      untilMsMax: gateway.providerSession?.untilMsMax,
    };
  const operator = await request.asOperator();
  const [found, needsKey] = await Promise.all([operator.client.s3Endpoint(), openKeyStore(operator).canLimit()]);
  if (found === undefined) return { endpoint: null, region: null, needsKey };
  // The page replaces a host such as 0.0.0.0 with the one under which the browser has reached this machine.
  const { publicUrl, tls, host, port, region } = found;
  return { endpoint: publicUrl || `${tls ? "https" : "http"}://${formatAddress(host, port)}`, region, needsKey };
}

export async function createTemporaryKey({ gateway, record }: UncheckedRequest, ttl: string): Promise<TemporaryKey> {
  if (gateway?.providerSession === undefined)
    throw new QdfsError("ACCESS_DENIED", "Only those who have signed in with an identity provider get temporary keys here.");
  const key = await gateway.providerSession.temporaryKey(parseDuration(ttl));
  if (record !== undefined) record.accessKey = key.accessKey;
  return key;
}

/** Creates a presigned link. Its fields are in the request body, because they may include a secret and URLs get logged. */
export async function createLink({ client, runtime, gateway, rights, body }: ConsoleRequest, path: string): Promise<Link> {
  const form = await formIn(body);
  const field = (name: string): string => form.get(name)?.trim() ?? "";
  const typed = form.has("accessKey") ? { accessKey: field("accessKey"), secretKey: field("secretKey") } : undefined;
  const lifetimeMs = parseDuration(field("ttl"));
  return await shareLink(client, runtime, {
    path,
    endpoint: field("endpoint"),
    region: gateway?.region ?? field("region"),
    lifetimeMs,
    // A user's link is always signed with its own key, or this call could be used to guess the secrets of other keys.
    key: rights.isOperator ? (typed ?? gateway) : gateway,
    ofUser: rights.isOperator ? undefined : { expiresAtMs: gateway?.expiresAtMs ?? 0 },
    session: await gateway?.providerSession?.temporaryKey(lifetimeMs),
  });
}

/** @throws QdfsError BAD_REQUEST */
async function formIn(body: ConsoleRequest["body"]): Promise<URLSearchParams> {
  let bytes = Buffer.alloc(0);
  for await (const piece of body) {
    if (bytes.length + piece.length > KEY_FORM_BYTES_MAX) throw new QdfsError("BAD_REQUEST", "the request is too large");
    bytes = Buffer.concat([bytes, piece]);
  }
  return new URLSearchParams(bytes.toString());
}
