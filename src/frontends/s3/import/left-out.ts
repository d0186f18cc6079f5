/**
 * Fetches the objects that a move has left out (buckets/left-out.ts) from the running MinIO. Each version is stored on the
 * condition that the object's mark is unchanged, and sets the mark to its own origin. The last version drops the mark. So an
 * interrupted fetch resumes after the last stored version, and two fetches at the same time store nothing twice.
 */

import type { Client } from "../../../client/client.ts";
import { NOTHING_FETCHED } from "../../../client/files/left-out.ts";
import { inParallel } from "../../../core/base/concurrency/parallel.ts";
import { codeOf, QdfsError, withDetails } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import { ifFound } from "../../../core/base/if-found.ts";
import { typedName } from "../../../core/base/path.ts";
import { RUN_AGAIN } from "../../../core/base/reporter.ts";
import { shellCommand } from "../../../core/base/shell.ts";
import { Buckets } from "../../buckets/buckets.ts";
import { LeftOutRecord } from "../../buckets/left-out.ts";
import { NULL } from "../../buckets/versions.ts";
import { Windows } from "../../buckets/windows.ts";
import { parseEtag } from "../../s3-client/etag.ts";
import type { RemoteObject } from "../../s3-client/listing.ts";
import type { RemoteBucket } from "../../s3-client/remote-bucket.ts";
import { formatOrigin } from "../../s3-protocol/attributes.ts";
import { BOUNDS, type ImportContext, type Source, weigh } from "./copy-bucket.ts";
import { checkEncryption } from "./encrypted.ts";
import { copyVersion } from "./objects.ts";
import { unseenLocks } from "./settings.ts";

/** MinIO reads a whole directory to list one key. So if the record has more keys than this, the bucket is listed once instead. */
const SINGLE_LISTINGS_MAX = 100;
/** The sizes of objects that are listed one by one are not known in advance, so fewer of them are copied at a time. */
const SINGLE_BOUNDS = { count: 8, weight: 0 };

export interface FetchParts extends Omit<Source, "prefix">, ImportContext {
  readonly client: Client;
  readonly remote: RemoteBucket;
  readonly dryRun: boolean;
}

export interface FetchCounts {
  copied: number;
  copiedBytes: number;
  /** The objects that were written, deleted or fetched since the move. */
  skipped: number;
}

/** An object that fails is reported and stays in the record. The others continue. */
export async function fetchLeftOut(parts: FetchParts): Promise<FetchCounts> {
  const { client, runtime, remote, bucket, report, dryRun, by } = parts;
  const hasVersions = ["Enabled", "Suspended"].includes((await remote.setting("versioning"))?.textOf("Status") ?? "");
  const buckets = new Buckets(client, runtime);
  const unseen = (await buckets.require(bucket)).objectLock && (await unseenLocks(remote, ""));
  if (unseen !== undefined) throw new QdfsError("NOT_ALLOWED", unseen, { hint: "use the key of MinIO's root user" });
  const failedBefore = report.failed;
  const run = (beforeRewrite?: () => Promise<void>): Promise<FetchCounts> => new Fetch(parts, hasVersions, beforeRewrite).run();
  const mayWrite = !dryRun && (await buckets.require(bucket)).leftOut !== "fetched";
  const say = (text: string): void => parts.output.notice(text);
  const counts = await (mayWrite ? new Windows(client, runtime, buckets).rewriting(bucket, by, say, run) : run());
  if (!dryRun && report.failed === failedBefore)
    await buckets.change(
      bucket,
      ({ leftOut }) => (leftOut === "pending" ? { leftOut: "fetched", fetchedAtMs: client.timeMs() } : {}),
      by,
    );
  return counts;
}

class Fetch {
  readonly #parts: FetchParts;
  readonly #hasVersions: boolean;
  readonly #beforeRewrite: (() => Promise<void>) | undefined;
  readonly #counts: FetchCounts = { copied: 0, copiedBytes: 0, skipped: 0 };

  constructor(parts: FetchParts, hasVersions: boolean, beforeRewrite?: () => Promise<void>) {
    this.#parts = parts;
    this.#hasVersions = hasVersions;
    this.#beforeRewrite = beforeRewrite;
  }

