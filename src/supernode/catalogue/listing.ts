/** `ls`, `trash` and `du`: pages of the catalogue. They wait until it shows every put that returned before (P20). */

import type { Path } from "../../core/base/ids.ts";
import { checkedDirectory, isMarker } from "../../core/base/register-name.ts";
import { hasSeveral } from "../../core/cluster/map/supernodes.ts";
import { partitionsOf, requireMember } from "../../core/cluster/membership/leave.ts";
import { LIST_PAGE_MAX } from "../../core/limits.ts";
import type { CatalogueStore, FoundNames } from "../../core/supernode-ports.ts";
import type { Garbage, NamePage, NamesRequest } from "../../core/wire/generated/messages.ts";
import {
  type ClusterMap,
  type ListEntry,
  ListKind,
  type ListReply,
  type ListRequest,
  type UsageReply,
  type UsageRequest,
} from "../../core/wire/generated/messages.ts";
import { isOnlyOldName } from "../../core/wire/rename-record.ts";
import type { Catalogue } from "./catalogue.ts";
import type { Freshness } from "./freshness.ts";
import type { ListingScope, ListingWait } from "./listing-wait.ts";
import { reclaimable } from "./reclaimable.ts";
import { listEntry, ShownFiles } from "./shown-files.ts";

/** How many files of a subdirectory are tried as proof that it exists. */
const WITNESSES_MAX = 16;

export class Listing {
  readonly #store: CatalogueStore;
  readonly #shown: ShownFiles;
  readonly #catalogue: Catalogue;
  readonly #listingWait: ListingWait;
  readonly #map: () => ClusterMap;
  readonly #freshness: Freshness;
  readonly #garbage: () => readonly Garbage[];

  /** `garbage` provides the garbage statistics that the DataNodes have reported. */
  constructor(
    store: CatalogueStore,
    catalogue: Catalogue,
    listingWait: ListingWait,
    map: () => ClusterMap,
    freshness: Freshness,
    garbage: () => readonly Garbage[] = () => [],
  ) {
    this.#store = store;
    this.#shown = new ShownFiles(store, () => catalogue.doubtful);
    this.#catalogue = catalogue;
    this.#listingWait = listingWait;
    this.#map = map;
    this.#freshness = freshness;
    this.#garbage = garbage;
  }

  /** @throws QdfsError BAD_PATH; NOT_FOUND: no such DataNode */
  list(request: ListRequest): Promise<ListReply> {
    return this.#fromIntact(() => this.#list(request));
  }

