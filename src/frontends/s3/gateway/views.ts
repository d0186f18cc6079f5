/**
 * Serves the past of a bucket with `--keep` as a read-only bucket (buckets/view-name.ts). The name is split once, after the
 * signature has been checked, so that policies, handlers and logs see the real bucket and a time. A view answers exactly or
 * fails, because sync tools delete their own files when they are told that an object is missing.
 */
import { codeOf } from "../../../core/base/errors.ts";
import { uriEncoded } from "../../../core/base/uri.ts";
import { BucketError } from "../../../core/bucket-settings/bucket-error.ts";
import { type Exactness, exactnessAt, type WindowClocks } from "../../../core/cluster/retention/window.ts";
import { SETTINGS_KNOWN_MS } from "../../../core/limits.ts";
import type { Runtime } from "../../../core/ports.ts";
import { RecentValues } from "../../buckets/recent.ts";
import { NULL } from "../../buckets/versions.ts";
import { isViewName, parseViewName, type View } from "../../buckets/view-name.ts";
import { Windows } from "../../buckets/windows.ts";
import { type OperationRequest, usedHeader, usedParameter } from "../../iam/needs.ts";
import type { ClusterAccess } from "../../iam/owners.ts";
import type { Signer } from "../../iam/sessions.ts";
import type { S3Request } from "../../s3-protocol/request.ts";
import { invalidValue, S3Error } from "../../s3-protocol/s3-error.ts";
import { copySource, nameOf, type Target } from "../../s3-protocol/target.ts";
import type { RequestRecord } from "../log/request-record.ts";

const SOURCE = "x-amz-copy-source";

/** All that a view allows, besides being the source of a copy. */
const READS: ReadonlySet<string> = new Set([
  ...["HeadBucket", "GetBucketLocation", "GetBucketVersioning", "ListObjects", "ListObjectsV2", "ListObjectVersions"],
  ...["GetObject", "HeadObject", "GetObjectAttributes", "GetObjectTagging"],
]);

/** A view has no versioning, and its objects do not expire. */
const HIDDEN_HEADERS: readonly string[] = ["x-amz-version-id", "x-amz-expiration"];

/** False for nearly all requests, which then need no `Views.resolve`. */
export function mayNameView(call: OperationRequest): boolean {
  return isViewName(call.request.bucket) || usedHeader(call, SOURCE) !== undefined;
}

export function headersOfView(headers: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !HIDDEN_HEADERS.includes(name)));
}

export class Views {
  readonly #access: ClusterAccess;
  readonly #windows: Windows;
  readonly #existing: RecentValues<boolean>;
  readonly #clocks: RecentValues<WindowClocks>;
  readonly #clock: Runtime["clock"];
  #lastAnswer: { readonly clocks: WindowClocks; readonly untilMs: number } | undefined;

  /** `access` has the rights of the gateway. */
  constructor(access: ClusterAccess, runtime: Runtime) {
    this.#access = access;
    this.#clock = runtime.clock;
    this.#windows = new Windows(access.client, runtime, access.buckets);
    this.#existing = new RecentValues(runtime.clock, SETTINGS_KNOWN_MS, access.client.cacheGroup);
    this.#clocks = new RecentValues(runtime.clock, SETTINGS_KNOWN_MS);
  }

  /** Replaces the name of a view with its bucket and time. @throws S3Error AccessDenied, InvalidArgument, InvalidBucketName */
  async resolve(call: OperationRequest, record: RequestRecord | undefined): Promise<S3Request> {
    const { request, operation } = call;
    const view = operation.name === "CreateBucket" ? undefined : await this.#viewNamed(request.bucket);
    if (view === undefined) return usedHeader(call, SOURCE) === undefined ? request : await this.#resolveSource(request, record);
    if (record !== undefined) Object.assign(record, view);
    if (!READS.has(operation.name))
      throw new S3Error("AccessDenied", `This is a read-only view of a bucket's past. It does not allow ${operation.name}.`);
    requireNullVersion(usedParameter(call, "versionId"));
    return { ...request, ...view, query: new Map([...request.query].filter(([name]) => name !== "versionId")) };
  }

