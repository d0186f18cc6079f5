/** The text of the token of a person's session. It has no rights, because those are looked up for each request. Pure. */
import * as v from "valibot";
import { parseJson } from "../../../core/base/json.ts";

export const LDAP_TOKEN_PREFIX = "ldap-";

const Token = v.object({
  /** The name and the login name of the person at the sign-in. */
  name: v.string(),
  displayName: v.string(),
  /** The ID of the stored person, and its `sessionEpoch` at the sign-in. */
  personId: v.string(),
  epoch: v.number(),
  /** A random ID of the sign-in. */
  id: v.string(),
  atMs: v.number(),
  untilMs: v.number(),
  policy: v.optional(v.string()),
});

export type PersonSignIn = Readonly<v.InferOutput<typeof Token>>;

export function tokenOf(signIn: PersonSignIn): string {
  return LDAP_TOKEN_PREFIX + Buffer.from(JSON.stringify(signIn)).toString("base64url");
}

/** Undefined: this is not a token. The result has not been verified. */
export function signInOf(token: string): PersonSignIn | undefined {
  const signIn = parseJson(Buffer.from(token.slice(LDAP_TOKEN_PREFIX.length), "base64url").toString());
  return v.is(Token, signIn) ? signIn : undefined;
}
