/**
 * OpenID Connect's authorization code flow with PKCE. A cookie holds all that a sign-in needs between its start and its end, so
 * any machine can finish it. The provider's redirect only loads the page, which then posts the code. That request is same-site,
 * so it carries the cookie despite SameSite=Strict.
 */
import { createHash } from "node:crypto";
import * as v from "valibot";
import { QdfsError } from "../../../core/base/errors.ts";
import { parseJson } from "../../../core/base/json.ts";
import { isSameSecret } from "../../../core/base/same-secret.ts";
import { signingTimeMs } from "../../../core/cluster/time/running-time.ts";
import type { Runtime } from "../../../core/ports.ts";
import type { Arrival } from "../../iam/condition-values.ts";
import type { TokenClaims } from "../../iam/oidc/config.ts";
import { type Provider, ProviderUnusable } from "../../iam/oidc/provider.ts";
import type { SignIn } from "../../iam/oidc/session-token.ts";
import type { SingleSignOn } from "../../iam/oidc/single-sign-on.ts";
import { invalidToken, quoteUntrusted } from "../../iam/oidc/token.ts";
import { SignInLimit } from "../../iam/sign-in-limit.ts";
import { CONSOLE_SESSION_MS } from "../../iam/signed-sessions.ts";
import { CALLBACK, type SignInProvider } from "../models/model.ts";
import { basicScopes, scopesOfSignIn, wantedScopes } from "./scopes.ts";

/** How long somebody may take at the provider. */
export const FLOW_MS: number = 30 * 60_000;
/** PKCE demands at least 43 characters. */
const RANDOM_DIGITS = 64;

/** The cookie needs no signature: it grants nothing, and the provider compares its values with those of the code. */
const Flow = v.object({
  provider: v.string(),
  redirectUri: v.string(),
  state: v.string(),
  nonce: v.string(),
  verifier: v.string(),
  scopes: v.array(v.string()),
});
type Flow = v.InferOutput<typeof Flow>;

/** Where the browser must go, and its cookie. */
export type Redirect = Readonly<Record<"url" | "cookie", string>>;

export class CodeFlow {
  readonly #sso: SingleSignOn;
  readonly #runtime: Pick<Runtime, "clock" | "random">;
  /** Bounds the calls to providers. It is apart from the limit for keys, so that a broken provider locks no key out. */
  readonly #limit: SignInLimit;

  /** The clock must show the cluster time. */
  constructor(sso: SingleSignOn, runtime: Pick<Runtime, "clock" | "random">) {
    this.#sso = sso;
    this.#runtime = runtime;
    this.#limit = new SignInLimit(runtime.clock);
  }

  get buttons(): readonly SignInProvider[] {
    const configs = this.#sso.providers.map(({ config }) => config).filter(({ hasButton }) => hasButton);
    return configs.map(({ name, displayName }) => ({
      name,
      displayName: displayName || (configs.length > 1 ? name : "single sign-on"),
    }));
  }

  /**
   * The form has the callback, because only the page knows under which sub-path a proxy serves it.
   * @throws QdfsError ACCESS_DENIED; S3Error IDPCommunicationError
   */
  async start(form: URLSearchParams, origin: string | null): Promise<Redirect> {
    const provider = this.#provider(form.get("provider"));
    const { config } = provider;
    const redirectUri = config.redirectUri ?? ownCallback(form.get("callback"), origin);
    const offered = (await provider.discovery()).scopes_supported;
    return await this.#redirect(provider, redirectUri, wantedScopes(config, offered, await this.#sso.relevantClaims(config)));
  }

