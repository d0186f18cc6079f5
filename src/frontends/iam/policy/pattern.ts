/** Texts in policies with the wildcards `*` and `?`, and with variables for the name and the claims of the caller. Pure. */
import { BucketError } from "../../../core/bucket-settings/bucket-error.ts";
import { type ClaimSource, claimNamedBy, variableValue } from "./claims.ts";

export const [ANY_TEXT, ANY_CHARACTER, USER_NAME] = [0, 1, 2] as const;

/** Texts, wildcards and variables, in order. */
export type Pattern = readonly (string | typeof ANY_TEXT | typeof ANY_CHARACTER | typeof USER_NAME)[];

export interface Variables {
  /** Whether policy variables are expanded. Policies of version 2008-10-17 have none. */
  readonly hasVariables: boolean;
  /** Undefined: this kind of policy cannot use claims. */
  readonly claims?: ClaimSource | undefined;
}

export const NO_VARIABLES: Variables = { hasVariables: false };
export const CLAIMS_ARE_FOR_USERS = "Claims work only in named policies and in the session policies of their holders.";

export interface Syntax extends Variables {
  readonly hasWildcards: boolean;
}

/**
 * A claim becomes literal text, or a wildcard if it is missing. claim-binding.ts leaves such a pattern out where it would grant.
 * @throws BucketError MalformedPolicy: it has an unknown variable
 */
export function parsePattern(text: string, { hasWildcards, hasVariables, claims }: Syntax): Pattern {
  const parts = text.split(hasVariables ? /(\$\{[^{}]*\}|[*?])/ : /([*?])/).filter((part) => part !== "");
  return parts.map((part) => {
    if (hasWildcards && (part === "*" || part === "?")) return part === "*" ? ANY_TEXT : ANY_CHARACTER;
    const variable = hasVariables ? /^\$\{([^{}]*)\}$/.exec(part)?.[1] : undefined;
    if (variable === undefined) return part;
    if (/^[*?$]$/.test(variable)) return variable;
    if (/^aws:user(?:name|id)$/i.test(variable)) return claims?.userNames?.[0] ?? USER_NAME;
    const claim = claimNamedBy(variable);
    if (claim !== undefined && claims !== undefined) return variableValue(claims, claim) ?? ANY_TEXT;
    const known =
      claims === undefined ? "aws:username and aws:userid" : "aws:username, aws:userid, ldap:username, ldap:user and jwt:CLAIM";
    const why = claim === undefined ? `Only ${known} are.` : CLAIMS_ARE_FOR_USERS;
    throw new BucketError("MalformedPolicy", `The variable ${part} is not supported. ${why}`);
  });
}

/**
 * Without a `userName`, a pattern with that variable matches nothing. Only the last `*` backtracks, so the time is at most the
 * product of the two lengths, whereas a regular expression could backtrack catastrophically.
 */
export function matches(pattern: Pattern, text: string, userName?: string): boolean {
  let part = 0;
  let at = 0;
  let star = -1;
  let starAt = 0;
  while (part < pattern.length || at < text.length) {
    const next = pattern[part];
    if (next === ANY_TEXT) {
      if (part === pattern.length - 1) return true;
      star = part;
      starAt = at;
      part += 1;
      continue;
    }
    const literal = next === USER_NAME ? userName : next;
    if (literal === ANY_CHARACTER ? at < text.length : literal !== undefined && text.startsWith(literal, at)) {
      at += typeof literal === "string" ? literal.length : widthAt(text, at);
      part += 1;
    } else if (star === -1 || starAt >= text.length) return false;
    else {
      starAt += widthAt(text, starAt);
      part = star + 1;
      at = starAt;
    }
  }
  return true;
}

function widthAt(text: string, at: number): number {
  return (text.codePointAt(at) ?? 0) > 0xffff ? 2 : 1;
}

/** Whether it has neither wildcards nor variables. */
export function isFixed(pattern: Pattern): boolean {
  return pattern.every((part) => typeof part === "string");
}

/** Whether the pattern matches every text that begins with `prefix`. */
export function matchesAllBelow(pattern: Pattern, prefix: string, userName?: string): boolean {
  return pattern.at(-1) === ANY_TEXT && matches(pattern, prefix, userName);
}

/** False only if the pattern matches no text that begins with `prefix`, whoever the caller is. */
export function mayMatchBelow(pattern: Pattern, prefix: string): boolean {
  const fixed = fixedBeginning(pattern);
  return fixed.startsWith(prefix) || (!isFixed(pattern) && prefix.startsWith(fixed));
}

/** The text before the first wildcard. Without a `userName`, its variable counts as a wildcard. */
export function fixedBeginning(pattern: Pattern, userName?: string): string {
  const parts = pattern.map((part) => (part === USER_NAME ? userName : part));
  const end = parts.findIndex((part) => typeof part !== "string");
  return (end === -1 ? parts : parts.slice(0, end)).join("");
}
