/** The access keys of an open cluster. A register holds them for all gateways. Each key reaches all buckets. */

import * as v from "valibot";
import type { Client } from "../../../client/client.ts";
import { ACCESS_KEYS } from "../../../core/base/register-name.ts";
import type { Random } from "../../../core/ports.ts";
import { json, StoredValue } from "../../buckets/stored-value.ts";

export interface AccessKey {
  readonly accessKey: string;
  readonly secretKey: string;
}

/**
 * A key of an open cluster. The last in the list is always a gateway's key: a gateway started without a key prints it, and the
 * web console of `qdfs up` asks for it.
 */
export interface OpenKey extends AccessKey {
  /** The key is not revoked when `qdfs up` is started with another key. */
  readonly isAdded?: boolean;
  /** The key's name. Undefined for a key that a gateway stored at startup. */
  readonly name?: string;
  readonly madeAtMs?: number;
  /** As in Account. */
  readonly objectsOnly?: boolean | undefined;
}

/** In a secure cluster, not even an administrator may read these keys, so they cannot be listed or carried over. */
export const OPEN_KEYS_ENDED =
  "S3 keys that were made while the cluster was open no longer work. Add each one again, with its secret in QDFS_S3_SECRET_KEY: qdfs key create --role writer --policies --access-key KEY";

export function drawKey(random: Random): AccessKey {
  return { accessKey: `QDFS${random.hex(16).toUpperCase()}`, secretKey: random.hex(40) };
}

/** Whether it has the form of a key that qdfs has generated, and not of one that a person has chosen. */
export function isGeneratedKey({ accessKey, secretKey }: AccessKey): boolean {
  return /^QDFS[\dA-F]{16}$/.test(accessKey) && /^[\da-f]{40}$/.test(secretKey);
}

export function isSameKey(a: AccessKey, b: AccessKey): boolean {
  return a.accessKey === b.accessKey && a.secretKey === b.secretKey;
}

const Key = v.object({ accessKey: v.string(), secretKey: v.string() });
/** `v.custom` returns each key as it is stored, with any fields of a newer release. */
const StoredKeys = v.object({
  keys: v.pipe(v.array(v.custom<OpenKey>((key) => v.is(Key, key))), v.readonly()),
  /** The accounts whose keys `qdfs security open` has copied here. If present, the keys are newer than the accounts. */
  copiedAccounts: v.optional(v.pipe(v.array(v.string()), v.readonly())),
});

export function storedKeys(client: Client) {
  return new StoredValue(client, ACCESS_KEYS, json(StoredKeys, "the stored access keys"));
}

/** Undefined: no gateway has run yet. @throws QdfsError CORRUPT */
export async function readOpenKeys(client: Client, timeoutMs?: number): Promise<readonly OpenKey[] | undefined> {
  return (await storedKeys(client).read(timeoutMs))?.value.keys;
}

/** Returns the keys after the change. @throws QdfsError CORRUPT, and what `changed` throws */
export async function changeOpenKeys(
  client: Client,
  changed: (before: readonly OpenKey[] | undefined) => readonly OpenKey[],
): Promise<readonly OpenKey[]> {
  const after = await storedKeys(client).update((before) => {
    const keys = changed(before?.keys);
    return before && JSON.stringify(keys) === JSON.stringify(before.keys) ? before : { ...before, keys };
  });
  return after.keys;
}
