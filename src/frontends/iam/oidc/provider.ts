/**
 * One OpenID Connect provider: its discovery document, its keys, and the calls to it. Only a sign-in waits for a provider. All
 * addresses come from the configuration or from the discovery document, and never from a token. A redirect can change only the
 * path.
 */
import { createReadStream } from "node:fs";
import * as v from "valibot";
import { withTimeout } from "../../../core/base/concurrency/timeout.ts";
import { messageOf } from "../../../core/base/errors.ts";
import { parseJson } from "../../../core/base/json.ts";
import { decodeText } from "../../../core/base/saved-file.ts";
import { DAY_MS, isLoopback } from "../../../core/base/units.ts";
import { signingTimeMs } from "../../../core/cluster/time/running-time.ts";
import type { Runtime } from "../../../core/ports.ts";
import { readAll } from "../../s3-protocol/piece-reader.ts";
import { S3Error } from "../../s3-protocol/s3-error.ts";
import { ALL_REDIRECTS, fetchWithinOrigin } from "../fetch-within-origin.ts";
import { DISCOVERY_PATH, type ProviderConfig, type TokenClaims } from "./config.ts";
import {
  checkClaims,
  decodeToken,
  invalidToken,
  quoteUntrusted,
  type SignatureCheck,
  signatureCheckFor,
  type VerifiedClaims,
} from "./token.ts";

/** A provider that has been scaled to zero must start before it answers. */
const ANSWER_MS = 30_000;
/** A report, and a sign-in that can use the cached keys, wait only this long for a reload. */
const PATIENCE_MS = 5_000;
const ANSWER_BYTES_MAX = 1024 * 1024;
const KEYS_FRESH_MS = 3_600_000;
/** While a provider is down, its keys are used up to this age. It may have withdrawn one of them. */
const KEYS_USABLE_MS = DAY_MS;
const REFETCH_MS = 30_000;
/** Without keys, nobody can sign in, so the next attempt comes sooner. */
const RETRY_MS = 2_000;
const USER_INFO = "UserInfo endpoint";
const PLAIN_HTTP = "an OpenID Connect provider uses plain HTTP, so whoever can alter that traffic can sign in as anybody";

