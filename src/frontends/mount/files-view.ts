/** The cluster's files, current or as of a past time. A file hides a directory of the same name. */

import type { Client } from "../../client/client.ts";
import { NO_BYTES } from "../../core/base/bytes.ts";
import { codeOf, ignoreFailure, isOperatingFailure, messageOf } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { baseName, joinPath } from "../../core/base/path.ts";
import { isRegisterName, markerOf } from "../../core/base/register-name.ts";
import type { WindowClocks } from "../../core/cluster/retention/window.ts";
import { SETTINGS_KNOWN_MS } from "../../core/limits.ts";
import type { Log, Runtime } from "../../core/ports.ts";
import { hasCustomerKey } from "../../core/register/customer-key.ts";
import { isMoving } from "../../core/register/file-id.ts";
import { isInline } from "../../core/register/head.ts";
import type { Version } from "../../core/wire/generated/messages.ts";
import { Buckets } from "../buckets/buckets.ts";
import { RecentValues } from "../buckets/recent.ts";
import { isInWindow, type PastStore } from "../past/coverage.ts";
import type { Catalogue } from "./catalogue.ts";
import type { MountOptions } from "./types.ts";
import { VERSIONS_NAME, VersionsView } from "./versions-view.ts";
import { type FindOptions, type FoundEntry, inlineOf, type NamesPage, type Place, typeOf, type View } from "./view.ts";

export class FilesView implements View {
  readonly isWritable: boolean;
  readonly #client: Client;
  readonly #catalogue: Catalogue;
  readonly #options: MountOptions;
  readonly #log: Log;
  readonly #store: PastStore;
  readonly #clocks: RecentValues<WindowClocks | undefined>;

  constructor(client: Client, catalogue: Catalogue, options: MountOptions, runtime: Runtime) {
    this.#client = client;
    this.#catalogue = catalogue;
    this.#options = options;
    this.#log = runtime.log;
    this.#store = { client, runtime, buckets: new Buckets(client, runtime) };
    this.#clocks = new RecentValues(runtime.clock, SETTINGS_KNOWN_MS);
    this.isWritable = !options.isReadOnly && options.atMs === undefined;
  }

