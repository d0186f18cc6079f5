/** The access keys of an open cluster. A register holds them for all gateways. The first gateway generates a key. */
import { assert, codeOf, QdfsError } from "../../base/errors.ts";
import { ACCESS_KEYS } from "../../base/register-name.ts";
import { lostRace, unchanged } from "../../buckets/unchanged.ts";
import type { Client } from "../../client/client.ts";
import type { Random, Runtime } from "../../ports.ts";
import { AccessKeys, type KnownKey } from "./access-keys.ts";

export interface AccessKey {
  readonly accessKey: string;
  readonly secretKey: string;
}

export interface OpenKeys {
  readonly keys: AccessKeys;
  /** The given key, or else the newest. It is shown to the user. */
  readonly newest: AccessKey;
}

/**
 * * added: a separate gateway adds the key to the others. It never ends.
 * * own: the command that runs the cluster adds it.
 * * replacing: as own, and the generated key and the former own ones end.
 */
export type KeyUse = "added" | "own" | "replacing";

type StoredKey = AccessKey & { readonly isAdded?: boolean };

/** `given`: an access key that clients already use. */
export async function openKeys(
  client: Client,
  { clock, random }: Runtime,
  given: AccessKey | undefined,
  use: KeyUse = "added",
): Promise<OpenKeys> {
  for (;;) {
    const stored = await read(client);
    const keys = given === undefined ? (stored?.keys ?? [drawn(random)]) : withKey(stored?.keys ?? [], given, use);
    if (stored !== undefined && JSON.stringify(keys) === JSON.stringify(stored.keys)) {
      const shown = given ?? keys.at(-1);
      assert(shown !== undefined, "the first gateway has generated an access key");
      const again = async (timeoutMs: number) => known((await read(client, timeoutMs))?.keys ?? keys);
      const newest = { accessKey: shown.accessKey, secretKey: shown.secretKey };
      return { keys: new AccessKeys(again, known(keys), clock), newest };
    }
    try {
      await client.put(ACCESS_KEYS, new TextEncoder().encode(JSON.stringify({ keys })), unchanged(stored?.version));
    } catch (error) {
      if (!lostRace(error)) throw error; // another gateway started at the same time
    }
  }
}

function withKey(keys: readonly StoredKey[], given: AccessKey, use: KeyUse): readonly StoredKey[] {
  const others = keys.filter((key) => key.accessKey !== given.accessKey);
  if (use === "replacing") return [...others.filter(({ isAdded }) => isAdded), given];
  return keys.some((key) => same(key, given)) ? keys : [...others, { ...given, isAdded: use === "added" }];
}

function known(keys: readonly AccessKey[]): ReadonlyMap<string, KnownKey> {
  return new Map(keys.map(({ accessKey, secretKey }) => [accessKey, { accessKey, name: accessKey, secret: secretKey }]));
}

function same(a: AccessKey, b: AccessKey): boolean {
  return a.accessKey === b.accessKey && a.secretKey === b.secretKey;
}

function drawn(random: Random): AccessKey {
  return { accessKey: `QDFS${random.hex(16).toUpperCase()}`, secretKey: random.hex(40) };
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

function parseKeys(text: string): readonly StoredKey[] {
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
