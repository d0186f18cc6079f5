/**
 * What the last complete import into a directory has copied. A deletion leaves no trace once the trash has dropped it, or if it
 * names a version. Without this record, the next import would take such an object for a new one, and bring it back.
 */
import { codeOf } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import type { CompleteImport } from "../../../core/bucket-settings/settings.ts";
import type { Buckets } from "../../buckets/buckets.ts";
import type { ImportedSetting } from "../../buckets/setting-traits.ts";
import type { RemoteObject } from "../../s3-client/listing.ts";
import { fingerprint } from "./labels.ts";
import { timeOf } from "./matching.ts";

/**
 * A listing can miss an object whose time is earlier than the listing: the source's clock may be behind, and Amazon dates an
 * object from the start of its upload. So the objects of the last day are recorded one by one.
 */
const UNSURE_MS = 24 * 3_600_000;
const RECENT_MAX = 100;
const IMPORTS_MAX = 8;

export class LastImport {
  readonly #id: string;
  readonly #last: CompleteImport | undefined;
  readonly #beforeMs: number;
  readonly #recent: string[] = [];
  readonly #settings: Set<string>;

  /** @param route the source, its prefix and the target directory */
  constructor(route: readonly string[], imports: readonly CompleteImport[] | undefined, nowMs: number) {
    this.#id = fingerprint(JSON.stringify(route));
    this.#last = imports?.find(({ id }) => id === this.#id);
    this.#settings = new Set(this.#last?.settings);
    this.#beforeMs = nowMs - UNSURE_MS;
  }

  /** Whether the last import has met this version as the current one, or is sure to have met it. */
  includes(path: Path, version: RemoteObject): boolean {
    const atMs = timeOf(version);
    if (this.#last === undefined || atMs === undefined) return false;
    return atMs < this.#last.beforeMs || this.#last.recent.includes(nameOf(path, version));
  }

  /** Notes a current version that this import has dealt with. */
  add(path: Path, version: RemoteObject): void {
    if ((timeOf(version) ?? 0) >= this.#beforeMs && this.#recent.length < RECENT_MAX) this.#recent.push(nameOf(path, version));
  }

  /** Notes a setting of the source that the bucket has or gets now. Returns whether it has had it before. */
  addSetting(setting: ImportedSetting): boolean {
    this.#settings.add(setting);
    return this.#last?.settings.includes(setting) === true;
  }

  /** Makes this import the last one, unless the token may not change the bucket's settings. */
  async store(buckets: Buckets, bucket: string, by: string): Promise<void> {
    const own = { id: this.#id, beforeMs: this.#beforeMs, recent: this.#recent, settings: [...this.#settings] };
    try {
      await buckets.change(
        bucket,
        ({ imports = [] }) => ({ imports: [...imports.filter(({ id }) => id !== own.id), own].slice(-IMPORTS_MAX) }),
        by,
      );
    } catch (error) {
      if (codeOf(error) !== "ACCESS_DENIED") throw error;
    }
  }
}

function nameOf(path: Path, version: RemoteObject): string {
  return fingerprint(`${path} ${timeOf(version)} ${version.etag}`);
}
