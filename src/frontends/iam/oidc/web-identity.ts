/** The action `AssumeRoleWithWebIdentity` of STS, which trades the token of a provider for temporary credentials. */
import { S3Error } from "../../s3-protocol/s3-error.ts";
import type { XmlElements } from "../../s3-protocol/xml.ts";
import type { Arrival } from "../condition-values.ts";
import { sessionElements, sessionTermsOf } from "../sessions.ts";
import { ASKED_SEC_MAX } from "../signed-sessions.ts";
import { discoveryUrlOf, hasRoleArn, roleArnOf, type TokenClaims } from "./config.ts";
import type { Provider } from "./provider.ts";
import type { SignIn } from "./session-token.ts";
import type { SingleSignOn } from "./single-sign-on.ts";
import { decodeToken, invalidToken, isForClient, isIssuedBy, quoteUntrusted } from "./token.ts";

export const WEB_IDENTITY = "AssumeRoleWithWebIdentity";

/** @throws S3Error as `Provider.verify`, `SingleSignOn.begin` and `sessionTermsOf` */
export async function assumeRoleWithWebIdentity(
  sso: SingleSignOn,
  parameters: ReadonlyMap<string, string>,
  nowMs: number,
  arrival: Arrival,
): Promise<{ readonly signIn: SignIn; readonly accessKey: string; readonly result: XmlElements }> {
  const { WebIdentityToken = "", WebIdentityAccessToken = "", ...others } = Object.fromEntries(parameters);
  if (sso.providers.length === 0)
    throw new S3Error("AccessDenied", "This gateway has no OpenID Connect provider. See its flag --oidc.");
  // SDKs send a token file as it is, with its final line break.
  const token = WebIdentityToken.trim();
  if (token === "") throw new S3Error("InvalidArgument", "The parameter WebIdentityToken is missing.");
  const { durationSec, name: sessionName, policy } = sessionTermsOf(others, "user", ASKED_SEC_MAX);
  const provider = await providerFor(sso.providers, others.RoleArn ?? "", await decodeToken(token));
  const claims = await provider.verify(token, WebIdentityAccessToken.trim() || token);
  const untilMs = durationSec === undefined ? claims.exp * 1_000 : nowMs + durationSec * 1_000;
  const signIn = await sso.begin(provider, claims, { untilMs, sessionName, policy }, arrival);
  const credentials = await sso.credentialsFor(signIn);
  sso.source.noteSignIn?.(signIn, claims);
  const result = {
    ...sessionElements(credentials, signIn.name, sessionName ?? signIn.id),
    SubjectFromWebIdentityToken: claims.sub,
    Audience: provider.config.clientId,
    Provider: claims.iss,
  };
  return { signIn, accessKey: credentials.accessKey, result };
}

/** Chooses the provider that will verify the token. An unknown ARN is ignored, because SDKs demand one. */
async function providerFor(all: readonly Provider[], arn: string, claims: TokenClaims): Promise<Provider> {
  const named = all.filter(({ config }) => hasRoleArn(config, arn));
  const candidates = named.length > 0 ? named : all;
  if (candidates[0] !== undefined && candidates.length === 1) return candidates[0];
  const ofAudience = candidates.filter(({ config }) => isForClient(claims, config.clientId));
  if (ofAudience.length === 0) throw invalidToken("The token's audience is not the client ID of any provider.", claims);
  // An issuer usually shows in the discovery URL, so a provider that is down does not delay the tokens of the others.
  const usualUrl = typeof claims.iss === "string" ? discoveryUrlOf(claims.iss) : "";
  const isIssuer = ({ issuer, config }: Provider): boolean =>
    issuer === undefined ? config.configUrl === usualUrl : isIssuedBy(claims, issuer);
  const unknown = ofAudience.filter(({ issuer }) => issuer === undefined);
  const asked = ofAudience.some(isIssuer) ? [] : await Promise.allSettled(unknown.map((one) => one.discovery()));
  const matching = ofAudience.filter(isIssuer);
  if (matching[0] !== undefined && matching.length === 1) return matching[0];
  if (matching.length > 1)
    throw invalidToken(
      `The token fits several providers. Set RoleArn to one of ${quoteUntrusted(matching.map(({ config }) => roleArnOf(config)))}.`,
      claims,
    );
  const failure = asked.find((one) => one.status === "rejected");
  throw (
    failure?.reason ??
    invalidToken(`The token's issuer must be one of ${quoteUntrusted(ofAudience.map(({ issuer }) => issuer))}.`, claims)
  );
}
