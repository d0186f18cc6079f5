/** Sends the requests of a run to the endpoints of an S3 service, and afterwards removes what they have written. */

import { inParallel } from "../../core/base/concurrency/parallel.ts";
import { backoff, deadline, retry } from "../../core/base/concurrency/retry.ts";
import { assert, codeOf, isOperatingFailure, messageOf, QdfsError } from "../../core/base/errors.ts";
import { uriEncoded } from "../../core/base/uri.ts";
import type { Runtime } from "../../core/ports.ts";
import { Connection, type ConnectionOptions, refusalIn, refusalOf, wrongAnswer } from "../../frontends/s3-client/connection.ts";
import type { RemoteObject } from "../../frontends/s3-client/listing.ts";
import { RemoteBucket } from "../../frontends/s3-client/remote-bucket.ts";
import { documentOf, type S3Request, type S3Response, type S3Service } from "./service.ts";

export interface RemoteServiceOptions extends Omit<ConnectionOptions, "endpoint"> {
  readonly runtime: Pick<Runtime, "clock" | "random" | "timers">;
  readonly endpoints: readonly URL[];
  readonly bucket: string;
  readonly prefix: string;
  /** The timeout of one request, including the body of its response. */
  readonly timeoutMs: number;
}

type IsOwn = (key: string) => boolean;

const DELETES_IN_FLIGHT = 16;
/** A pass of the cleanup gives up after this many deletes without a response. */
const UNANSWERED_DELETES_MAX = 64;
/** Each pass of the cleanup lists the prefix, and removes what it finds. The last one must find nothing. */
const CLEANUP_PASSES_MAX = 6;
/** During the cleanup, a request without a response is repeated within these limits. */
const REPEAT = { tries: 6, withinMs: 10_000, pauseMs: 100, pauseMaxMs: 2_000 } as const;
/** The statuses with which services refuse a kind of listing that they lack, or that the key may not use. */
const NO_SUCH_LISTING: readonly unknown[] = [400, 403, 405, 501];

export class RemoteService implements S3Service {
  readonly endpoints: readonly string[];
  readonly bucket: string;
  readonly prefix: string;
  readonly #options: RemoteServiceOptions;
  readonly #connections: readonly Connection[];
  readonly #written = new Set<string>();
  /** The keys for which a multipart upload may have begun. */
  readonly #uploaded = new Set<string>();

  constructor(options: RemoteServiceOptions) {
    assert(options.prefix.endsWith("/"), "a run has a prefix of its own");
    this.endpoints = options.endpoints.map(({ href }) => href.replace(/\/$/, ""));
    this.bucket = options.bucket;
    this.prefix = options.prefix;
    this.#options = options;
    this.#connections = options.endpoints.map((endpoint) => new Connection({ ...options, endpoint }));
  }

  async send(endpoint: number, { method, key, query = {}, ...rest }: S3Request): Promise<S3Response> {
    const connection = this.#connections[endpoint];
    assert(connection !== undefined, "the endpoint exists");
    assert(key === "" ? method === "GET" : key.startsWith(this.prefix), "a run touches only its own prefix");
    if (method !== "GET" && method !== "HEAD") this.#written.add(key);
    if (method === "POST") this.#uploaded.add(key);
    const parameters = Object.entries(query).map(([name, value]) => `${name}=${uriEncoded(value)}`);
    const name = uriEncoded(key === "" ? this.bucket : `${this.bucket}/${key}`, "/");
    const path = parameters.length === 0 ? `/${name}` : `/${name}?${parameters.join("&")}`;
    return await connection.exchange({ method, path, ...rest }, this.#options.timeoutMs);
  }

  /** Like `send`, for a request that does no harm if it arrives twice. */
  async #sendRetrying(endpoint: number, request: S3Request): Promise<S3Response> {
    const { runtime } = this.#options;
    const isLate = deadline(runtime.clock, REPEAT.withinMs);
    const policy = {
      limit: (tries: number) => tries >= REPEAT.tries || (tries > 1 && isLate()),
      on: (error: unknown) => codeOf(error) === "OUTCOME_UNKNOWN" || codeOf(error) === "NODE_UNREACHABLE",
      between: backoff(runtime, REPEAT.pauseMs, REPEAT.pauseMaxMs),
    };
    return await retry(policy, () => this.send(endpoint, request));
  }

