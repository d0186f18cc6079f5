/**
 * Serves the web console and its API. An operator's calls use an ordinary client, so the console can do what the CLI can, and any
 * server can host it. A user's calls use the S3 gateway's authorizer and client (signed-in-user.ts).
 */

import type { Client } from "../../client/client.ts";
import { QdfsError } from "../../core/base/errors.ts";
import type { Caller, Runtime } from "../../core/ports.ts";
import { clusterAccessOf } from "../iam/owners.ts";
import type { GatewayAuthority } from "../s3/gateway/gateway.ts";
import type { RequestRecord } from "../s3/log/request-record.ts";
import { OwnKeyWatch } from "./access/keys.ts";
import { CALLS } from "./calls.ts";
import { statusOf } from "./cluster/status.ts";
import { StoreWatch } from "./cluster/store-watch.ts";
import { CALLBACK, type Status } from "./models/model.ts";
import { type PageFile, pageFiles } from "./page-files.ts";
import {
  type ConsoleRequest,
  type OwnGateway,
  operatorCall,
  type PermittedAccess,
  type UncheckedRequest,
} from "./requests/call.ts";
import { asConsoleError, rethrow, withoutClusterDetails } from "./requests/failures.ts";
import { type ConsoleLog, runLogged } from "./requests/logged-request.ts";
import { operator, type Principal } from "./requests/principal.ts";
import { Repeats } from "./requests/repeats.ts";
import { checkHost, checkOrigin, methodOf } from "./sign-in/access.ts";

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

/** Authenticates browsers. Implemented in sign-in.ts (one-time link) and shared-sign-in.ts (key or identity provider). */
export interface Entrance {
  /** Returns the user who is signed in, or undefined for an operator. @throws QdfsError ACCESS_DENIED */
  check(request: Request, address: string, record?: RequestRecord): Promise<Principal | undefined> | undefined;
  /** Answers a link that signs a browser in. */
  enter?(request: Request): Response | undefined;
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
  /** The gateway beside the console. */
  readonly authority?: GatewayAuthority;
  /** Authenticates browsers. If undefined, no sign-in is required. */
  readonly signIn?: Entrance;
  /** Undefined: requests are not logged, or the caller of `answer` logs them. */
  readonly logging?: ConsoleLog | undefined;
  /** The allowed Host names, besides `localhost` and IP addresses. "any" is safe with a sign-in, because cookies are per host. */
  readonly names: readonly string[] | "any";
}

export class PageServer {
  readonly #options: PageServerOptions;
  readonly #names: ReadonlySet<string> | undefined;
  readonly #ownKey: OwnKeyWatch | undefined;
  readonly #store: StoreWatch;
  readonly #repeats: Repeats;
  readonly #statusCall = operatorCall(async ({ gateway }) => ({ ...(await this.#status()), user: gateway?.accessKey }));
  #files: Promise<ReadonlyMap<string, PageFile>> | undefined;
  #client: Promise<Client> | undefined;
  #access: PermittedAccess | undefined;
  #look: { readonly status: Promise<Status>; untilMs: number } | undefined;

  constructor(options: PageServerOptions) {
    this.#options = options;
    this.#ownKey = options.gateway && new OwnKeyWatch(options.gateway.accessKey, options.runtime);
    this.#store = new StoreWatch(options.runtime);
    this.#repeats = new Repeats(options.runtime);
    this.#names = options.names === "any" ? undefined : new Set(options.names);
  }