  async #list(request: ListRequest): Promise<ListReply> {
    const prefix = checkedDirectory(request.prefix);
    const map = this.#map();
    const partitions = request.node === 0 ? undefined : new Set(partitionsOf(map, requireMember(map, request.node).number));
    const isGrouped = !request.recursive && request.kind !== ListKind.TRASH && !request.restorable && partitions === undefined;
    const incomplete = await this.#complete(request.eventual, this.#directoryScope(prefix, isGrouped ? "/" : ""));
    const ageMs = request.eventual ? this.#freshness.ageMs : 0;
    const { recursive, kind, after, restorable, withoutMoved } = request;
    const limit = Math.min(request.limit || LIST_PAGE_MAX, LIST_PAGE_MAX);
    const page = this.#shown.list({
      prefix,
      recursive,
      kind,
      restorable,
      withoutMoved,
      after,
      limit,
      ...(partitions && { partitions }),
    });
    const self = page.entries.length === 0 && after === "" ? this.#fileAt(prefix, request, partitions) : undefined;
    if (self !== undefined) return { entries: [self], more: false, incomplete, ageMs, prefixIsFile: true };
    return { ...page, incomplete, ageMs, prefixIsFile: false };
  }

  names(request: NamesRequest): Promise<NamePage> {
    return this.#fromIntact(() => this.#names(request));
  }

  async #names(request: NamesRequest): Promise<NamePage> {
    const { prefix, delimiter, after, deleted, times, subdirectories, stamps, soleOperations, unchangedSinceMs, deletedSinceMs } =
      request;
    const looksBelow = times || subdirectories || unchangedSinceMs;
    const missing = await this.#complete(request.eventual, this.#scope(prefix, looksBelow ? "" : delimiter));
    const isInDoubt = request.settled && this.#catalogue.doubtful.some(({ path }) => path.startsWith(prefix));
    const incomplete = missing || (isInDoubt ? "too few DataNodes answer to confirm a recent change" : "");
    const limit = Math.min(request.limit || LIST_PAGE_MAX, LIST_PAGE_MAX);
    // Commit now, so that a mount's directory queries do not also have to wait for the next periodic commit.
    if ((times || subdirectories) && request.eventual) this.#catalogue.commit();
    const page =
      subdirectories && isMarker(prefix)
        ? this.#subdirectories(prefix, limit)
        : this.#shown.names({
            prefix,
            delimiter,
            after,
            deleted,
            limit,
            stamps,
            soleOperations,
            unchangedSinceMs,
            deletedSinceMs,
          });
    return { ...(times ? this.#withTimes(prefix, page) : page), incomplete };
  }

  /** Repeats a read that has met damage, or that has waited for a catalogue which was then replaced. */
  async #fromIntact<Reply>(read: () => Promise<Reply>): Promise<Reply> {
    const { id } = this.#catalogue;
    try {
      const reply = await read();
      if (!this.#store.wasReplaced || id === this.#catalogue.id) return reply;
    } catch (error) {
      if (this.#store.damage === undefined && id === this.#catalogue.id) throw error;
      this.#catalogue.commit();
    }
    return await read();
  }

  #subdirectories(marker: Path, limit: number): FoundNames {
    const found = this.#shown.subdirectories(marker, limit + 1);
    return { entries: found.slice(0, limit), more: found.length > limit };
  }

  #withTimes(prefix: Path, { entries, more }: FoundNames): FoundNames {
    const store = this.#store;
    const timed = entries.map((entry) =>
      isMarker(entry.name) ? { ...entry, changedAtUs: store.changedAtUs(entry.name) } : entry,
    );
    return { entries: timed, more, changedAtUs: store.changedAtUs(prefix) };
  }

  /** The paths that can change a listing. Those below a common prefix cannot, if a settled file there keeps it in the listing. */
  #scope(prefix: string, delimiter: string): ListingScope {
    return (path) => {
      if (!path.startsWith(prefix)) return false;
      const at = delimiter === "" ? -1 : path.indexOf(delimiter, prefix.length);
      if (at < 0) return true;
      const group = path.slice(0, at + delimiter.length);
      const query = { prefix: group, delimiter: "", after: "", deleted: false, limit: WITNESSES_MAX };
      const entries = this.#catalogue.unlessDamaged(() => this.#store.names(query).entries) ?? [];
      return path === group || entries.every(({ name }) => this.#catalogue.isWaiting(name));
    };
  }

  /** Like `#scope`, for a path that is a directory or a file. */
  #directoryScope(directory: Path, delimiter: string): ListingScope {
    const isBelow = this.#scope(directory.endsWith("/") ? directory : `${directory}/`, delimiter);
    return (path) => path === directory || isBelow(path);
  }

  /** Waits until the catalogue is complete enough for the listing. Resolves with what may be missing, or "" if nothing is. */
  async #complete(eventual: boolean, scope: ListingScope): Promise<string> {
    // While the catalogue is being rebuilt, wait or report it as incomplete. The client then asks another SuperNode, instead of
    // mistaking a partial catalogue for all files.
    const awaitsBuild = hasSeveral(this.#map()) || this.#store.wasReplaced;
    if (eventual && awaitsBuild && !this.#freshness.isBuilt) return await this.#listingWait.untilComplete(() => true);
    return eventual ? "" : await this.#listingWait.untilComplete(scope);
  }

  /** @throws QdfsError BAD_PATH */
  usage(request: UsageRequest): Promise<UsageReply> {
    return this.#fromIntact(() => this.#usage(request));
  }

  async #usage(request: UsageRequest): Promise<UsageReply> {
    const prefix = checkedDirectory(request.prefix);
    const incomplete = await this.#listingWait.untilComplete(this.#directoryScope(prefix, ""));
    const live = this.#shown.usage(prefix);
    const { files, sizeBytes, storedBytes, allSavedBytes = 0 } = live;
    const past = request.past && { wholeSinceMs: this.#catalogue.past.sinceMs(prefix) };
    const { n } = this.#map().policy;
    const [spaceBytes, savedBytes] = [(storedBytes - allSavedBytes) * n, allSavedBytes * n];
    const usage = { files, sizeBytes, storedBytes: spaceBytes, ...(savedBytes > 0 && { savedBytes }), incomplete, ...past };
    if (!request.reclaimable) return usage;
    const { versionedSinceMs } = request;
    return {
      ...usage,
      ...(versionedSinceMs && { earlierTrashBytes: this.#store.trashUsage(prefix, versionedSinceMs).storedBytes }),
      oldNames: this.#store.movedUsage(prefix),
      reclaimable: reclaimable({
        policy: this.#map().policy,
        live,
        trash: this.#store.trashUsage(prefix),
        garbage: prefix === "/" ? this.#garbage() : undefined,
      }),
    };
  }

  /** If the prefix is not a directory, it may be a file, which is then the only entry. */
  #fileAt(
    path: Path,
    { kind, restorable, withoutMoved }: ListRequest,
    partitions: ReadonlySet<number> | undefined,
  ): ListEntry | undefined {
    const file = isMarker(path) ? undefined : this.#shown.entry(path);
    if (file === undefined || file.tombstone !== (kind === ListKind.TRASH)) return undefined;
    if ((restorable && file.oldVersions === 0) || (withoutMoved && isOnlyOldName(file))) return undefined;
    return partitions === undefined || partitions.has(file.partition) ? listEntry(file) : undefined;
  }
}
