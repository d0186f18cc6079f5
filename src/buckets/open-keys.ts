/** The access keys of an open cluster. A register holds them for all gateways. Each key may do everything. */
import { codeOf, QdfsError } from "../base/errors.ts";
import { ACCESS_KEYS } from "../base/register-name.ts";
import type { Client } from "../client/client.ts";
import type { Random } from "../ports.ts";
import { lostRace, unchanged } from "./unchanged.ts";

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
}

/** In a secure cluster, not even an administrator may read these keys, so they cannot be listed or carried over. */
export const OPEN_KEYS_ENDED =
  "S3 keys that were made while the cluster was open no longer work. Add each one again, with its secret in QDFS_S3_SECRET_KEY: qdfs token create --s3 --role writer --access-key KEY";

export function drawKey(random: Random): AccessKey {
  return { accessKey: `QDFS${random.hex(16).toUpperCase()}`, secretKey: random.hex(40) };
}

/** Whether it has the form of a key that qdfs has generated, and not of one that a person has chosen. */
export function isDrawnKey({ accessKey, secretKey }: AccessKey): boolean {
  return /^QDFS[\dA-F]{16}$/.test(accessKey) && /^[\da-f]{40}$/.test(secretKey);
}

export function isSameKey(a: AccessKey, b: AccessKey): boolean {
  return a.accessKey === b.accessKey && a.secretKey === b.secretKey;
}

/** Undefined: no gateway has run yet. @throws QdfsError CORRUPT */
export async function readOpenKeys(client: Client, timeoutMs?: number): Promise<readonly OpenKey[] | undefined> {
  return (await read(client, timeoutMs))?.keys;
}

/** Retry limit for conflicting changes of the keys. Each conflict means that another change succeeded. */
const CHANGE_TRIES_MAX = 100;

/** Returns the keys after the change. @throws QdfsError CORRUPT, and what `changed` throws */
export async function changeOpenKeys(
  client: Client,
  changed: (before: readonly OpenKey[] | undefined) => readonly OpenKey[],
): Promise<readonly OpenKey[]> {
  for (let tries = 1; ; tries += 1) {
    const stored = await read(client);
    const keys = changed(stored?.keys);
    if (JSON.stringify(keys) === JSON.stringify(stored?.keys)) return keys;
    try {
      await client.put(ACCESS_KEYS, new TextEncoder().encode(JSON.stringify({ keys })), unchanged(stored?.version));
      return keys;
    } catch (error) {
      if (!lostRace(error) || tries === CHANGE_TRIES_MAX) throw error;
    }
  }
}

async function read(client: Client, timeoutMs?: number) {
  try {
    const { bytes, version } = await client.read(ACCESS_KEYS, timeoutMs === undefined ? {} : { timeoutMs });
    return { keys: parseKeys(new TextDecoder().decode(bytes)), version };
  } catch (error) {
    if (codeOf(error) === "NOT_FOUND") return undefined;
    throw error;
  }
}

function parseKeys(text: string): readonly OpenKey[] {
  const parsed: unknown = JSON.parse(text);
  if (typeof parsed === "object" && parsed !== null && "keys" in parsed && Array.isArray(parsed.keys)) {
    const keys: readonly unknown[] = parsed.keys;
    if (keys.every(isKey)) return keys;
  }
  throw new QdfsError("CORRUPT", "the stored access keys cannot be read");
}

function isKey(value: unknown): value is AccessKey {
  if (typeof value !== "object" || value === null || !("accessKey" in value) || !("secretKey" in value)) return false;
  return typeof value.accessKey === "string" && typeof value.secretKey === "string";
}