  async run(): Promise<FetchCounts> {
    const { client, bucket, report } = this.#parts;
    const paths = new Set<Path>();
    for await (const path of new LeftOutRecord(client, bucket).paths()) paths.add(path);
    const visit = (path: Path, listed?: readonly RemoteObject[]) => report.attempt(path, () => this.#visit(path, listed));
    if (paths.size > SINGLE_LISTINGS_MAX)
      await inParallel(this.#takeListed(paths), BOUNDS, weigh, ({ path, versions }) => visit(path, versions));
    await inParallel(
      paths,
      SINGLE_BOUNDS,
      () => 0,
      (path) => visit(path),
    );
    return this.#counts;
  }

  /** Yields those of the paths that MinIO lists, and removes them from the set. */
  async *#takeListed(paths: Set<Path>): AsyncGenerator<{ readonly path: Path; readonly versions: readonly RemoteObject[] }> {
    const { remote, bucket } = this.#parts;
    for await (const versions of remote.list("", this.#hasVersions)) {
      const path = `/${bucket}/${versions[0]?.key ?? ""}`;
      if (paths.delete(path)) yield { path, versions };
      if (paths.size === 0) return;
    }
  }

  async #versionsOf(path: Path): Promise<readonly RemoteObject[]> {
    const { remote, bucket } = this.#parts;
    const key = path.slice(`/${bucket}/`.length);
    for await (const versions of remote.list(key, this.#hasVersions)) if (versions[0]?.key === key) return versions;
    return [await this.#unlisted(path, key)];
  }

  /** MinIO does not list `a/b` while there is an object `a`, but it serves the current version. */
  async #unlisted(path: Path, key: string): Promise<RemoteObject> {
    const { remote, output } = this.#parts;
    const headers = await ifFound(remote.headers({ key, sizeBytes: 0, etag: "" }));
    if (headers === undefined) {
      const hint = shellCommand`if it is no longer needed, strike it from the record: qdfs rm ${typedName(path)}`;
      throw new QdfsError("NOT_FOUND", "MinIO does not have this object", { hint });
    }
    const [sizeBytes, atMs] = [Number(headers.get("content-length")), Date.parse(headers.get("last-modified") ?? "")];
    if (Number.isNaN(sizeBytes + atMs)) throw new QdfsError("NODE_UNREACHABLE", "MinIO's answer lacks the object's size or time");
    const object = { key, sizeBytes, etag: parseEtag(headers.get("etag")), modifiedAt: new Date(atMs).toISOString() };
    if (!this.#hasVersions) return object;
    output.notice(`MinIO does not list the versions of ${typedName(path)}, so only the current one is fetched`);
    return { ...object, versionId: headers.get("x-amz-version-id") ?? NULL };
  }

  async #visit(path: Path, listed: readonly RemoteObject[] | undefined): Promise<void> {
    const { client, output, dryRun } = this.#parts;
    const mark = await client.leftOut.read(path);
    const missing = mark === undefined ? [] : versionsAfter(mark, listed ?? (await this.#versionsOf(path)));
    if (dryRun) for (const version of missing) await checkEncryption(this.#parts, version);
    const isCopied = mark !== undefined && (dryRun || (await this.#copy(path, mark, missing)));
    const sizeBytes = isCopied ? missing.reduce((sum, version) => sum + version.sizeBytes, 0) : 0;
    const action = isCopied ? "copy" : "skip";
    output.row({ path, action, sizeBytes }, dryRun ? `${action} ${typedName(path)}` : undefined);
    this.#counts[isCopied ? "copied" : "skipped"] += 1;
    this.#counts.copiedBytes += sizeBytes;
  }

  /** Returns false if the object has lost its mark meanwhile. */
  async #copy(path: Path, mark: string, versions: readonly RemoteObject[]): Promise<boolean> {
    const { client, remote, progress, by } = this.#parts;
    let expected = mark;
    try {
      // If a later version turned out to be unreadable, an outdated one would stay current.
      for (const version of versions.slice(1)) await this.#requireReadable(version);
      for (const version of versions) {
        const next = version === versions.at(-1) ? "" : formatOrigin(version);
        const options = { keepsTime: true, leftOut: { expected, next }, beforeRewrite: this.#beforeRewrite };
        await copyVersion(client, remote, version, path, by, {
          ...options,
          acceptsUnencrypted: () => this.#parts.acceptsUnencrypted === true,
        });
        progress.advance(version.sizeBytes);
        expected = next;
      }
      return true;
    } catch (error) {
      if (codeOf(error) !== "VERSION_DIFFERS")
        throw expected === NOTHING_FETCHED
          ? error
          : withDetails(error, { hint: `one of its older versions is current now; ${RUN_AGAIN}` });
      if ((await client.leftOut.read(path)) === undefined) return false;
      throw new QdfsError("CONFLICT", "another command is fetching this object", { hint: RUN_AGAIN });
    }
  }

  async #requireReadable(version: RemoteObject): Promise<void> {
    if (version.isDeleteMarker) return;
    await this.#parts.remote.read(version, async ({ body }) => {
      if (!(body instanceof Uint8Array)) for await (const _ of body);
    });
  }
}

/** The versions that are still to be fetched, oldest first. There is at least one. @throws QdfsError NODE_UNREACHABLE */
function versionsAfter(mark: string, versions: readonly RemoteObject[]): readonly RemoteObject[] {
  if (versions.at(-1)?.isLatest === false)
    throw new QdfsError("NODE_UNREACHABLE", "MinIO has listed old versions without the current one", { hint: RUN_AGAIN });
  // If MinIO has deleted versions since an interrupted fetch, some may be stored twice, but none is skipped.
  const fetched = versions.findIndex((version) => formatOrigin(version) === mark);
  return versions.slice(Math.min(fetched + 1, versions.length - 1));
}
