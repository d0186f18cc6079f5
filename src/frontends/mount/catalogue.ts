/** What a mount asks the SuperNodes: the names in a directory, and when they last changed. */

import type { Client } from "../../client/client.ts";
import { REACH_SUPERNODE_MS } from "../../client/cluster/super-node.ts";
import type { NamesOptions } from "../../client/objects.ts";
import { again, backoff, deadline, retry } from "../../core/base/concurrency/retry.ts";
import { codeOf, isOperatingFailure, messageOf } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { markerOf } from "../../core/base/register-name.ts";
import { RETRY_BASE_MS, RETRY_MAX_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import type { NamePage } from "../../core/wire/generated/messages.ts";
import { BestEffortRequests } from "../buckets/best-effort.ts";
import { MountError } from "./errors.ts";
import type { ListedName, NamesPage, Place } from "./view.ts";

/** After a lookup fails to reach a SuperNode, lookups skip the SuperNodes for this long, or until one answers again. */
const ABSENT_MS = 30_000;
/** For this long after a complete listing of subdirectories, updates to it use cheaper, eventually consistent listings. */
const COMPLETE_FOR_MS = 1_000;
/** A listing of subdirectories is reused for this long without asking a SuperNode. */
const SHARED_FOR_MS = 100;
/** Timeout for fetching a directory's mtime. After it, a lookup returns the last known mtime. */
const MTIME_TIMEOUT_MS = 1_000;
/** The most subdirectories whose mtimes are fetched together. */
const SHARED_TIMES_MAX = 64;

interface Subdirectories {
  /** Monotonic times of the request for these names (`askedMs`) and of the last complete listing (`completeMs`). */
  readonly askedMs: number;
  readonly completeMs: number;
  readonly names: Promise<ReadonlySet<string> | undefined>;
}

/** The latest request for the mtime of a subdirectory, and the mtimes of its siblings if one of them was looked up, too. */
interface SiblingTimes {
  readonly askedMs: number;
  readonly touches: number | undefined;
  page?: Promise<NamePage | undefined>;
}

export class Catalogue {
  readonly #client: Client;
  readonly #runtime: Runtime;
  readonly #timeoutMs: number;
  readonly #bestEffort: BestEffortRequests;
  readonly #subdirectories = new WeakMap<Place, Subdirectories>();
  readonly #siblingTimes = new WeakMap<Place, SiblingTimes>();
  #absentUntilMs = Number.NEGATIVE_INFINITY;
  #probe: Promise<void> | undefined;

  constructor(client: Client, runtime: Runtime, timeoutMs: number) {
    this.#client = client;
    this.#runtime = runtime;
    this.#timeoutMs = timeoutMs;
    this.#bestEffort = new BestEffortRequests(runtime.timers, MTIME_TIMEOUT_MS);
  }

  /** A page of a directory. `deleted`: also with the names in the trash. @throws MountError EIO, QdfsError */
  async list(directory: Path, after: string, limit: number, deleted = false): Promise<NamesPage> {
    const prefix = markerOf(directory);
    const options = { delimiter: "/", after: after && prefix + after, limit, deleted, times: !deleted };
    const { entries, more } = await this.#complete(prefix, options);
    const names = entries.flatMap(({ name: path, group, changedAtUs = 0 }): ListedName[] => {
      if (path === prefix) return [];
      const name = path.slice(prefix.length, group ? -1 : undefined);
      if (name !== "" && name !== "." && name !== "..") return [{ name, listedAs: group ? "directory" : "file", changedAtUs }];
      this.#runtime.log.warn("a name that no directory can have is left out", { path });
      return [];
    });
    return { names, next: more ? entries.at(-1)?.name.slice(prefix.length) : undefined };
  }

  /** Whether the directory is empty. Invalid names, which `list` omits, count as entries. @throws as `list` */
  async isEmpty(directory: Path): Promise<boolean> {
    const marker = markerOf(directory);
    const { entries } = await this.#complete(marker, { limit: 2 });
    return entries.every(({ name }) => name === marker);
  }

  /** Lists a page that reflects every acknowledged change, retrying until it does. `rsync --delete` must never miss a name. */
  async #complete(prefix: Path, options: NamesOptions): Promise<NamePage> {
    const limit = deadline(this.#runtime.clock, this.#timeoutMs);
    return await retry({ limit, between: backoff(this.#runtime, RETRY_BASE_MS, RETRY_MAX_MS) }, async () => {
      const page = await this.#client.names(prefix, options);
      this.#absentUntilMs = Number.NEGATIVE_INFINITY;
      if (page.incomplete === "") return page;
      return again(new MountError("EIO", `the listing of ${prefix} is incomplete: ${page.incomplete}`));
    });
  }

  /** The number of names directly in the directory, its marker included, up to `limit`. Undefined: no SuperNode can tell. */
  async count(directory: Path, limit: number): Promise<number | undefined> {
    const page = await this.#ask(directory, { limit });
    return page !== undefined && (page.incomplete === "" || page.entries.length === limit) ? page.entries.length : undefined;
  }

  /**
   * False if `name` was no directory in `place` a second ago, or if no SuperNode can tell. True must be confirmed with `count`.
   * Programs look up many names that do not exist, so only one request per directory and second waits for the DataNodes (P20).
   */
  async mayBeDirectory(place: Place, name: string): Promise<boolean> {
    const nowMs = this.#runtime.clock.monotonicMs();
    let known = this.#subdirectories.get(place);
    if (known === undefined || nowMs - known.askedMs >= SHARED_FOR_MS || nowMs - known.completeMs >= COMPLETE_FOR_MS) {
      const recent = known !== undefined && nowMs - known.completeMs < COMPLETE_FOR_MS ? known : undefined;
      known = { askedMs: nowMs, completeMs: recent?.completeMs ?? nowMs, names: this.#subdirectoriesOf(place.path, recent) };
      this.#subdirectories.set(place, known);
    }
    return (await known.names)?.has(name) ?? true;
  }

  /** Records that this mount has just created the directory, so it has no subdirectories. */
  made(place: Place): void {
    const nowMs = this.#runtime.clock.monotonicMs();
    this.#subdirectories.set(place, { askedMs: nowMs, completeMs: nowMs, names: Promise.resolve(new Set()) });
  }

  /** Drops the cached subdirectories, so that the next lookup of a missing name in this directory asks a SuperNode. */
  forget(place: Place): void {
    this.#subdirectories.delete(place);
  }

  /**
   * Lists the subdirectories. `recent`: an earlier result, which this one only extends. Returns undefined if there are too many
   * or the request failed; each name must then be checked separately.
   */
  async #subdirectoriesOf(directory: Path, recent?: Subdirectories): Promise<ReadonlySet<string> | undefined> {
    try {
      const before = recent === undefined ? [] : await recent.names;
      if (before === undefined) return undefined;
      const page = await this.#ask(directory, { subdirectories: true, eventual: recent !== undefined });
      if (page?.more) return undefined;
      const groups = page?.entries.filter(({ group }) => group) ?? [];
      return new Set([...before, ...groups.map(({ name }) => name.slice(markerOf(directory).length, -1))]);
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      return undefined;
    }
  }

  /**
   * When the entries of a directory last changed, as of a moment ago, in microseconds. Undefined: no SuperNode can tell now.
   * A program that walks a tree looks up one sibling after the other, so from the second on, they share a request.
   */
  async changedAtUs(directory: Path, parent?: Place): Promise<number | undefined> {
    const shared = parent && this.#sharedTimes(parent);
    const page = await shared;
    if (shared !== undefined && page === undefined) return undefined;
    const listed = page?.entries.find(({ name }) => name === markerOf(directory));
    return (listed ?? (await this.#askTimes(directory, { limit: 1 })))?.changedAtUs;
  }

  /** Undefined unless a subdirectory of `parent` has just been asked for, and this mount has not changed `parent` since. */
  #sharedTimes(parent: Place): Promise<NamePage | undefined> | undefined {
    const [nowMs, known] = [this.#runtime.clock.monotonicMs(), this.#siblingTimes.get(parent)];
    if (known === undefined || nowMs - known.askedMs >= SHARED_FOR_MS || known.touches !== parent.touches)
      return void this.#siblingTimes.set(parent, { askedMs: nowMs, touches: parent.touches });
    known.page ??= this.#askTimes(parent.path, { subdirectories: true, limit: SHARED_TIMES_MAX });
    return known.page;
  }

  #askTimes(directory: Path, options: NamesOptions): Promise<NamePage | undefined> {
    return this.#bestEffort.ask(() => this.#ask(directory, { ...options, times: true, eventual: true }));
  }

  /** Like `changedAtUs`, but reflects every acknowledged change. */
  async changedUntilNowUs(directory: Path): Promise<number | undefined> {
    return (await this.#ask(directory, { limit: 1, times: true }))?.changedAtUs;
  }

  /** A listing for a call that can also work without a SuperNode. Returns undefined if none answers. */
  async #ask(directory: Path, options: NamesOptions): Promise<NamePage | undefined> {
    if (this.#runtime.clock.monotonicMs() >= this.#absentUntilMs) return await this.#reach(directory, options);
    // Probe in the background whether a SuperNode is reachable again.
    const ended = (): void => {
      this.#probe = undefined;
    };
    this.#probe ??= this.#reach(directory, options).then(ended, ended);
    return undefined;
  }

  async #reach(directory: Path, options: NamesOptions): Promise<NamePage | undefined> {
    const { clock, log } = this.#runtime;
    try {
      // The timeout covers a SuperNode's wait for the change logs, but not a leader failover, which a listing does not need.
      const page = await this.#client.names(markerOf(directory), { ...options, delimiter: "/", reachMs: REACH_SUPERNODE_MS });
      this.#absentUntilMs = Number.NEGATIVE_INFINITY;
      return page;
    } catch (error) {
      if (codeOf(error) !== "CLUSTER_UNREACHABLE") throw error;
      if (clock.monotonicMs() >= this.#absentUntilMs)
        log.warn("no SuperNode answers, so directories without a marker cannot be found", { why: messageOf(error) });
      this.#absentUntilMs = clock.monotonicMs() + ABSENT_MS;
      return undefined;
    }
  }
}
