/**
 * The record of who has signed in lately through an OpenID Connect provider. It helps administrators to find a person's subject,
 * and decides nothing: a session is valid without an entry, and a record that cannot be decoded is begun again.
 *
 * The record has a register of its own, so that a sign-in does not make every gateway read all users again.
 */
import { hkdfSync } from "node:crypto";
import { deflateRawSync, inflateRawSync } from "node:zlib";
import * as v from "valibot";
import type { Client } from "../../../client/client.ts";
import { NONCE_BYTES, sealText, unsealText } from "../../../core/access/sealing.ts";
import { SIGN_INS } from "../../../core/base/register-name.ts";
import { INLINE_BYTES_MAX, RECENT_SIGN_IN_MS, RECENT_SIGN_INS_MAX } from "../../../core/limits.ts";
import type { Random } from "../../../core/ports.ts";
import { StoredValue } from "../../buckets/stored-value.ts";
import type { AccessKey } from "../keys/open-keys.ts";

/** A subject who keeps signing in is recorded again after this long. */
const REFRESH_MS = 3_600_000;
/** A changed name is recorded sooner, but not at once, because two kinds of tokens may keep disagreeing. */
const RENAME_MS = 60_000;
const NAME_FIELDS = ["loginName", "isUnverified", "email", "fullName"] as const;
/** This many deflated bytes still make a small file after sealing and base64, so the record needs no chunks. */
const DEFLATED_BYTES_MAX = (INLINE_BYTES_MAX / 4) * 3 - 64;
/** A full record fits, even if JSON escapes every character of its names. */
const TEXT_BYTES_MAX = 8 * 2 ** 20;

const Entry = v.looseObject({
  /** PROVIDER=SUBJECT, as logs show it. */
  name: v.string(),
  /** The claim `sub`, as the provider wrote it. */
  subject: v.string(),
  loginName: v.optional(v.string()),
  /** The login name is an address that the provider calls unverified. */
  isUnverified: v.optional(v.boolean()),
  email: v.optional(v.string()),
  fullName: v.optional(v.string()),
  atMs: v.pipe(v.number(), v.minValue(0), v.maxValue(8.64e15)),
  /** The number of revocations before the sign-in. */
  epoch: v.number(),
});

export type RecentSignIn = Readonly<v.InferOutput<typeof Entry>>;

/** `account`: the key of the account `s3-users`, or undefined in an open cluster. */
export function storedSignIns(
  client: Client,
  account: AccessKey | undefined,
  random: Random,
): StoredValue<readonly RecentSignIn[]> {
  const key = account && Buffer.from(hkdfSync("sha256", account.secretKey, "", "qdfs sign-ins", 32));
  return new StoredValue(client, SIGN_INS, {
    encode(entries) {
      const bytes = deflated(entries);
      return key ? sealText(bytes.toString("base64"), key, Buffer.from(random.hex(2 * NONCE_BYTES), "hex")) : bytes;
    },
    decode: (bytes) => inflated(key ? Buffer.from(unsealText(bytes, key) ?? "", "base64") : bytes),
  });
}

/** Whether `entry` says enough beyond what is known about its subject to be worth a write. */
export function isNews(known: RecentSignIn | undefined, entry: RecentSignIn): boolean {
  if (known === undefined || entry.epoch > known.epoch) return true;
  const after = updated(known, entry);
  const changed = NAME_FIELDS.filter((field) => known[field] !== after[field]);
  if (changed.some((field) => known[field] === undefined)) return true;
  return Math.abs(entry.atMs - known.atMs) >= (changed.length > 0 ? RENAME_MS : REFRESH_MS);
}

/** Access tokens often lack the names that the same person's ID token has, so a missing name keeps its known value. */
export function updated(known: RecentSignIn | undefined, entry: RecentSignIn): RecentSignIn {
  return { ...known, ...entry };
}

/** Returns `before` itself if nothing needs to be written. */
export function withSignIns(
  before: readonly RecentSignIn[],
  added: readonly RecentSignIn[],
  nowMs: number,
): readonly RecentSignIn[] {
  const byName = new Map(before.map((entry) => [entry.name, entry]));
  const news = added.filter((entry) => isNews(byName.get(entry.name), entry));
  if (news.length === 0) return before;
  for (const entry of news) byName.set(entry.name, updated(byName.get(entry.name), entry));
  // Jobs can have a new subject for each run, and must not push people out.
  let kept = recentAmong([...byName.values()], nowMs)
    .sort((a, b) => Number(hasNames(b)) - Number(hasNames(a)))
    .slice(0, RECENT_SIGN_INS_MAX);
  while (deflated(kept).length > DEFLATED_BYTES_MAX) kept = kept.slice(0, Math.floor(0.9 * kept.length));
  return kept;
}

/** Newest first. */
export function recentAmong(entries: readonly RecentSignIn[], nowMs: number): RecentSignIn[] {
  return entries.filter(({ atMs }) => nowMs - atMs < RECENT_SIGN_IN_MS).sort((a, b) => b.atMs - a.atMs);
}

function hasNames({ loginName, email, fullName }: RecentSignIn): boolean {
  return (loginName ?? email ?? fullName) !== undefined;
}

function deflated(entries: readonly RecentSignIn[]): Buffer {
  return deflateRawSync(JSON.stringify(entries));
}

function inflated(bytes: Uint8Array): readonly RecentSignIn[] {
  try {
    return v.parse(v.array(Entry), JSON.parse(inflateRawSync(bytes, { maxOutputLength: TEXT_BYTES_MAX }).toString()));
  } catch {
    return [];
  }
}
