/**
 * Keeps HTTP caches from answering in place of an S3 service. There are three defences, because caches differ:
 *
 * 1. Request headers forbid a stored answer. Forward proxies obey them, but reverse proxies and CDNs usually do not.
 * 2. Each request has a new URL. S3 ignores parameters that begin with `x-`, but some services refuse them.
 * 3. An answer that looks stored is requested again. The service gives each request a new ID, and a cache repeats the old one.
 */
import { randomUUID } from "node:crypto";
import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import type { QdfsError } from "../../core/base/errors.ts";
import { isSameEtag, parseEtag } from "./etag.ts";

/** These must not be signed, because proxies rewrite them. */
export const NO_CACHE_HEADERS: Readonly<Record<string, string>> = { "cache-control": "no-cache, no-store", pragma: "no-cache" };

const NONCE_PARAMETER = "x-qdfs-nonce";
const CACHE_STATUS_HEADER = /(^|-)cache(-status)?$/;
/** These S3 error codes have the status 400, but say nothing about the URL. */
const UNRELATED_TO_URL = /Token|Authorization|Timeout/;

export interface Reply {
  readonly answer: IncomingMessage;
  /** Set if the answer is an error. Its body has then been read. */
  readonly refusal?: QdfsError;
}

/** What a listing has said about the requested object. */
export interface ListedState {
  readonly etag: string;
  readonly modifiedAt?: string | undefined;
}

type Send = (path: string) => Promise<Reply>;

export class CacheGuard {
  /** Whether the service accepts the nonce, for each kind of request for which that is known. */
  readonly #acceptsNonce = new Map<string, boolean>();
  /** The first two request IDs. Some services send none, or always the same. */
  readonly #requestIds = new Set<string>();

  /** Sends a GET, and returns undefined if only a cache answers it. */
  async fetch(path: string, send: Send, listed?: ListedState): Promise<Reply | undefined> {
    const first = await this.#sendUnique(path, send);
    const firstId = this.#noteRequestId(first.answer);
    if (countCacheSigns(first.answer.headers) === 0 && !contradicts(first.answer, listed)) return first;
    first.answer.destroy();
    const second = await this.#sendUnique(path, send);
    const { answer } = second;
    const secondId = this.#noteRequestId(answer);
    const signs = countCacheSigns(answer.headers);
    const hasUsableIds = secondId !== undefined && this.#requestIds.size > 1;
    // With both signs, a new ID only means that another server of a CDN has answered with its own copy.
    const isStored = hasUsableIds ? secondId === firstId || signs === 2 : signs > 0 || predates(answer, listed);
    if (!isStored) return second;
    answer.destroy();
    return undefined;
  }

  async #sendUnique(path: string, send: Send): Promise<Reply> {
    const kind = kindOf(path);
    if (this.#acceptsNonce.get(kind) === false) return await send(path);
    const unique = await send(`${path}${path.includes("?") ? "&" : "?"}${NONCE_PARAMETER}=${randomUUID()}`);
    if (unique.refusal === undefined) this.#acceptsNonce.set(kind, true);
    if (this.#acceptsNonce.get(kind) === true || !mayRefuseNonce(unique)) return unique;
    const plain = await send(path);
    if (plain.refusal === undefined && !this.#acceptsNonce.has(kind)) this.#acceptsNonce.set(kind, false);
    return plain;
  }

  #noteRequestId({ headers }: IncomingMessage): string | undefined {
    const id = headers["x-amz-request-id"]?.toString();
    if (id !== undefined && this.#requestIds.size < 2) this.#requestIds.add(id);
    return id;
  }
}

/** The path without its key and the values of its parameters. A service may refuse the nonce only in some operations. */
function kindOf(path: string): string {
  return path.replace(/^(\/[^/?]*\/)[^?]*/, "$1").replace(/=[^&]*/g, "");
}

function mayRefuseNonce({ answer: { statusCode }, refusal }: Reply): boolean {
  return statusCode === 501 || (statusCode === 400 && !UNRELATED_TO_URL.test(String(refusal?.details.s3Code)));
}

/**
 * The signs are an age and a reported hit. Neither is proof alone: a proxy with a fast clock gives new answers an age, and a
 * service may report hits of its own, consistent cache.
 */
function countCacheSigns(headers: IncomingHttpHeaders): number {
  const isHit = Object.entries(headers).some(
    ([name, value]) =>
      CACHE_STATUS_HEADER.test(name) && !name.startsWith("x-amz-meta-") && /\bhit\b|^stale|^updating/i.test(String(value)),
  );
  return Number(isHit) + Number(Number(headers.age) > 0);
}

/** Such an answer is either old, or the object has changed since the listing. */
function contradicts({ statusCode, headers }: IncomingMessage, listed: ListedState | undefined): boolean {
  if (listed === undefined) return false;
  const etag = parseEtag(headers.etag);
  return statusCode === 404 || (etag !== "" && listed.etag !== "" && !isSameEtag(etag, listed.etag));
}

/** Whether the answer has other content than was listed, from an earlier time. Last-Modified has only whole seconds. */
function predates(answer: IncomingMessage, listed: ListedState | undefined): boolean {
  const earlierByMs = Date.parse(listed?.modifiedAt ?? "") - Date.parse(answer.headers["last-modified"] ?? "");
  return contradicts(answer, listed) && earlierByMs >= 1_000;
}
