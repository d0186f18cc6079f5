/**
 * Lists a bucket as it was. The catalogue has the latest version of each key, also of deleted ones, so only a key that has
 * changed since costs a read. A page ends early when its work is used up, and the next one continues the search.
 */
import type { Client } from "../../../client/client.ts";
import type { FileVersion } from "../../../client/types.ts";
import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { FILES_IN_FLIGHT } from "../../../core/limits.ts";
import type { NameEntry } from "../../../core/wire/generated/messages.ts";
import { labelsOf } from "../../../core/wire/object-labels.ts";
import { requireComplete } from "../../buckets/buckets.ts";

/** After this much work, a page begins no further search. A request to a server counts as 1, and so do 20 listed names. */
const PAGE_WORK_MAX = 5_000;
const NAMES_PER_WORK = 20;
/** The number of names in the first request of a search, and in the largest. Each request asks for twice as many as the last. */
const BATCH = { first: 2, largest: 1_000 };
/** A marker normally skips its whole common prefix. With this ending, the search inside that prefix continues instead. */
const SEARCHING = "[qdfs:searching]";

/** All names are whole paths, which begin with the bucket. */
export interface ViewQuery {
  readonly client: Pick<Client, "names" | "versionAtTime">;
  readonly atMs: number;
  readonly prefix: string;
  readonly delimiter: string;
  /** The common prefix that stands for a name, if any. */
  groupOf(name: string): string | undefined;
  /** Throws unless the caller may learn of this name, which the live bucket may no longer show. */
  requireMaySee(name: string, version?: FileVersion): Promise<void>;
}

export interface Page {
  readonly entries: readonly NameEntry[];
  /** The marker of the next page. Undefined: this is the last page. */
  readonly next: string | undefined;
}

/** What an entry of the catalogue was then: an entry, nothing, or a common prefix that had no key up to `searchedTo`. */
type Outcome = NameEntry | undefined | { readonly searchedTo: string };

/** Makes one page. */
export class ViewListing {
  readonly #query: ViewQuery;
  #workLeft: number;

  constructor(query: ViewQuery, workMax: number = PAGE_WORK_MAX) {
    this.#query = query;
    this.#workLeft = workMax;
  }

  /** @throws BucketError ServiceUnavailable */
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: a page can end at several limits
  async page(marker: string, limit: number): Promise<Page> {
    const { prefix, delimiter, groupOf } = this.#query;
    const entries: NameEntry[] = [];
    const searchedTo = marker.endsWith(SEARCHING) ? marker.slice(0, -SEARCHING.length) : "";
    const resumed = groupOf(searchedTo);
    if (resumed !== undefined) {
      const outcome = await this.#finish(resumed, await this.#search(resumed, searchedTo, BATCH.first));
      if (isUnfinished(outcome)) return await this.#endEarly(entries, outcome.searchedTo, SEARCHING);
      if (outcome !== undefined) entries.push(outcome);
    }
    let after = groupOf(marker) ?? marker;
    for (let spare = 1; entries.length < limit; spare *= 2) {
      const listed = await this.#names(prefix, after, limit - entries.length + spare, delimiter);
      const outcomes = await this.#outcomes(listed.entries);
      for (const [index, { name }] of listed.entries.entries()) {
        const first = outcomes[index];
        if (first !== undefined && entries.length === limit) return { entries, next: entries.at(-1)?.name };
        const outcome = isUnfinished(first) ? await this.#finish(name, first) : first;
        if (isUnfinished(outcome)) return await this.#endEarly(entries, outcome.searchedTo, SEARCHING);
        if (outcome !== undefined) entries.push(outcome);
        after = name;
      }
      if (!listed.more) return { entries, next: undefined };
      if (this.#workLeft <= 0) return await this.#endEarly(entries, after);
    }
    return { entries, next: entries.at(-1)?.name };
  }

  async #endEarly(entries: readonly NameEntry[], name: string, ending = ""): Promise<Page> {
    await this.#query.requireMaySee(name);
    return { entries, next: `${name}${ending}` };
  }

  async #names(prefix: string, after: string, count: number, delimiter = ""): ReturnType<Client["names"]> {
    const grouping = delimiter !== "" && { delimiter, unchangedSinceMs: this.#query.atMs };
    const options = { after, limit: Math.min(count, BATCH.largest), deleted: true, ...grouping };
    const listed = await this.#query.client.names(prefix, options);
    requireComplete(listed.incomplete);
    this.#workLeft -= 1 + listed.entries.length / NAMES_PER_WORK;
    return listed;
  }

  /** Looks up what the catalogue cannot tell. A common prefix only gets the first step of its search. */
  async #outcomes(entries: readonly NameEntry[]): Promise<readonly Outcome[]> {
    const { atMs } = this.#query;
    const outcomes: Outcome[] = entries.map((entry) => (this.#isUnchanged(entry) ? entry : undefined));
    const open = [...entries.entries()].filter(([, one]) =>
      one.group ? !one.hasUnchanged : one.writtenAtMs > atMs && one.version > 1,
    );
    await forEachConcurrently(open, FILES_IN_FLIGHT, async ([index, { name, group }]) => {
      outcomes[index] = await (group ? this.#search(name, "", BATCH.first) : this.#read(name));
    });
    return outcomes;
  }

  #isUnchanged({ group, hasUnchanged = false, deleted, writtenAtMs }: NameEntry): boolean {
    return group ? hasUnchanged : !deleted && writtenAtMs <= this.#query.atMs;
  }

  async #read(name: string): Promise<NameEntry | undefined> {
    this.#workLeft -= 1;
    const { version: found } = await this.#query.client.versionAtTime(name, this.#query.atMs, { acceptsDoubt: true });
    if (found === undefined) return undefined;
    await this.#query.requireMaySee(name, found);
    const { sizeBytes, version, writtenAtMs, modifiedAtMs, checksum, headers } = found;
    const content = { sizeBytes, checksum, etag: headers.etag ?? "", labels: labelsOf(headers) };
    return { name, group: false, deleted: false, version, writtenAtMs, modifiedAtMs, ...content };
  }

  /** One step of the search for a key that existed below a common prefix. */
  async #search(group: string, after: string, count: number): Promise<Outcome> {
    const { entries, more } = await this.#names(group, after, count);
    const last = entries.at(-1);
    if (last === undefined) return undefined;
    const existed = entries.some((entry) => this.#isUnchanged(entry)) || (await this.#outcomes(entries)).some(Boolean);
    if (existed) return { ...last, name: group, group: true, deleted: false };
    return more ? { searchedTo: last.name } : undefined;
  }

  /** Continues a search for as long as the page has work left. */
  async #finish(group: string, first: Outcome): Promise<Outcome> {
    let outcome = first;
    for (let count = 2 * BATCH.first; isUnfinished(outcome) && this.#workLeft > 0; count *= 2)
      outcome = await this.#search(group, outcome.searchedTo, count);
    return outcome;
  }
}

function isUnfinished(outcome: Outcome): outcome is { readonly searchedTo: string } {
  return outcome !== undefined && "searchedTo" in outcome;
}