  /**
   * Returns undefined for requests that are not for the web console. @throws QdfsError, even for a bug, so the server survives
   */
  async answer(request: Request, caller: Caller, record?: RequestRecord): Promise<Response | undefined> {
    const { logging, runtime, authority } = this.#options;
    const run = (own?: RequestRecord) =>
      this.#answer(request, caller, own).catch((thrown: unknown) =>
        rethrow(thrown, runtime.log, authority?.owners.gateway.client.map),
      );
    return await (logging === undefined ? run(record) : runLogged(logging, request, caller.address, run));
  }

  async #answerCall(request: Request, caller: Caller, record?: RequestRecord): Promise<Response | undefined> {
    const { runtime, gateway, receive, signIn, authority, by = `browser@${caller.address}` } = this.#options;
    const { pathname, searchParams: query } = new URL(request.url);
    if (this.#names) checkHost(request, this.#names);
    checkOrigin(request);
    const user = await signIn?.check(request, caller.address, record);
    if (record !== undefined && signIn !== undefined) record.who ??= by;
    if (user === undefined) await this.#ownKey?.check(await this.#connected());
    const name = `${methodOf(request)} ${pathname.slice(CALLS_PREFIX.length)}`;
    const call = name === "GET status" ? this.#statusCall : CALLS.get(name);
    if (call === undefined) return undefined;
    const principal = user ?? operator(() => this.#ownAccess(), by, gateway);
    const own = async (): Promise<ConsoleRequest> => ({ ...consoleRequest, authority, ...(await this.#ownAccess()) });
    const consoleRequest: UncheckedRequest = {
      runtime,
      gateway: principal.gateway,
      hasDirectory: authority?.callers.ldap && true,
      rights: principal.rights,
      by: principal.by,
      record,
      query,
      headers: request.headers,
      signal: request.signal,
      body: receive(request, caller),
      sizeBytes: Number(request.headers.get("content-length")),
      permit: async (...needs) => {
        try {
          return { ...consoleRequest, authority, ...(await principal.accessFor(needs)) };
        } catch (thrown) {
          throw asConsoleError(thrown);
        }
      },
      asOperator: async () => {
        if (user !== undefined) throw new QdfsError("ACCESS_DENIED", "Only the root key may do this.");
        return await own();
      },
      settingsChanged: async () => {
        this.#store.settingsChanged();
        this.#access?.buckets.forgetAll();
        this.#access?.policies.forgetAll();
        await authority?.settingsChanged();
      },
    };
    const run = (): Promise<object> => call.run(consoleRequest, own);
    const answer = await this.#repeats.once(name, consoleRequest, run).catch((thrown: unknown) => {
      throw user === undefined ? thrown : withoutClusterDetails(thrown);
    });
    return answer instanceof Response ? answer : jsonAnswer(request, answer);
  }

  async #answer(request: Request, caller: Caller, record?: RequestRecord): Promise<Response | undefined> {
    const { pathname } = new URL(request.url);
    if (pathname.startsWith(CALLS_PREFIX)) {
      this.#options.runtime.rest.use("a request of the web console");
      const release = this.#options.authority?.owners.gateway.client.cacheGroup?.hold();
      return await this.#answerCall(request, caller, record).finally(release);
    }
    if (methodOf(request) !== "GET") return undefined;
    this.#files ??= pageFiles();
    const file = (await this.#files).get(pathname === `/${CALLBACK}` ? "/" : pathname);
    if (file === undefined) return undefined;
    if (this.#names) checkHost(request, this.#names);
    const entered = this.#options.signIn?.enter?.(request);
    if (entered !== undefined) return entered;
    // Prefetch the status, which the browser requests as soon as it has loaded. That request reports any failure.
    if (pathname === "/" && request.method === "GET") this.#status().catch(() => undefined);
    return packedAnswer(request, file.packed, file.headers);
  }

  async close(): Promise<void> {
    await this.#options.logging?.log.flush();
    const client = await this.#client?.catch(() => undefined);
    await client?.close();
  }

  async #ownAccess(): Promise<PermittedAccess> {
    const client = await this.#connected();
    this.#access ??= { ...clusterAccessOf(client, this.#options.runtime), requireJudged: () => {} };
    return this.#access;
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
      const status = this.#connected().then(async (client) => {
        const examined = await client.examine(0, 1);
        return statusOf({ ...examined, ...this.#store.latest(client, examined) });
      });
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
  return plain.length < PACKED_BYTES_MIN ? withLength(plain, headers) : packedAnswer(request, Bun.gzipSync(plain), headers);
}

function packedAnswer(request: Request, packed: Uint8Array<ArrayBuffer>, headers: Readonly<Record<string, string>>): Response {
  const accepts = /\bgzip\b/.test(request.headers.get("accept-encoding") ?? "");
  if (!accepts) return withLength(Bun.gunzipSync(packed), headers);
  return withLength(packed, { ...headers, "content-encoding": "gzip" });
}

/** The access log reads the length from the header. */
function withLength(body: Uint8Array<ArrayBuffer>, headers: Readonly<Record<string, string>>): Response {
  return new Response(body, { headers: { ...headers, "content-length": String(body.length) } });
}
