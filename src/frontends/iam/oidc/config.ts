/** The configuration of an OpenID Connect provider, and the policies that it selects for a token. Pure. */
import { createHash } from "node:crypto";
import { ACCOUNT } from "../policy/arn.ts";
import type { ProviderRules, ProviderSummary } from "../users/model.ts";

export const DISCOVERY_PATH = "/.well-known/openid-configuration";

/** This is plain data, because further gateway processes get a copy. It has either `configUrl`, or `issuer` and `keysFile`. */
export interface ProviderConfig extends ProviderRules {
  /** The URL of the discovery document. */
  readonly configUrl?: string | undefined;
  /** The issuer that tokens must name. The default is that of the discovery document. */
  readonly issuer?: string | undefined;
  /** The absolute path of a JSON Web Key Set. */
  readonly keysFile?: string | undefined;
  readonly clientId: string;
  readonly clientSecret?: string | undefined;
  /** Whether the web console offers this provider. */
  readonly hasButton: boolean;
  readonly displayName?: string | undefined;
  /** Empty if none are configured. */
  readonly scopes: readonly string[];
  readonly redirectUri?: string | undefined;
  /** Claims that a token lacks are taken from the provider's UserInfo endpoint. */
  readonly usesUserInfo: boolean;
  readonly sessionMsMax: number;
}

export type TokenClaims = Readonly<Record<string, unknown>>;

/** Everything that decides who gets which policies. Sessions end when any of it changes. */
export function summaryOf(config: ProviderConfig): ProviderSummary {
  const { name, clientId, policyClaim, rolePolicies, grants, isFromMinio } = config;
  // The query of a URL may contain a secret.
  const issuer = config.issuer ?? config.configUrl?.replace(/\?.*/, "").replace(DISCOVERY_PATH, "") ?? "";
  return { name, issuer, clientId, policyClaim, rolePolicies, grants, isFromMinio };
}

export function roleArnOf({ name }: ProviderConfig): string {
  return `arn:aws:iam::${ACCOUNT}:role/${name}`;
}

/** A provider with role policies also has the ARN that MinIO gives it, in any region. */
export function hasRoleArn(config: ProviderConfig, arn: string): boolean {
  const withoutRegion = arn.replace(/^(arn:minio:iam:)[^:]*/, "$1");
  return arn === roleArnOf(config) || (config.rolePolicies.length > 0 && withoutRegion === minioRoleArnOf(config));
}

export function minioRoleArnOf({ clientId }: ProviderConfig): string {
  return `arn:minio:iam:::role/${createHash("sha1").update(clientId).digest("base64url")}`;
}

export function discoveryUrlOf(issuer: string): string {
  return issuer.replace(/\/$/, "") + DISCOVERY_PATH;
}

/** The sorted names of the policies that a token selects. They need not exist. */
export function selectedPolicies(rules: ProviderRules, claims: TokenClaims): readonly string[] {
  const valuesOf = (name: string): readonly string[] =>
    // MinIO does not look into objects, and a move must not widen anybody's rights.
    [rules.isFromMinio ? claims[name] : nestedClaim(claims, name)]
      .flat()
      .flatMap((value) => (["string", "number", "boolean"].includes(typeof value) ? String(value) : []));
  const named = rules.policyClaim === undefined ? [] : valuesOf(rules.policyClaim).flatMap(commaList);
  const granted = rules.grants.filter(({ claim, value }) => valuesOf(claim).includes(value)).map(({ policy }) => policy);
  return [...new Set([...rules.rolePolicies, ...named, ...granted])].sort();
}

export function commaList(text: string): string[] {
  return text.split(",").flatMap((part) => part.trim() || []);
}

/** Follows a path such as `realm_access.roles`. Names may contain dots themselves, as in `kubernetes.io.namespace`. */
function nestedClaim(value: unknown, path: string): unknown {
  if (typeof value !== "object" || value === null) return undefined;
  const claims = value as TokenClaims;
  if (Object.hasOwn(claims, path)) return claims[path];
  const outer = Object.keys(claims).find((name) => path.startsWith(`${name}.`));
  return outer === undefined ? undefined : nestedClaim(claims[outer], path.slice(outer.length + 1));
}