  async find(place: Place, name: string, options: FindOptions): Promise<FoundEntry | undefined> {
    const found = await this.findPath(joinPath(place.path, name), options, place);
    if (found !== undefined || name !== VERSIONS_NAME || !this.#options.hasVersions) return found;
    return { type: "directory", version: place.stored, view: new VersionsView(this.#client, this.#catalogue) };
  }

  list({ path }: Place, after: string, limit: number): Promise<NamesPage> {
    return this.#catalogue.list(path, after, limit, this.#options.atMs !== undefined);
  }

  /** `parent`: the directory in which the path is, if the mount knows it. */
  async findPath(path: Path, options: FindOptions, parent?: Place): Promise<FoundEntry | undefined> {
    if (this.#options.atMs !== undefined) return await this.#find(path, options);
    const askTime = async () => options.changedAtUs ?? (await this.#catalogue.changedAtUs(path, parent));
    const isDirectoryLikely = options.was === "directory" || options.listedAs === "directory";
    const [found, changedAtUs] = await Promise.all([
      this.#find(path, options, parent),
      isDirectoryLikely ? askTime() : undefined,
    ]);
    if (found?.type !== "directory") return found;
    return { ...found, changedAtUs: isDirectoryLikely ? changedAtUs : await askTime() };
  }

  async #find(path: Path, { was, listedAs, withContent = false }: FindOptions, parent?: Place): Promise<FoundEntry | undefined> {
    if (listedAs === "directory") {
      const marker = await this.#marker(path);
      // After a rename, what the listing has shown is outdated.
      return await this.#directory(path, await this.#finishPendingMove(path, marker), marker === undefined);
    }
    if (listedAs === "file") return await this.#file(path, withContent);
    const isFileLikely = was === "file" || was === "link";
    const [file, marker] = await Promise.all([this.#file(path, withContent), isFileLikely ? undefined : this.#marker(path)]);
    if (file !== undefined) return file;
    const atRest = await this.#finishPendingMove(path, isFileLikely ? await this.#marker(path) : marker);
    if (was === "directory") return await this.#directory(path, atRest, undefined);
    const isMissing =
      atRest === undefined && parent !== undefined && !(await this.#catalogue.mayBeDirectory(parent, baseName(path)));
    return isMissing ? undefined : await this.#directory(path, atRest, false);
  }

  async #file(path: Path, withContent: boolean): Promise<FoundEntry | undefined> {
    if (withContent && this.#options.atMs === undefined) return await this.#currentContent(path);
    const version = await this.#version(path);
    if (version === undefined) return undefined;
    const inline = withContent ? await inlineOf(this.#client, path, version) : undefined;
    return { type: typeOf(version), version, inline, view: this };
  }

  /** Fetches the current version and its inline content with one read. */
  async #currentContent(path: Path): Promise<FoundEntry | undefined> {
    try {
      const { version, body } = await this.#client.get(path);
      const inline = isInline(version) && !hasCustomerKey(version) ? ((await Array.fromAsync(body))[0] ?? NO_BYTES) : undefined;
      return { type: typeOf(version), version, inline, view: this };
    } catch (error) {
      if (codeOf(error) === "NOT_FOUND") return undefined;
      throw error;
    }
  }

  async #marker(directory: Path): Promise<Version | undefined> {
    const marker = markerOf(directory);
    return isRegisterName(marker) ? await this.#version(marker) : undefined;
  }

  /**
   * Waits for another mount's rename of the directory, or finishes one that was left half done. Returns the marker after that.
   */
  async #finishPendingMove(directory: Path, marker: Version | undefined): Promise<Version | undefined> {
    if (marker === undefined || !this.isWritable || !isMoving(marker)) return marker;
    try {
      await this.#client.finishMove(directory, { by: this.#options.by, isRename: true });
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      this.#log.warn("an interrupted rename could not be finished", { directory, why: messageOf(error) });
    }
    return await this.#marker(directory);
  }

  /**
   * A directory without a marker exists as long as it has entries. `isListed` is true if a listing has just shown it, and
   * undefined if it was known before; in that case it is assumed to exist when no SuperNode answers.
   */
  async #directory(path: Path, marker: Version | undefined, isListed: boolean | undefined): Promise<FoundEntry | undefined> {
    const exists = marker !== undefined || (isRegisterName(markerOf(path)) && (await this.#hasEntries(path, isListed)));
    return exists ? { type: "directory", version: marker, view: this } : undefined;
  }

  async #hasEntries(directory: Path, isListed: boolean | undefined): Promise<boolean> {
    const { atMs } = this.#options;
    if (atMs === undefined) {
      const count = isListed ? 1 : await this.#catalogue.count(directory, 1);
      return count === undefined ? isListed === undefined : count > 0;
    }
    for await (const { path, past, isDropped } of this.#client.past(directory, atMs))
      if (path !== directory && (past !== undefined || (isDropped && !(await this.#isExact(path, atMs))))) return true;
    return false;
  }

  /** Inside the window of its bucket, a gap in a file's history is older than the mount's time, and hides nothing. */
  async #isExact(name: Path, atMs: number): Promise<boolean> {
    const clocks = await this.#clocks.get("", () => this.#client.clocks().catch(ignoreFailure));
    return clocks !== undefined && (await isInWindow(this.#store, name, atMs, clocks));
  }

  async #version(name: Path): Promise<Version | undefined> {
    const { atMs } = this.#options;
    if (atMs === undefined) return await this.#client.head(name);
    const { version, isDropped, isUncertain } = await this.#client.versionAtTime(name, atMs);
    if ((isDropped || isUncertain) && (await this.#isExact(name, atMs))) return version;
    if (isDropped) this.#log.warn("left out, because its version of that time is not kept any more", { path: name });
    if (isUncertain) this.#log.warn("a version that is no longer kept may have been current at that time", { path: name });
    return version;
  }
}
