/** The access keys of an open cluster. A register holds them for all gateways. The first gateway generates a key. */
import { assert, codeOf, QdfsError } from "../../base/errors.ts";
import { ACCESS_KEYS } from "../../base/register-name.ts";
import type { Client } from "../../client/client.ts";
import type { Random, Runtime } from "../../ports.ts";
import { AccessKeys, type KnownKey } from "./access-keys.ts";
import { lostRace, unchanged } from "./unchanged.ts";

export interface AccessKey {
  readonly accessKey: string;
  readonly secretKey: string;
}

export interface OpenKeys {
  readonly keys: AccessKeys;
  /** The newest key, which is shown to the user. */
  readonly newest: AccessKey;
}

/** `added`: an access key that clients already use. It is stored with the others. */
export async function openKeys(client: Client, { clock, random }: Runtime, added: AccessKey | undefined): Promise<OpenKeys> {
  for (;;) {
    const stored = await read(client);
    const isKnown = added === undefined || stored?.keys.some((key) => same(key, added));
    if (stored !== undefined && isKnown) {
      const newest = stored.keys.at(-1);
      assert(newest !== undefined, "the first gateway has generated an access key");
      const again = async (timeoutMs: number) => known((await read(client, timeoutMs))?.keys ?? stored.keys);
      return { keys: new AccessKeys(again, known(stored.keys), clock), newest };
    }
    const others = (stored?.keys ?? []).filter((key) => key.accessKey !== added?.accessKey);
    const keys = [...others, added ?? drawn(random)];
    try {
      await client.put(ACCESS_KEYS, new TextEncoder().encode(JSON.stringify({ keys })), unchanged(stored?.version));
    } catch (error) {
      if (!lostRace(error)) throw error; // another gateway started at the same time
    }
  }
}

function known(keys: readonly AccessKey[]): ReadonlyMap<string, KnownKey> {
  return new Map(keys.map(({ accessKey, secretKey }) => [accessKey, { secret: secretKey }]));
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

function parseKeys(text: string): readonly AccessKey[] {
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