const WebUrl = v.pipe(v.string(), v.url(), v.regex(/^https?:\/\//));
const Words = v.fallback(v.optional(v.array(v.string())), undefined);
/** Providers for programs, such as Kubernetes, leave these endpoints out or put a URN there. */
const Endpoint = v.fallback(v.optional(WebUrl), undefined);
const Document = v.object({
  issuer: v.pipe(v.string(), v.nonEmpty()),
  jwks_uri: WebUrl,
  authorization_endpoint: Endpoint,
  token_endpoint: Endpoint,
  userinfo_endpoint: Endpoint,
  end_session_endpoint: Endpoint,
  scopes_supported: Words,
  token_endpoint_auth_methods_supported: Words,
  authorization_response_iss_parameter_supported: v.optional(v.unknown()),
});

/** A provider with a file of keys has only the issuer. */
export type Discovery = Partial<v.InferOutput<typeof Document>> & { readonly issuer: string };

interface Loaded {
  readonly discovery: Discovery;
  readonly checkSignature: SignatureCheck;
  readonly atMs: number;
}

/** A reload that is under way. */
interface Loading {
  readonly done: Promise<void>;
  /** Resolves with `done`, or after PATIENCE_MS. */
  readonly brief: Promise<void>;
}

export type ProviderRuntime = Pick<Runtime, "clock" | "timers" | "log">;

export class Provider {
  readonly config: ProviderConfig;
  readonly #runtime: ProviderRuntime;
  #loaded: Loaded | undefined;
  #loading: Loading | undefined;
  #triedAtMs = Number.NEGATIVE_INFINITY;
  #failure: S3Error | undefined;

  constructor(config: ProviderConfig, runtime: ProviderRuntime) {
    this.config = config;
    this.#runtime = runtime;
  }

  /** Undefined: the provider has not answered yet. */
  get issuer(): string | undefined {
    return this.config.issuer ?? this.#loaded?.discovery.issuer;
  }

  /** @throws S3Error IDPCommunicationError */
  async discovery(): Promise<Discovery> {
    return (await this.#current(KEYS_FRESH_MS)).discovery;
  }

  /** Why the latest attempt to fetch the keys has failed, even if earlier keys are still in use. */
  async problem(): Promise<string | undefined> {
    await this.#reloadIfOlder(this.#failure === undefined ? KEYS_FRESH_MS : 0)?.brief;
    const isSlow = this.#failure === undefined && this.#loading !== undefined && this.#within(KEYS_FRESH_MS) === undefined;
    return (isSlow ? this.#unusable(`it did not answer within ${PATIENCE_MS / 1_000} s`) : this.#failure)?.message;
  }

  /**
   * Checks signature, issuer, audience and expiry. `accessToken` is sent to the UserInfo endpoint, if that is configured.
   * @throws S3Error InvalidIdentityToken, ExpiredTokenException, IDPCommunicationError
   */
  async verify(token: string, accessToken: string = token): Promise<VerifiedClaims> {
    const sent = await decodeToken(token);
    let loaded = await this.#current(KEYS_FRESH_MS);
    if ((await loaded.checkSignature(token)) !== undefined) {
      // The provider may have a new key.
      loaded = await this.#current(REFETCH_MS);
      const why = await loaded.checkSignature(token);
      if (why !== undefined)
        throw invalidToken(`The token's signature is not valid: ${why}. ${this.#failure?.message ?? ""}`.trim(), sent);
    }
    const claims = checkClaims(sent, loaded.discovery.issuer, this.config.clientId, signingTimeMs(this.#runtime.clock));
    if (!this.config.usesUserInfo) return claims;
    const info = await this.#userInfo(loaded.discovery, accessToken);
    if (info.sub !== claims.sub)
      throw invalidToken(`The user info is about another subject, ${quoteUntrusted(info.sub)}.`, claims);
    return { ...info, ...claims };
  }

  /**
   * Fetches a JSON object, within limits of time and size. `what` names the endpoint in errors, as in "token endpoint".
   * @throws S3Error IDPCommunicationError; InvalidIdentityToken: the UserInfo endpoint refuses the token
   */
  async call(what: string, url: string, request: Pick<RequestInit, "method" | "headers" | "body"> = {}): Promise<TokenClaims> {
    const late = new AbortController();
    const cancel = this.#runtime.timers.after(ANSWER_MS, () => late.abort());
    let answer: Response;
    let json: unknown;
    try {
      answer = await fetchWithinOrigin(url, { ...request, signal: late.signal }, request.method === "POST" ? [] : ALL_REDIRECTS);
      json = answer.body && (await jsonIn(answer.body));
    } catch (error) {
      const why = late.signal.aborted ? `did not answer within ${ANSWER_MS / 1_000} s` : `cannot be read: ${messageOf(error)}`;
      throw this.#unusable(`its ${what} ${why}`);
    } finally {
      cancel();
    }
    const object = typeof json === "object" && json !== null && !Array.isArray(json) ? (json as TokenClaims) : undefined;
    const code = object?.error === undefined ? "" : ` and the error ${quoteUntrusted(object.error, 40)}`;
    if (what === USER_INFO && answer.status === 401)
      throw invalidToken(
        `The ${what} refused the token with status 401${code}. It needs a valid access token, which programs send as WebIdentityAccessToken.`,
      );
    if (ALL_REDIRECTS.includes(answer.status)) {
      const rule = `only a few redirects of a GET within ${new URL(url).origin} are followed`;
      const target = quoteUntrusted(answer.headers.get("location")?.replace(/[?#].*/s, ""));
      throw this.#unusable(`its ${what} answered with status ${answer.status} and the location ${target}, but ${rule}`);
    }
    if (!answer.ok) throw this.#unusable(`its ${what} answered with status ${answer.status}${code}`, object?.error);
    if (object === undefined) throw this.#unusable(`its ${what} did not answer with a JSON object`);
    return object;
  }

  async #userInfo({ userinfo_endpoint: url }: Discovery, accessToken: string): Promise<TokenClaims> {
    if (url === undefined) throw this.#unusable("it has no UserInfo endpoint");
    // Otherwise `fetch` would quote the token in its error.
    if (!/^[!-~]+$/.test(accessToken)) throw invalidToken("The access token must consist of printable ASCII characters.");
    return await this.call(USER_INFO, url, { headers: { authorization: `Bearer ${accessToken}` } });
  }

  async #current(ageMs: number): Promise<Loaded> {
    const loading = this.#reloadIfOlder(ageMs);
    await loading?.brief;
    if (this.#within(KEYS_USABLE_MS) === undefined) await loading?.done;
    const loaded = this.#within(KEYS_USABLE_MS);
    if (loaded === undefined) throw this.#failure;
    return loaded;
  }

  #within(ageMs: number): Loaded | undefined {
    return this.#loaded && this.#runtime.clock.monotonicMs() - this.#loaded.atMs < ageMs ? this.#loaded : undefined;
  }

  /** Fetches the document and the keys again if they are older than `ageMs`, unless that has just been tried. */
  #reloadIfOlder(ageMs: number): Loading | undefined {
    const { clock, timers } = this.#runtime;
    const pauseMs = this.#within(KEYS_USABLE_MS) ? REFETCH_MS : RETRY_MS;
    if (this.#within(ageMs) || clock.monotonicMs() - this.#triedAtMs < pauseMs) return undefined;
    if (this.#loading === undefined) {
      const done = this.#reload().finally(() => {
        this.#loading = undefined;
      });
      this.#loading = { done, brief: withTimeout(timers, PATIENCE_MS, done) };
    }
    return this.#loading;
  }

  async #reload(): Promise<void> {
    const { clock, log } = this.#runtime;
    const provider = this.config.name;
    try {
      const { discovery, keySet } = await this.#read();
      this.#loaded = { discovery, checkSignature: await signatureCheckFor(keySet), atMs: clock.monotonicMs() };
      if (this.#failure !== undefined) log.info("an OpenID Connect provider works again", { provider });
      this.#failure = undefined;
    } catch (error) {
      const isExplained = error instanceof S3Error && error.code === "IDPCommunicationError";
      const failure = isExplained ? error : this.#unusable(`its keys cannot be read: ${messageOf(error)}`);
      if (failure.message !== this.#failure?.message)
        log.warn("an OpenID Connect provider failed", { provider, why: failure.message });
      this.#failure = failure;
    }
    this.#triedAtMs = clock.monotonicMs();
  }

  async #read(): Promise<{ readonly discovery: Discovery; readonly keySet: unknown }> {
    const { configUrl = "", issuer, keysFile } = this.config;
    if (issuer !== undefined && keysFile !== undefined)
      return { discovery: { issuer }, keySet: await jsonIn(createReadStream(keysFile)) };
    const what = configUrl.includes(DISCOVERY_PATH) ? "discovery URL" : `discovery URL, which lacks the usual ${DISCOVERY_PATH},`;
    const parsed = v.safeParse(Document, await this.call(what, configUrl));
    if (!parsed.success) throw this.#unusable(`its discovery document has no valid ${v.getDotPath(parsed.issues[0])}`);
    const { output } = parsed;
    const exposed = [configUrl, output.jwks_uri, output.token_endpoint, output.userinfo_endpoint].find(isPlainHttp);
    if (exposed !== undefined && configUrl.startsWith("https:"))
      throw this.#unusable(`its discovery URL uses HTTPS, but leads to ${exposed}. Set the provider's public URL to https://`);
    if (exposed !== undefined && this.#loaded === undefined) this.#runtime.log.warn(PLAIN_HTTP, { provider: this.config.name });
    return { discovery: { ...output, issuer: issuer ?? output.issuer }, keySet: await this.call("jwks_uri", output.jwks_uri) };
  }

  #unusable(why: string, oauthError?: unknown): ProviderUnusable {
    return new ProviderUnusable(`The provider ${this.config.name} cannot be used: ${why.replace(/[.?]$/, "")}.`, oauthError);
  }
}

/** A provider cannot be reached, has refused a request, or has sent something invalid. */
export class ProviderUnusable extends S3Error {
  /** The field `error` of the provider's refusal, such as "invalid_client". */
  readonly oauthError: string | undefined;

  constructor(message: string, oauthError: unknown) {
    super("IDPCommunicationError", message);
    this.oauthError = typeof oauthError === "string" ? oauthError : undefined;
  }
}

function isPlainHttp(url: string | undefined): boolean {
  return url?.startsWith("http:") === true && !isLoopback(new URL(url).hostname.replace(/^\[|\]$/g, ""));
}

async function jsonIn(pieces: AsyncIterable<Uint8Array>): Promise<unknown> {
  return parseJson(decodeText(await readAll(pieces, ANSWER_BYTES_MAX)));
}
