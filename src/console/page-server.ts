/**
 * Answers browsers: the page, and the calls that it makes. Everything about the cluster comes from a client, so the page can do
 * what the commands can, and any server can serve it.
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
 * Pages ask once a second. With many DataNodes, a look at all of them takes longer, so it is repeated less often: a page must not
 * take more than a tenth of the time of the server that shows it.
 */
const STATUS_FRESH_MS = 500;
const STATUS_FRESH_MS_MAX = 3_000;
const REST_SHARE = 10;
const CALLS_PREFIX = "/api/";
/** Shorter answers are not compressed. */
const PACKED_BYTES_MIN = 1_024;

/** Decides which browsers are answered: sign-in.ts or key-sign-in.ts. */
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
  /** Called when the first page asks. The page server closes the client. */
  readonly connect: () => Promise<Client>;
  /** Receives the body of a request, within the limits of the server. */
  readonly receive: (request: Request, caller: Caller) => AsyncIterable<Uint8Array>;
  /** Who makes the changes, if not the caller. */
  readonly by?: string;
  readonly gateway?: OwnGateway;
  /** Undefined: everybody is answered. */
  readonly signIn?: Entrance;
  /** Names of this server, besides `localhost` and its IP addresses. With a sign-in, any name is safe: it has its own cookies. */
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

  /** Undefined: this is not for the page. @throws QdfsError, even after a bug, which must not end the page's server */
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
    // The page will ask this as soon as it has loaded. If it fails, the page gets the same failure.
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

  /** All pages that are open share one look at the cluster, and a slow look is not repeated before it has ended. */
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
