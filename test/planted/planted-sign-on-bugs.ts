/** Mistakes in the checks of OpenID Connect tokens, and in the sessions that they begin. */
import type { UnitTestBug } from "./planted-bug.ts";

type Row = readonly [name: string, wrong: string, find: string, replace: string];

function bugs(file: string, test: string, ...rows: readonly Row[]): readonly UnitTestBug[] {
  return rows.map(([name, wrong, find, replace]) => ({
    name: `oidc-${name}`,
    wrong,
    edits: [{ file: `src/frontends/${file}.ts`, find, replace }],
    test: `test/frontends/iam/oidc/${test}.test.ts`,
  }));
}

export const SIGN_ON_UNIT_TEST_BUGS: readonly UnitTestBug[] = [
  bugs(
    "iam/oidc/token",
    "provider",
    ["any-signature", "a wrong signature passes", "return (error as Error).message;", "return undefined;"],
    ["any-issuer", "the tokens of another tenant pass", "iss === issuer ||", "iss !== undefined ||"],
    ["part-of-audience", "the tokens of a client with a similar name pass", "[aud].flat()", "String(aud)"],
    ["no-authorized-party", "Keycloak's access tokens are refused", "|| azp === clientId", ""],
    ["no-expiry", "an expired token passes", "nowMs >= exp * 1_000", "nowMs >= exp * 1_000_000"],
  ),
  bugs("iam/fetch-within-origin", "provider", [
    "follows-redirects",
    "a redirect chooses an address",
    'redirect: "manual"',
    'redirect: "follow"',
  ]),
  bugs(
    "iam/oidc/provider",
    "provider",
    ["fetch-for-each-token", "strangers can flood the provider", "REFETCH_MS = 30_000", "REFETCH_MS = 0"],
    ["outage-drops-keys", "a short outage locks pods out", "KEYS_USABLE_MS = DAY_MS", "KEYS_USABLE_MS = KEYS_FRESH_MS"],
  ),
  bugs("iam/oidc/web-identity", "sessions", [
    "first-provider",
    "the order of the providers decides about rights",
    "matching.length === 1",
    "matching.length >= 1",
  ]),
  bugs(
    "iam/oidc/single-sign-on",
    "sessions",
    [
      "without-policy",
      "a token that names only unknown policies gets a session",
      "(policies.length === 0)",
      "(selected.length === 0)",
    ],
    ["key-from-salt-alone", "a DataNode can make sessions", "oidc.salt, this.source.secret(),", "oidc.salt,"],
    ["removed-deny", "a session outlives a policy that limited it", "length < signIn.policies.length", "length === 0"],
    ["revoked-token", "a revoked subject trades its old token again", "<= revocation.atMs", "<= 0"],
  ),
  bugs("iam/signed-sessions", "sessions", [
    "endless-session",
    "max-session has no effect",
    "atMs + sessionMsMax",
    "atMs + 100 * sessionMsMax",
  ]),
  bugs("iam/oidc/selection", "sessions", [
    "mistyped-deny",
    "a mistyped policy in a grant limits nobody",
    "given.length > 0",
    "given.length < 0",
  ]),
  bugs("iam/users/sign-ins", "sessions", [
    "long-name",
    "versions do not name a subject with a long name",
    "NAME_LENGTH_MAX = 128",
    "NAME_LENGTH_MAX = 256",
  ]),
  bugs("iam/managing", "sessions", [
    "lasting-keys",
    "a person makes a key that outlives them",
    "if (caller.provider !== undefined) return false;",
    "",
  ]),
  bugs("iam/decider", "sessions", [
    "limited-session-shares",
    "a limited session stores a lasting policy",
    ": signer?.session?.policy !== undefined;",
    ": false;",
  ]),
  bugs("s3/gateway/gateway", "sessions", [
    "logged-token",
    "the log has the token",
    "record.operation = WEB_IDENTITY;",
    'Object.assign(record, { operation: WEB_IDENTITY, value: asked.get("WebIdentityToken") });',
  ]),
  bugs(
    "console/sign-in/code-flow",
    "",
    ["any-state", "a sign-in can be finished in another browser", 'answer.get("state") ?? ""', "flow.state"],
    ["any-nonce", "the token of another sign-in passes", "claims.nonce !== flow.nonce", "false"],
  ).map((bug) => ({ ...bug, test: "test/frontends/console/single-sign-on.test.ts" })),
].flat();
