/** Runs the operations of the bench against an S3 service. Paths are keys, and the endpoints take turns as the nodes. */
import { AssertionFailed, codeOf, messageOf, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { brokenListing, MARKER, parseObjectsPage } from "../../frontends/s3-client/listing.ts";
import type { Precondition } from "../check/history.ts";
import { failureOfResponse, type RemoteService } from "../s3/remote-service.ts";
import { documentOf, type S3Request, type S3Response, s3CodeOf } from "../s3/service.ts";
import type { BenchTarget, ChangeReceipt, DownloadReceipt, S3Description } from "./target.ts";

/** A listing of the largest run has this many pages of 100 keys. */
const PAGES_MAX = 100_000;

export class S3Target implements BenchTarget {
  readonly releasesContents = true;
  readonly #service: RemoteService;
  readonly #unsignedPayload: boolean;
  /** The latest ETag that was seen for each key. S3 has no version numbers, so a replace requires this ETag. */
  readonly #etags = new Map<Path, string | undefined>();
  #turn = 0;

  constructor(service: RemoteService, { unsignedPayload }: { readonly unsignedPayload: boolean }) {
    this.#unsignedPayload = unsignedPayload;
    this.#service = service;
  }

  async describe(): Promise<S3Description> {
    const { endpoints, bucket, prefix } = this.#service;
    return { s3: { endpoints, bucket }, nodes: endpoints, directory: prefix.slice(0, -1) };
  }

  async put(key: Path, body: Uint8Array, precondition?: Precondition): Promise<ChangeReceipt> {
    const headers = precondition && (await this.#conditionOf(key, precondition));
    const { node } = await this.#send({ method: "PUT", key, headers, body, unsignedPayload: this.#unsignedPayload });
    return { version: null, node };
  }

  async remove(key: Path): Promise<ChangeReceipt> {
    const { node } = await this.#send({ method: "DELETE", key });
    return { version: null, node };
  }

  restore(): Promise<ChangeReceipt> {
    throw new AssertionFailed("a plan for S3 has no restores");
  }

  async get(key: Path): ReturnType<BenchTarget["get"]> {
    const { node, body } = await this.#send({ method: "GET", key });
    return { version: null, node, bytes: body };
  }

  async download(key: Path): Promise<DownloadReceipt> {
    let sizeBytes = 0;
    const onDiscarded = (pieceBytes: number): void => {
      sizeBytes += pieceBytes;
    };
    const { node } = await this.#send({ method: "GET", key, onDiscarded });
    return { node, sizeBytes };
  }

  /** A listing of everything covers only the run's prefix. */
  async list(directory: Path, node: string | null, each: (path: Path, version: number) => void): Promise<boolean> {
    const prefix = directory.startsWith(this.#service.prefix) ? `${directory}/` : this.#service.prefix;
    const first = { "list-type": "2", "encoding-type": "url", prefix };
    let query: S3Request["query"] = first;
    for (let pages = 0; pages < PAGES_MAX; pages++) {
      const page = documentOf(await this.#send({ method: "GET", key: "", query }, node));
      if (page === undefined) throw brokenListing("it is not XML");
      const { objects, next } = parseObjectsPage(page, prefix);
      for (const { key } of objects) each(key, 0);
      if (next === undefined) return true;
      const { "list-type": _, ...version1 } = first;
      query = { ...(next.startsWith(MARKER) ? version1 : first), ...Object.fromEntries(new URLSearchParams(next)) };
    }
    throw brokenListing("it does not end");
  }

  async #conditionOf(key: Path, precondition: Precondition): Promise<Record<string, string>> {
    if ("absent" in precondition) return { "if-none-match": "*" };
    const etag = this.#etags.get(key) ?? (await this.#send({ method: "HEAD", key })).headers.etag;
    if (etag === undefined) throw new QdfsError("NODE_UNREACHABLE", `${key}: the service sends no ETag`);
    return { "if-match": etag };
  }

  /** Resolves only with a successful response. */
  async #send(request: S3Request, chosen: string | null = null): Promise<S3Response & { readonly node: string }> {
    const { endpoints } = this.#service;
    const endpoint = chosen === null ? this.#turn++ % endpoints.length : endpoints.indexOf(chosen);
    const isRead = request.method === "GET" || request.method === "HEAD";
    const response = await this.#service.send(endpoint, request).catch((error: unknown) => {
      throw isRead && codeOf(error) === "OUTCOME_UNKNOWN" ? new QdfsError("NODE_SILENT", messageOf(error)) : error;
    });
    this.#etags.set(request.key, response.status === 200 ? response.headers.etag : undefined);
    if (response.status >= 300) throw failureOf(request, response, isRead);
    return { ...response, node: endpoints[endpoint] ?? "" };
  }
}

function failureOf({ key, headers = {} }: S3Request, response: S3Response, isRead: boolean): QdfsError {
  const failure = failureOfResponse(response, key || "the listing");
  const { status } = response;
  const s3Code = s3CodeOf(response);
  if (status === 412 || s3Code === "ConditionalRequestConflict")
    return new QdfsError("if-match" in headers ? "VERSION_DIFFERS" : "ALREADY_EXISTS", failure.message);
  // NOT_FOUND would count as a refusal because of the object's state, and not as an error.
  if (s3Code === "NoSuchBucket") return new QdfsError("NODE_UNREACHABLE", failure.message);
  if (status === 501) return new QdfsError("NOT_ALLOWED", failure.message);
  return status >= 500 && !isRead ? new QdfsError("OUTCOME_UNKNOWN", failure.message) : failure;
}
