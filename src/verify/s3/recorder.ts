/** Sends the requests of the S3 check, each exactly once, and records what their responses claim. */
import { QdfsError } from "../../core/base/errors.ts";
import type { Clock } from "../../core/ports.ts";
import { xml } from "../../frontends/s3-protocol/xml.ts";
import type { Step } from "./features.ts";
import type { S3Operation, Value } from "./history.ts";
import { documentOf, type S3Request, type S3Response, type S3Service, s3CodeOf } from "./service.ts";

const CONTENT_BYTES_MIN = 64;
/** These statuses say that a write was not done. After any other error, it may have been. */
const REJECTED: readonly unknown[] = [401, 403, 405, 409, 429, 501];

/** A key with its history. Each of its contents also has a size of its own, by which a listing or HEAD identifies it. */
export class TrackedKey {
  readonly name: string;
  readonly operations: S3Operation[] = [];
  /** The ETag of each content, in the order in which responses have last shown them. */
  readonly etags: Map<string, string> = new Map();
  readonly #bySize = new Map<number, string>();

  constructor(name: string) {
    this.name = name;
  }

  newContent(sizeBytesMin: number): { readonly value: string; readonly body: Buffer } {
    let sizeBytes = Math.max(sizeBytesMin, CONTENT_BYTES_MIN);
    while (this.#bySize.has(sizeBytes)) sizeBytes++;
    const value = `w${this.#bySize.size + 1}`;
    this.#bySize.set(sizeBytes, value);
    return { value, body: this.#bodyOf(value, sizeBytes) };
  }

  identify(sizeBytes: number, body?: Uint8Array): string {
    const value = this.#bySize.get(sizeBytes);
    const isWritten = value !== undefined && (body === undefined || this.#bodyOf(value, sizeBytes).equals(body));
    return isWritten ? value : `${sizeBytes} bytes that nobody wrote`;
  }

  noteEtag(value: Value, etag: string | undefined): void {
    if (value === null || !etag) return;
    this.etags.delete(value);
    this.etags.set(value, etag);
  }

  #bodyOf(value: string, sizeBytes: number): Buffer {
    return Buffer.alloc(sizeBytes, `${value} ${this.name.slice(-CONTENT_BYTES_MIN / 2)}\n`);
  }
}

export interface Caller {
  readonly client: number;
  readonly endpoint: number;
  /** A write waits for this after it has uploaded its parts, so that several writes can start together. */
  readonly ready?: () => Promise<unknown>;
}

/** A request and its response, before they are interpreted. */
interface Exchange {
  readonly facts: Pick<S3Operation, "client" | "endpoint" | "callNs" | "returnNs" | "status" | "response">;
  /** The response, if it reports success. */
  readonly success?: S3Response | undefined;
  /** The S3 error code, or the code of the QdfsError if there was no response. */
  readonly code: string | undefined;
}

export class Recorder {
  readonly #service: S3Service;
  readonly #clock: Clock;
  readonly #sizeBytes: () => number;
  readonly #startMs: number;
  #lastNs = 0;

  constructor(service: S3Service, clock: Clock, sizeBytes: () => number = () => CONTENT_BYTES_MIN) {
    this.#service = service;
    this.#clock = clock;
    this.#sizeBytes = sizeBytes;
    this.#startMs = clock.monotonicMs();
  }

  /** Adds the request to the history of `key`. A listing is also added to the other keys of `directory`. */
  async perform(caller: Caller, step: Step, key: TrackedKey, directory: readonly TrackedKey[] = []): Promise<S3Operation> {
    if (step.kind === "get") return await this.#get(caller, key);
    if (step.kind === "head") return await this.#head(caller, key);
    if (step.kind === "list") return await this.#list(caller, key, directory);
    if (step.kind === "complete") return await this.#upload(caller, step, key);
    if (step.kind === "delete") return await this.#write(caller, step, key, null, { method: "DELETE", key: key.name });
    const { value, body } = key.newContent(this.#sizeBytes());
    return await this.#write(caller, step, key, value, { method: "PUT", key: key.name, body });
  }

  async #get(caller: Caller, key: TrackedKey): Promise<S3Operation> {
    const { facts, success, code } = await this.#send(caller, { method: "GET", key: key.name });
    const value = success === undefined ? null : key.identify(success.body.length, success.body);
    key.noteEtag(value, success?.headers.etag);
    return record(key, { kind: "get", value, outcome: success || code === "NoSuchKey" ? "ok" : "failed", ...facts });
  }

  async #head(caller: Caller, key: TrackedKey): Promise<S3Operation> {
    const { facts, success } = await this.#send(caller, { method: "HEAD", key: key.name });
    const length = success?.headers["content-length"];
    const value = length === undefined ? null : key.identify(Number(length));
    return record(key, { kind: "head", value, outcome: value !== null || facts.status === 404 ? "ok" : "failed", ...facts });
  }

  async #list(caller: Caller, key: TrackedKey, directory: readonly TrackedKey[]): Promise<S3Operation> {
    const query = { "list-type": "2", prefix: key.name.replace(/[^/]*$/, "") };
    const { facts, success } = await this.#send(caller, { method: "GET", key: "", query });
    const document = success && documentOf(success);
    const isComplete = document?.name === "ListBucketResult" && document.textOf("IsTruncated") !== "true";
    const sizes = new Map(document?.all("Contents").map((entry) => [entry.textOf("Key"), Number(entry.textOf("Size"))]));
    const read = (listed: TrackedKey): S3Operation => {
      const sizeBytes = sizes.get(listed.name);
      const value = sizeBytes === undefined ? null : listed.identify(sizeBytes);
      return record(listed, { kind: "list", value, outcome: isComplete || value !== null ? "ok" : "failed", ...facts });
    };
    for (const other of directory) if (other !== key) read(other);
    return read(key);
  }