  async #redirect(provider: Provider, redirectUri: string, scopes: string[]): Promise<Redirect> {
    const { config } = provider;
    const random = (): string => this.#runtime.random.hex(RANDOM_DIGITS);
    const [state, nonce, verifier] = [random(), random(), random()];
    const url = await urlOf(provider, "authorization_endpoint", {
      response_type: "code",
      client_id: config.clientId,
      redirect_uri: redirectUri,
      scope: scopes.join(" "),
      state,
      nonce,
      code_challenge: createHash("sha256").update(verifier).digest("base64url"),
      code_challenge_method: "S256",
    });
    const flow: Flow = { provider: config.name, redirectUri, state, nonce, verifier, scopes };
    return { url, cookie: Buffer.from(JSON.stringify(flow)).toString("base64url") };
  }

  /**
   * `answer` is the query of the provider's redirect. A provider may refuse a scope that it offers only to other clients. The
   * result is then one more attempt, with the basic scopes. @throws QdfsError ACCESS_DENIED, OVERLOADED; S3Error
   */
  async finish(answer: URLSearchParams, cookie: string, arrival: Arrival): Promise<SignIn | Redirect> {
    const flow = parseJson(Buffer.from(cookie, "base64url").toString());
    if (!v.is(Flow, flow) || !isSameSecret(answer.get("state") ?? "", flow.state))
      throw refusal("This sign-in has expired, or it began in another tab or at another address of the console. Try again.");
    const provider = this.#provider(flow.provider);
    const {
      issuer,
      scopes_supported: offered,
      authorization_response_iss_parameter_supported: namesItself,
    } = await provider.discovery();
    // All providers share the callback, and one must not get the code of another (RFC 9207).
    if ((namesItself === true || answer.has("iss")) && answer.get("iss") !== issuer)
      throw refusal(
        `The answer came from the issuer ${quoteUntrusted(answer.get("iss") ?? undefined)} instead of ${quoteUntrusted(issuer)}.`,
      );
    const { config } = provider;
    const basic = basicScopes(config, offered);
    const [code, asked] = [answer.get("code"), flow.scopes];
    if (!code) {
      const isAboutScope = answer.get("error") === "invalid_scope";
      if (isAboutScope && asked.some((scope) => !basic.includes(scope)))
        return await this.#redirect(provider, flow.redirectUri, basic);
      const why = quoteUntrusted(answer.get("error_description") || answer.get("error"));
      const advice = isAboutScope
        ? ` Allow ${quoteUntrusted(asked)} for its client, or list fewer in the provider's setting scopes.`
        : "";
      throw refusal(`The provider has refused the sign-in: ${why}.${advice}`);
    }
    const takeBack = this.#limit.attempt(arrival.address, flow.state);
    const { id_token: idToken, access_token: accessToken, scope: granted } = await redeem(provider, code, flow);
    if (typeof idToken !== "string") throw refusal("The provider has sent no ID token. Allow the scope openid for its client.");
    const claims = await provider.verify(idToken, typeof accessToken === "string" ? accessToken : undefined);
    if (claims.nonce !== flow.nonce) throw refusal("The token's nonce is not that of this sign-in.");
    // Only an access token may name the client as `azp` alone (OpenID Connect Core 3.1.3.7).
    if (![claims.aud].flat().includes(config.clientId))
      throw invalidToken(`The ID token's audience must include ${quoteUntrusted(config.clientId)}.`, claims);
    takeBack();
    const scopes = scopesOfSignIn(offered, asked, granted);
    const untilMs = signingTimeMs(this.#runtime.clock) + CONSOLE_SESSION_MS;
    const signIn = await this.#sso.begin(provider, claims, { untilMs, scopes }, arrival);
    this.#sso.source.noteSignIn?.(signIn, claims);
    return signIn;
  }

  /** The provider's own page for signing out. @throws as `start` */
  async signOutUrl(form: URLSearchParams): Promise<string> {
    const provider = this.#provider(form.get("provider"));
    return await urlOf(provider, "end_session_endpoint", { client_id: provider.config.clientId });
  }

  #provider(name: string | null): Provider {
    const provider = this.#sso.providerNamed(name ?? "");
    if (!provider?.config.hasButton) throw refusal(`This console has no provider called ${quoteUntrusted(name)}.`);
    return provider;
  }
}

function ownCallback(text: string | null, origin: string | null): string {
  const url = URL.parse(text ?? "");
  if (url?.origin === origin && url.pathname.endsWith(`/${CALLBACK}`)) return url.origin + url.pathname;
  throw refusal(`The callback ${quoteUntrusted(text)} is not that of this console.`);
}

async function urlOf(
  provider: Provider,
  endpoint: `${"authorization" | "token" | "end_session"}_endpoint`,
  query: Readonly<Record<string, string>> = {},
): Promise<string> {
  const url = URL.parse((await provider.discovery())[endpoint] ?? "");
  if (url === null) throw refusal(`The provider ${provider.config.name} does not offer this: it has no ${endpoint}.`);
  for (const [name, value] of Object.entries(query)) url.searchParams.set(name, value);
  return url.href;
}

/** Exchanges a code for tokens. */
async function redeem(provider: Provider, code: string, { redirectUri, verifier }: Flow): Promise<TokenClaims> {
  const { clientId, clientSecret } = provider.config;
  const url = await urlOf(provider, "token_endpoint");
  const grant = { grant_type: "authorization_code", code, redirect_uri: redirectUri, code_verifier: verifier };
  const send = (client: Record<string, string>, headers: Record<string, string> = {}): Promise<TokenClaims> =>
    provider.call("token endpoint", url, { method: "POST", headers, body: new URLSearchParams({ ...grant, ...client }) });
  if (!clientSecret) return await send({ client_id: clientId });
  const methods = (await provider.discovery()).token_endpoint_auth_methods_supported;
  if (methods === undefined || methods.includes("client_secret_basic")) {
    try {
      return await send({}, { authorization: `Basic ${btoa([clientId, clientSecret].map(encodeURIComponent).join(":"))}` });
    } catch (error) {
      // Some providers allow each client only one of their methods, and discovery does not say which.
      if (!(error instanceof ProviderUnusable && error.oauthError === "invalid_client")) throw error;
    }
  }
  return await send({ client_id: clientId, client_secret: clientSecret });
}

function refusal(why: string): QdfsError {
  return new QdfsError("ACCESS_DENIED", why);
}