  /** Writes nothing. @throws QdfsError unless every endpoint shows the prefix as empty, and new objects will not be locked */
  async requireUsable(): Promise<void> {
    for (const index of this.endpoints.keys()) {
      const isUsed = await this.#hasObjects(index).catch((error: unknown) => {
        throw codeOf(error) === "OUTCOME_UNKNOWN" ? new QdfsError("NODE_SILENT", messageOf(error)) : error;
      });
      if (isUsed) throw new QdfsError("ALREADY_EXISTS", `${this.bucket}/${this.prefix} is not empty`);
    }
    const lock = documentOf(await this.send(0, { method: "GET", key: "", query: { "object-lock": "" } }));
    if (lock?.first("Rule")?.first("DefaultRetention") === undefined) return;
    const message = `the bucket ${this.bucket} has a default retention, so the objects of a run could not be deleted`;
    throw new QdfsError("BAD_USAGE", `${message}; use another bucket`);
  }

  async #hasObjects(endpoint: number): Promise<boolean> {
    const what = `${this.endpoints[endpoint]}/${this.bucket}`;
    const response = await this.send(endpoint, { method: "GET", key: "", query: { "list-type": "2", prefix: this.prefix } });
    if (response.status !== 200) throw failureOfResponse(response, what);
    const page = documentOf(response);
    if (page?.name !== "ListBucketResult") throw wrongAnswer(`${what}: the answer is not the XML of an S3 service`);
    return page.first("Contents") !== undefined;
  }

  /**
   * Removes the versions, delete markers and unfinished uploads of the run's keys. It uses every endpoint that responds, because
   * the endpoints of a faulty service may list different objects.
   * @param isOwn selects the keys; by default, they are those that `send` has tried to change
   * @throws QdfsError unless a listing has shown that nothing is left
   */
  async cleanup(isOwn: IsOwn = (key) => this.#written.has(key)): Promise<void> {
    const silent: unknown[] = [];
    const failures: unknown[] = [];
    for (const [index, endpoint] of this.#options.endpoints.entries()) {
      let responds = false;
      try {
        // The listings below are retried for minutes, so one request finds out first whether the endpoint responds.
        await this.#sendRetrying(index, { method: "GET", key: "", query: { location: "" } });
        responds = true;
        await this.#cleanupAt(index, new RemoteBucket({ ...this.#options, endpoint }), isOwn);
      } catch (error) {
        if (!isOperatingFailure(error)) throw error;
        (responds ? failures : silent).push(error);
      }
    }
    if (failures.length === 0 && silent.length < this.endpoints.length) return;
    const [failure] = [...failures, ...silent];
    const message = `objects of this run may be left under ${this.bucket}/${this.prefix}: ${messageOf(failure)}`;
    throw new QdfsError(codeOf(failure) ?? "BUG", message);
  }

  async #cleanupAt(endpoint: number, remote: RemoteBucket, isOwn: IsOwn): Promise<void> {
    const refusal = await refusalOfVersions(remote, this.prefix);
    const mayHideVersions = refusalIn(refusal).status === 403;
    let failure: unknown = new QdfsError("OUTCOME_UNKNOWN", "they are still listed after they were deleted");
    for (let pass = 0; pass < CLEANUP_PASSES_MAX; pass++) {
      let found = 0;
      let unanswered = 0;
      const remove = async (request: S3Request): Promise<void> => {
        found++;
        const response = await this.#sendRetrying(endpoint, request).catch((error: unknown) => {
          if (codeOf(error) !== "OUTCOME_UNKNOWN" || ++unanswered > UNANSWERED_DELETES_MAX) throw error;
        });
        if (response === undefined) return;
        if (mayHideVersions && response.headers["x-amz-delete-marker"] === "true")
          throw new QdfsError("NOT_ALLOWED", "the bucket is versioned, and the key lacks s3:ListBucketVersions");
        if (response.status >= 300 && response.status !== 404) failure = failureOfResponse(response, request.key);
      };
      // The objects are deleted even if the uploads cannot be listed, which takes a permission of its own.
      const aborts = await this.#aborts(endpoint).catch((error: unknown) => {
        if (!isOperatingFailure(error)) throw error;
        failure = error;
      });
      for (const abort of aborts ?? []) await remove(abort);
      const deletes = deletesOf(remote.list(this.prefix, refusal === undefined), isOwn, pass);
      await inParallel(deletes, { count: DELETES_IN_FLIGHT, weight: 0 }, () => 0, remove);
      if (found === 0 && aborts !== undefined) return;
    }
    throw failure;
  }

  /** Asks for each key, because MinIO lists uploads only by their full key. */
  async #aborts(endpoint: number): Promise<readonly S3Request[]> {
    const aborts: S3Request[] = [];
    for (const key of this.#uploaded) {
      const response = await this.#sendRetrying(endpoint, { method: "GET", key: "", query: { uploads: "", prefix: key } });
      if (response.status === 501) break;
      if (response.status !== 200) throw failureOfResponse(response, "the listing of unfinished uploads");
      const uploads = documentOf(response)?.all("Upload") ?? [];
      for (const upload of uploads.filter((node) => node.textOf("Key") === key))
        aborts.push({ method: "DELETE", key, query: { uploadId: upload.textOf("UploadId") ?? "" } });
    }
    return aborts;
  }
}

/** The error for a response with an unwanted status. `what` begins its message. */
export function failureOfResponse(response: S3Response, what: string): QdfsError {
  return refusalOf(response.status, response.headers, documentOf(response), what);
}

/** Returns why the service does not list versions, or undefined if it does. */
async function refusalOfVersions(remote: RemoteBucket, prefix: string): Promise<unknown> {
  try {
    for await (const _ of remote.list(prefix, true)) break;
    return undefined;
  } catch (error) {
    if (NO_SUCH_LISTING.includes(refusalIn(error).status)) return error;
    throw error;
  }
}

async function* deletesOf(
  listing: AsyncIterable<readonly RemoteObject[]>,
  isOwn: IsOwn,
  pass: number,
): AsyncGenerator<S3Request> {
  for await (const versions of listing) {
    for (const { key, versionId } of versions.filter((version) => isOwn(version.key))) {
      // A plain delete needs fewer permissions. If versioning is suspended, it leaves a marker for the next pass.
      const isPlain = versionId === undefined || (versionId === "null" && pass === 0);
      yield { method: "DELETE", key, query: isPlain ? {} : { versionId } };
    }
  }
}