  /** A multipart upload of one part. Only its completion may change the object. */
  async #upload(caller: Caller, step: Step, key: TrackedKey): Promise<S3Operation> {
    const { value, body } = key.newContent(this.#sizeBytes());
    const failed = ({ facts }: Exchange) => record(key, { kind: "complete", value, outcome: "failed", ...facts });
    const created = await this.#send(caller, { method: "POST", key: key.name, query: { uploads: "" } });
    const uploadId = created.success && documentOf(created.success)?.textOf("UploadId");
    if (!uploadId) return failed(created);
    const part = await this.#send(caller, { method: "PUT", key: key.name, query: { partNumber: "1", uploadId }, body });
    if (part.success === undefined) return failed(part);
    const parts = Buffer.from(xml("CompleteMultipartUpload", { Part: { PartNumber: 1, ETag: part.success.headers.etag } }));
    const upload = { key: key.name, query: { uploadId } };
    const operation = await this.#write(
      caller,
      step,
      key,
      value,
      { method: "POST", ...upload, body: parts },
      created.facts.callNs,
    );
    if (operation.outcome === "refused") await this.#send(caller, { method: "DELETE", ...upload });
    return operation;
  }

  async #write(
    caller: Caller,
    step: Step,
    key: TrackedKey,
    value: Value,
    request: S3Request,
    uploadNs?: number,
  ): Promise<S3Operation> {
    await caller.ready?.();
    const { kind } = step;
    const { expected, headers } = conditionOf(step, key);
    const { facts, success, code } = await this.#send(caller, { ...request, headers });
    const write = { kind, value, expected, uploadNs, ...facts };
    const etag = success && (kind === "complete" ? documentOf(success)?.textOf("ETag") : success.headers.etag);
    key.noteEtag(value, etag);
    // A completion may send the status 200 before it has a result.
    if (success && (kind !== "complete" || etag !== undefined)) return record(key, { ...write, outcome: "ok" });
    const isRefused = facts.status === 412 || code === "PreconditionFailed" || (code === "NoSuchKey" && expected !== null);
    if (isRefused && expected !== undefined) return record(key, { ...write, outcome: "refused" });
    if (code === "NODE_UNREACHABLE" || REJECTED.includes(facts.status)) return record(key, { ...write, outcome: "failed" });
    return record(key, { ...write, outcome: "unknown", returnNs: null });
  }

  async #send({ client, endpoint }: Caller, request: S3Request): Promise<Exchange> {
    const call = { client, endpoint: this.#service.endpoints[endpoint] ?? "", callNs: this.#nowNs() };
    try {
      const response = await this.#service.send(endpoint, request);
      const { status } = response;
      const code = s3CodeOf(response);
      const facts = { ...call, returnNs: this.#nowNs(), status, response: `${status} ${code?.slice(0, 100) ?? ""}`.trim() };
      return { facts, code, success: status < 300 && code === undefined ? response : undefined };
    } catch (error) {
      if (!(error instanceof QdfsError)) throw error;
      return { facts: { ...call, returnNs: this.#nowNs(), status: null, response: error.message }, code: error.code };
    }
  }

  /** Never returns the same time twice, because equal times would count as concurrent. */
  #nowNs(): number {
    this.#lastNs = Math.max(this.#lastNs + 1, Math.round((this.#clock.monotonicMs() - this.#startMs) * 1e6));
    return this.#lastNs;
  }
}

/** While no ETag of the key is known, a step with `If-Match` is sent without its condition. */
function conditionOf({ condition }: Step, key: TrackedKey): { expected?: Value; headers: Record<string, string> } {
  if (condition === "absent") return { expected: null, headers: { "if-none-match": "*" } };
  const known = condition && [...key.etags].at(condition === "first" ? 0 : -1);
  return known === undefined ? { headers: {} } : { expected: known[0], headers: { "if-match": known[1] } };
}

function record(key: TrackedKey, fields: Omit<S3Operation, "key">): S3Operation {
  const operation = { key: key.name, ...fields };
  key.operations.push(operation);
  return operation;
}