  async #resolveSource(request: S3Request, record: RequestRecord | undefined): Promise<S3Request> {
    const { bucket, key, versionId } = copySource({ request });
    const view = await this.#viewNamed(bucket);
    if (view === undefined) return request;
    const source = nameOf({ bucket: view.bucket, key });
    if (record !== undefined) Object.assign(record, { source, atMs: view.atMs });
    requireNullVersion(versionId);
    return { ...request, sourceAtMs: view.atMs, headers: new Map(request.headers).set(SOURCE, uriEncoded(source, "/")) };
  }

  /** The real bucket that a name refers to. */
  async bucketBehind(name: string): Promise<string> {
    return (parseViewName(name) && (await this.#viewNamed(name)))?.bucket ?? name;
  }

  /** An old store may have a bucket with such a name, which stays what it is. */
  async #viewNamed(name: string): Promise<View | undefined> {
    if (!isViewName(name) || (await this.#existing.get(name, () => this.#exists(name)))) return undefined;
    const view = parseViewName(name);
    if (view !== undefined) return view;
    throw new S3Error("InvalidBucketName", "The name of this view does not end in a valid time.", { BucketName: name });
  }

  async #exists(name: string): Promise<boolean> {
    try {
      await this.#access.buckets.require(name);
      return true;
    } catch (error) {
      // A gateway that is limited to some buckets does not serve any other.
      if ((error instanceof BucketError && error.code === "NoSuchBucket") || codeOf(error) === "ACCESS_DENIED") return false;
      throw error;
    }
  }

  /**
   * Runs a read. If its target is in a view, the outcome counts only if the time is in the window before and after the read.
   * @throws S3Error InvalidRequest: it is not
   */
  reading<Result>({ bucket, atMs }: Target, signer: Signer | undefined, read: () => Promise<Result>): Promise<Result> {
    return atMs === undefined ? read() : this.#readInWindow({ bucket, atMs }, signer, read);
  }

  async #readInWindow<Result>(view: View, signer: Signer | undefined, read: () => Promise<Result>): Promise<Result> {
    await this.#requireExact(view);
    // A window can reach back to an earlier bucket of this name, which may have been somebody else's.
    if (signer?.caller.kind === "user" && view.atMs < (await this.#access.buckets.require(view.bucket)).createdAtMs)
      throw new S3Error("AccessDenied", "The bucket was created after that time.");
    try {
      return await read();
    } catch (error) {
      if (codeOf(error) !== "NOT_FOUND") throw error;
      throw new S3Error("SlowDown", "The version of that time was moved or removed while it was being read. Please try again.");
    } finally {
      await this.#requireExact(view);
    }
  }

  async #requireExact(view: View): Promise<void> {
    let exactness = await this.#exactness(view);
    if (!exactness.isExact) {
      this.#clocks.forgetAll(); // the cached times may be from just before the time of the view
      this.#lastAnswer = undefined;
      exactness = await this.#exactness(view);
    }
    if (exactness.isExact) return;
    const message = `There is no view at ${new Date(view.atMs).toISOString()}: ${exactness.why}.`;
    throw new S3Error("InvalidRequest", message, { BucketName: view.bucket });
  }

  /** A DataNode that hangs delays each answer by seconds. So an answer serves until the next one can be expected. */
  #recentClocks(): WindowClocks | Promise<WindowClocks> {
    const nowMs = this.#clock.monotonicMs();
    const next = this.#clocks.get("", async () => {
      const clocks = await this.#access.client.clocks();
      const tookMs = this.#clock.monotonicMs() - nowMs;
      this.#lastAnswer = { clocks, untilMs: nowMs + Math.max(SETTINGS_KNOWN_MS, 2 * tookMs) };
      return clocks;
    });
    return this.#lastAnswer !== undefined && nowMs < this.#lastAnswer.untilMs ? this.#lastAnswer.clocks : next;
  }

  async #exactness({ bucket, atMs }: View): Promise<Exactness> {
    const { client } = this.#access;
    const clocks = await this.#recentClocks();
    const fastestMs = Math.max(clocks.fastestMs, client.timeMs());
    return exactnessAt(await this.#windows.facts(bucket, { ...clocks, fastestMs }), atMs);
  }
}

function requireNullVersion(versionId: string | undefined): void {
  if (versionId !== undefined && versionId !== NULL) throw invalidValue("versionId", versionId);
}
