/** The text of the token of a provider's session. iam/signed-sessions.ts signs it. Pure. */
import { createHash } from "node:crypto";
import { deflateRawSync, inflateRawSync } from "node:zlib";
import * as v from "valibot";
import { parseJson } from "../../../core/base/json.ts";
import type { Users } from "../users/model.ts";
import { allPolicies } from "../users/named-policies.ts";
import { SessionClaims } from "./session-claims.ts";

export const SESSION_TOKEN_PREFIX = "oidc-";
/** The prefix of a compressed token. Encoded JSON never begins with this letter. */
const PACKED_PREFIX = `${SESSION_TOKEN_PREFIX}z`;
const JSON_BYTES_MAX = 64 * 1024;
const DIGEST_LENGTH = 8;

/** Browsers drop a cookie above 4,096 bytes, and proxies commonly refuse a header above 8 KiB. A cookie also has a signature. */
export const TOKEN_BYTES_MAX = { cookie: 3_800, token: 8_000 } as const;
export type Carrier = keyof typeof TOKEN_BYTES_MAX;

const Token = v.object({
  provider: v.string(),
  /** PROVIDER=SUBJECT */
  name: v.string(),
  displayName: v.optional(v.string()),
  /** A random ID of the sign-in. */
  id: v.string(),
  /** The number of revocations before the sign-in. */
  epoch: v.number(),
  atMs: v.number(),
  untilMs: v.number(),
  policies: v.array(v.string()),
  /** If the names of the policies are too long, `policies` is empty, and this has their digests. See `withPolicyNames`. */
  policyDigests: v.optional(v.array(v.string())),
  /** The policies that the token's address would select if it were verified. */
  unverified: v.optional(v.array(v.string())),
  ...SessionClaims.entries,
  sessionName: v.optional(v.string()),
  policy: v.optional(v.string()),
});

const AnyToken = v.object({ ...Token.entries, nested: v.optional(Token.entries.claims) });

export type SignIn = Readonly<v.InferOutput<typeof Token>>;

const byDigest = new WeakMap<Users, ReadonlyMap<string, readonly { readonly name: string }[]>>();

/** The result may be too long for its carrier. */
export function tokenOf(signIn: SignIn, carrier: Carrier): string {
  const whole = packed(signIn);
  if (whole.length <= TOKEN_BYTES_MAX[carrier]) return whole;
  return packed({ ...signIn, policies: [], policyDigests: signIn.policies.map(digestOf) });
}

function packed(signIn: SignIn): string {
  const json = Buffer.from(JSON.stringify(signIn));
  return PACKED_PREFIX + (json.length > JSON_BYTES_MAX ? json : deflateRawSync(json)).toString("base64url");
}

/** Finds the policies of a token that has only their digests. A digest that fits no policy, or several, yields an empty name. */
export function withPolicyNames({ policyDigests, ...signIn }: SignIn, users: Users): SignIn {
  if (policyDigests === undefined) return signIn;
  const named = byDigest.get(users) ?? Map.groupBy(allPolicies(users), ({ name }) => digestOf(name));
  byDigest.set(users, named);
  const found = policyDigests.map((digest) => named.get(digest) ?? []);
  return { ...signIn, policies: found.map(([one, other]) => (one === undefined || other !== undefined ? "" : one.name)) };
}

function digestOf(policy: string): string {
  return createHash("sha256").update(policy).digest("base64url").slice(0, DIGEST_LENGTH);
}

export function fits(signIn: SignIn, carrier: Carrier): boolean {
  return tokenOf(signIn, carrier).length <= TOKEN_BYTES_MAX[carrier];
}

/**
 * Undefined: this is not a token. The result has not been verified. An old token may be uncompressed, and has some of its claims
 * in `nested`. If it is uncompressed and lacks that field, it may have recorded nested claims as absent, so its absent
 * claims count as unknown.
 */
export function signInOf(token: string): SignIn | undefined {
  const isPacked = token.startsWith(PACKED_PREFIX);
  const bytes = Buffer.from(token.slice((isPacked ? PACKED_PREFIX : SESSION_TOKEN_PREFIX).length), "base64url");
  const signIn = parseJson(isPacked ? inflated(bytes) : bytes.toString());
  if (!v.is(AnyToken, signIn)) return undefined;
  const { nested, ...current } = signIn;
  const reliable = current.claims.filter(([, values]) => isPacked || nested !== undefined || values.length > 0);
  return { ...current, claims: [...reliable, ...(nested ?? [])] };
}

function inflated(bytes: Uint8Array): string {
  try {
    return inflateRawSync(bytes, { maxOutputLength: JSON_BYTES_MAX }).toString();
  } catch {
    return "";
  }
}
