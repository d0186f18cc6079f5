/** The scopes that the web console asks a provider for. `offered` is the list in the provider's discovery document. Pure. */
import type { ProviderConfig } from "../../iam/oidc/config.ts";
import { selectingClaims } from "../../iam/oidc/selection.ts";
import type { Scopes } from "../../iam/oidc/session-claims.ts";
import type { RelevantClaims } from "../../iam/oidc/single-sign-on.ts";
import { isBelow } from "../../iam/policy/claim-paths.ts";
import { isUsualText } from "../../iam/policy/claims.ts";

const USUAL_SCOPES = ["profile", "email"];
/** qdfs uses no refresh tokens, and Keycloak lists a scope that it refuses to people. */
const NEEDLESS_SCOPES = ["offline_access", "service_account"];

type Offered = readonly string[] | undefined;

/** The scopes that follow from the configuration alone. */
export function basicScopes(config: ProviderConfig, offered: Offered = USUAL_SCOPES): string[] {
  // Providers commonly send a claim such as `groups` only for the scope of the same name.
  const wanted = [...USUAL_SCOPES, ...selectingClaims(config)];
  // MinIO asks for all scopes of the provider, and one of them may bring the claim with the policies.
  const isUseful = (scope: string): boolean => (config.isFromMinio ? !NEEDLESS_SCOPES.includes(scope) : wanted.includes(scope));
  return [...new Set(["openid", ...(config.scopes.length > 0 ? config.scopes : offered.filter(isUseful))])];
}

export function wantedScopes(config: ProviderConfig, offered: Offered, { claims, hasUnreviewedAllow }: RelevantClaims): string[] {
  const basic = basicScopes(config, offered);
  if (config.scopes.length > 0 || (config.isFromMinio && basic.length > 1)) return basic;
  const bringsClaim = (scope: string): boolean => claims.some((path) => isBelow(path.toLowerCase(), scope.toLowerCase()));
  // Some providers do not list the usual scopes.
  const all = [...new Set(["openid", ...USUAL_SCOPES, ...basic, ...(offered ?? []).filter(bringsClaim)])];
  // A policy that needs a review sees the usual claims, so a further scope must not bring one of them.
  return all.filter((scope) => !hasUnreviewedAllow || basic.includes(scope) || !isUsualText(scope.toLowerCase()));
}

/** `granted` is the field `scope` of the token response. Without it, the provider has granted what was asked (RFC 6749 5.1). */
export function scopesOfSignIn(offered: Offered, asked: readonly string[], granted: unknown): Scopes {
  const got = typeof granted === "string" && granted !== "" ? granted.split(/[ ,]+/) : asked;
  return { lacking: (offered ?? []).filter((scope) => !got.includes(scope)) };
}
