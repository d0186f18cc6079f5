import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { codeOf, isOperatingFailure } from "../../core/base/errors.ts";
import { type NodeNumber, type Path, parseNodeName } from "../../core/base/ids.ts";
import { ifFound } from "../../core/base/if-found.ts";
import { type NodeSelector, parseNodeSelector } from "../../core/cluster/membership/node-names.ts";
import { CATALOGUE_BEHIND_MS, FILES_IN_FLIGHT, LIST_PAGE_MAX, RETRY_MAX_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { COVERING_VERSIONS_MAX, type DeletedFile, deletedBeforeMove } from "../../core/register/deleted-file.ts";
import {
  Kind,
  type ListEntry,
  ListKind,
  type ListReply,
  type ListRequest,
  type NameEntry,
} from "../../core/wire/generated/messages.ts";
import type { MapHolder } from "../cluster/map-holder.ts";
import type { SuperNodes } from "../cluster/super-node.ts";
import type { ListOptions } from "../types.ts";
import { refuseIncomplete } from "./incomplete.ts";
import type { ReadPorts } from "./read.ts";
import { versionsOf } from "./versions.ts";

/** Whether another SuperNode may know more. */
export function isIncomplete({ incomplete, ageMs = 0 }: { readonly incomplete: string; readonly ageMs?: number }): boolean {
  return incomplete !== "" || ageMs > CATALOGUE_BEHIND_MS;
}

export interface ListingPorts {
  readonly superNodes: SuperNodes;
  readonly holder: MapHolder;
  readonly runtime: Runtime;
}

export interface ListingOptions extends ListOptions {
  /** Makes a trash listing include every tombstone, even without a restorable version. A listing by node always does. */
  readonly withEmpty?: boolean;
}

/**
 * The entries under a prefix, ordered by the bytes of their paths. Pages are fetched during iteration. `incomplete`, `ageMs` and
 * `prefixIsFile` describe the pages so far. After its last entry, an incomplete listing throws LISTING_INCOMPLETE.
 */
export class Listing implements AsyncIterable<ListEntry> {
  /** Empty if the listing has every put that returned before it began. Otherwise it says what may be missing. */
  incomplete = "";
  /** Maximum age of an eventual listing, ms. */
  ageMs = 0;
  /** The prefix is the path of a file, which is the only entry. */
  prefixIsFile = false;
  readonly #ports: ListingPorts & ReadPorts;
  readonly #prefix: Path;
  readonly #kind: ListKind;
  readonly #options: ListingOptions;
  readonly #select: NodeSelector | undefined;

  constructor(ports: ListingPorts & ReadPorts, prefix: Path, kind: ListKind, options: ListingOptions) {
    this.#ports = ports;
    this.#prefix = prefix;
    this.#kind = kind;
    this.#options = options;
    this.#select = options.node === undefined ? undefined : parseNodeSelector(String(options.node));
  }

  /** A name keeps its meaning. An address needs a fresh map, which a client that only lists would never fetch. */
  async #findNode(select: NodeSelector): Promise<NodeNumber> {
    const { holder } = this.#ports;
    const number = parseNodeName(String(this.#options.node));
    if (number === undefined || number >= holder.map.nextNode) await holder.refreshAnew();
    return select(holder.map);
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<ListEntry, undefined> {
    const {
      recursive = false,
      limit = Number.POSITIVE_INFINITY,
      eventual = false,
      reachMs,
      withEmpty,
      withMoved,
    } = this.#options;
    const isTrash = this.#kind === ListKind.TRASH;
    const node = this.#select === undefined ? 0 : await this.#findNode(this.#select);
    let after = this.#options.after ?? "";
    let left = limit;
    for (let more = true; more && left > 0;) {
      const request = {
        prefix: this.#prefix,
        recursive,
        node,
        limit: Math.min(left, LIST_PAGE_MAX),
        after,
        eventual,
        kind: this.#kind,
        ...(isTrash && !withEmpty && node === 0 && { restorable: true, withoutMoved: !withMoved }),
      };
      const page = await this.#page(request, reachMs);
      this.incomplete ||= page.incomplete;
      this.ageMs = Math.max(this.ageMs, page.ageMs);
      this.prefixIsFile ||= page.prefixIsFile;
      const entries = request.withoutMoved ? await this.#withoutOldNames(page.entries) : page.entries;
      // A deletion is a version, too. It follows the last restorable version, which the other fields describe.
      // In an async generator, this takes two thirds of the time of `yield*`.
      for (const entry of entries) yield isTrash ? { ...entry, version: entry.version - 1 } : entry;
      left -= entries.length;
      after = page.entries.at(-1)?.path ?? after;
      more = page.more && page.entries.length > 0;
    }
    if (!this.#options.allowIncomplete) refuseIncomplete(this.#prefix, this);
  }

  /** The catalogue does not know whether an old name also keeps a deleted file. If so, that file takes the entry's place. */
  async #withoutOldNames(entries: readonly ListEntry[]): Promise<readonly ListEntry[]> {
    const deleted = new Map<Path, ListEntry>();
    const oldNames = entries.filter(({ moved }) => moved);
    await forEachConcurrently(oldNames, FILES_IN_FLIGHT, async ({ moved: _moved, ...entry }) => {
      try {
        const options = { limit: COVERING_VERSIONS_MAX, acceptsDoubt: true };
        const found = deletedBeforeMove((await ifFound(versionsOf(this.#ports, entry.path, options))) ?? []);
        if (found !== undefined) deleted.set(entry.path, describing(entry, found));
      } catch (error) {
        if (!isOperatingFailure(error)) throw error;
        this.incomplete ||= `the old name of a moved file could not be searched for a deleted one (${codeOf(error)})`;
      }
    });
    return entries.flatMap((entry) => (entry.moved ? (deleted.get(entry.path) ?? []) : entry));
  }

  async #page(request: ListRequest, reachMs: number | undefined): Promise<ListReply> {
    const { superNodes, holder } = this.#ports;
    for (;;) {
      const page = await superNodes.call((server) => server.list(request), { reachMs, isIncomplete });
      if (page.incomplete === "" || request.eventual || !holder.waitsForNodes) return page;
      await sleep(this.#ports.runtime.timers, RETRY_MAX_MS);
    }
  }
}

/** The entry that the catalogue had for a file when it was deleted. */
function describing(entry: ListEntry, { content, deletion }: DeletedFile): ListEntry {
  const { sizeBytes, modifiedAtMs, checksum, kind } = content;
  const { version, writtenAtMs, by } = deletion;
  return { ...entry, sizeBytes, modifiedAtMs, checksum, link: kind === Kind.LINK, version, writtenAtMs, by };
}

/** What a complete listing shows of one file, which may be deleted. @throws QdfsError LISTING_INCOMPLETE */
export async function listedEntry({ superNodes }: ListingPorts, path: Path): Promise<NameEntry | undefined> {
  const request = { prefix: path, delimiter: "", after: "", limit: 1, deleted: true, eventual: false };
  const { entries, incomplete } = await superNodes.call((server) => server.names(request), { isIncomplete });
  refuseIncomplete(path, { incomplete });
  return entries.find(({ name }) => name === path);
}
