/**
 * Serves the web console and its API. All cluster data comes through an ordinary client, so the console can do what the CLI can,
 * and any server can host it.
 */
import { codeOf, messageOf, QdfsError } from "../base/errors.ts";
import { asQdfsError } from "../buckets/bucket-error.ts";
import { Buckets } from "../buckets/buckets.ts";
import type { Client } from "../client/client.ts";
import type { Caller, Runtime } from "../ports.ts";
import { checkHost, checkOrigin, methodOf } from "./access.ts";
import type { OwnGateway } from "./call.ts";
import { CALLS } from "./calls.ts";
import { OwnKeyWatch } from "./keys.ts";
import type { Status } from "./model.ts";
import { type PageFile, pageFiles } from "./page-files.ts";
import { statusOf } from "./status.ts";

/**
 * How long the cluster status is cached. Browsers poll once a second. With many DataNodes, collecting the status takes longer, so
 * it is cached longer: it should take no more than a tenth of the server's time.
 */
const STATUS_FRESH_MS = 500;
const STATUS_FRESH_MS_MAX = 3_000;
const REST_SHARE = 10;
const CALLS_PREFIX = "/api/";
/** Shorter answers are not compressed. */
const PACKED_BYTES_MIN = 1_024;

/** Authenticates browsers. Implemented in sign-in.ts (one-time link) and key-sign-in.ts (S3 key). */
export interface Entrance {
  /** @throws QdfsError ACCESS_DENIED */
  check(request: Request): void;
  /** Answers a link that signs a browser in. */
  enter?(request: Request): Response | undefined;
  /** Who is signed in, if they can sign out. */
  readonly user?: string;
}

export interface PageServerOptions {
  readonly runtime: Runtime;
  /** Connects to the cluster when a browser first needs it. The PageServer closes the client. */
  readonly connect: () => Promise<Client>;
  /** Receives the body of a request, within the limits of the server. */
  readonly receive: (request: Request, caller: Caller) => AsyncIterable<Uint8Array>;
  /** The author to record for changes. Default: `browser@` and the caller's address. */
  readonly by?: string;
  readonly gateway?: OwnGateway;
  /** Authenticates browsers. If undefined, no sign-in is required. */
  readonly signIn?: Entrance;
  /** The allowed Host names, besides `localhost` and IP addresses. "any" is safe with a sign-in, because cookies are per host. */
  readonly names: readonly string[] | "any";
}

export class PageServer {
  readonly #options: PageServerOptions;
  readonly #names: ReadonlySet<string> | undefined;
  readonly #ownKey: OwnKeyWatch | undefined;
  #files: Promise<ReadonlyMap<string, PageFile>> | undefined;
  #client: Promise<Client> | undefined;
  #buckets: Buckets | undefined;
  #look: { readonly status: Promise<Status>; untilMs: number } | undefined;

  constructor(options: PageServerOptions) {
    this.#options = options;
    this.#ownKey = options.gateway && new OwnKeyWatch(options.gateway.accessKey, options.runtime);
    this.#names = options.names === "any" ? undefined : new Set(options.names);
  }

  /**
   * Returns undefined for requests that are not for the web console. @throws QdfsError, even for a bug, so the server survives
   */
  async answer(request: Request, caller: Caller): Promise<Response | undefined> {
    try {
      return await this.#answer(request, caller);
    } catch (thrown) {
      const error = asQdfsError(thrown);
      if (codeOf(error) !== undefined) throw error;
      this.#options.runtime.log.warn("a request of the page failed because of a bug in qdfs", { why: messageOf(error) });
      throw new QdfsError("BUG", messageOf(error));
    }
  }

  async #answer(request: Request, caller: Caller): Promise<Response | undefined> {
    const { pathname, searchParams: query } = new URL(request.url);
    const method = methodOf(request);
    if (pathname.startsWith(CALLS_PREFIX)) {
      if (this.#names) checkHost(request, this.#names);
      checkOrigin(request);
      this.#options.signIn?.check(request);
      await this.#ownKey?.check(await this.#connected());
      const name = `${method} ${pathname.slice(CALLS_PREFIX.length)}`;
      if (name === "GET status") return jsonAnswer(request, { ...(await this.#status()), user: this.#options.signIn?.user });
      const call = CALLS.get(name);
      if (call === undefined) return undefined;
      const { runtime, gateway, receive, by = `browser@${caller.address}` } = this.#options;
      const sizeBytes = Number(request.headers.get("content-length"));
      const client = await this.#connected();
      this.#buckets ??= new Buckets(client, runtime);
      const answer = await call({
        client,
        buckets: this.#buckets,
        runtime,
        gateway,
        query,
        body: receive(request, caller),
        sizeBytes,
        by,
      });
      return answer instanceof Response ? answer : jsonAnswer(request, answer);
    }
    if (method !== "GET") return undefined;
    this.#files ??= pageFiles();
    const file = (await this.#files).get(pathname);
    if (file === undefined) return undefined;
    if (this.#names) checkHost(request, this.#names);
    const entered = this.#options.signIn?.enter?.(request);
    if (entered !== undefined) return entered;
    // Prefetch the status, which the browser requests as soon as it has loaded. That request reports any failure.
    if (pathname === "/" && request.method === "GET") this.#status().catch(() => undefined);
    return packedAnswer(request, file.packed, file.headers);
  }

  async close(): Promise<void> {
    const client = await this.#client?.catch(() => undefined);
    await client?.close();
  }

  /** Connects again after a failure: the cluster may just be starting. */
  async #connected(): Promise<Client> {
    this.#client ??= this.#options.connect();
    try {
      return await this.#client;
    } catch (error) {
      this.#client = undefined;
      throw error;
    }
  }

  /** Returns the cluster status. All browsers share one cached result, and only one refresh runs at a time. */
  async #status(): Promise<Status> {
    const { clock } = this.#options.runtime;
    if (this.#look === undefined || clock.monotonicMs() >= this.#look.untilMs) {
      const beganMs = clock.monotonicMs();
      const status = this.#connected().then(async (client) => statusOf(await client.examine(0, 1)));
      const look = { status, untilMs: Number.POSITIVE_INFINITY };
      this.#look = look;
      await status.finally(() => {
        const endMs = clock.monotonicMs();
        look.untilMs = endMs + Math.min(STATUS_FRESH_MS_MAX, Math.max(STATUS_FRESH_MS, REST_SHARE * (endMs - beganMs)));
      });
    }
    return await this.#look.status;
  }
}

function jsonAnswer(request: Request, answer: object): Response {
  const plain = Buffer.from(JSON.stringify(answer));
  const headers = {
    "content-type": "application/json",
    "cache-control": "no-store",
    "x-content-type-options": "nosniff",
    "cross-origin-resource-policy": "same-origin",
  };
  return plain.length < PACKED_BYTES_MIN ? new Response(plain, { headers }) : packedAnswer(request, Bun.gzipSync(plain), headers);
}

function packedAnswer(request: Request, packed: Uint8Array<ArrayBuffer>, headers: Readonly<Record<string, string>>): Response {
  const accepts = /\bgzip\b/.test(request.headers.get("accept-encoding") ?? "");
  if (!accepts) return new Response(Bun.gunzipSync(packed), { headers });
  return new Response(packed, { headers: { ...headers, "content-encoding": "gzip" } });
}
