/** Reads the trash of all the folders below a path that a caller may list, by name or by the time of deletion. */
import { QdfsError } from "../../../core/base/errors.ts";
import { ROOT } from "../../../core/base/path.ts";
import { markerOf } from "../../../core/base/register-name.ts";
import { compareUtf8 } from "../../../core/base/utf8-order.ts";
import { LIST_PAGE_MAX } from "../../../core/limits.ts";
import type { ListEntry } from "../../../core/wire/generated/messages.ts";
import { ownFolders } from "../access/own-folders.ts";
import type { ConsoleRequest, UncheckedRequest } from "../requests/call.ts";
import { maySeeDeleted } from "../requests/hidden-versions.ts";
import { type Need, onFolder } from "../requests/needs.ts";

/** The catalogue is ordered by name. One pass over it finds this many of the newest entries. */
const SORTED_AT_ONCE = 2 * LIST_PAGE_MAX;

export interface DeletedEntry {
  readonly entry: ListEntry;
  /** The request with the permission to list the entry's folder. */
  readonly request: ConsoleRequest;
}

type Position = Pick<ListEntry, "writtenAtMs" | "path">;

export class TrashListing {
  /** Says what may be missing from the entries so far, or is empty. */
  incomplete = "";
  readonly #request: UncheckedRequest;
  readonly #folders: readonly string[];

  static async of(request: UncheckedRequest, path: string): Promise<TrashListing> {
    const folders = await trashFolders(request, path);
    // Without any folder, the authorizer words the refusal.
    return new TrashListing(request, folders.length > 0 || path === ROOT ? folders : [path]);
  }

  private constructor(request: UncheckedRequest, folders: readonly string[]) {
    this.#request = request;
    this.#folders = folders;
  }

  async *byName(after: string): AsyncGenerator<DeletedEntry, undefined> {
    const { rights, query, signal } = this.#request;
    for (const folder of this.#folders) {
      const request = await this.#request.permit(toListTrash(folder));
      if (!rights.isOperator && !(await maySeeDeleted(request, folder))) continue;
      const listed = request.client.trash(folder, {
        after,
        allowIncomplete: true,
        withMoved: rights.isOperator && query.has("withMoved"),
      });
      try {
        for await (const entry of listed) {
          if (signal.aborted) return;
          if (rights.isOperator || entry.path.startsWith(markerOf(folder))) yield { entry, request };
        }
      } finally {
        this.incomplete ||= listed.incomplete;
      }
    }
  }

  /** `cursor` is empty, or comes from `timeCursor`. @throws QdfsError BAD_REQUEST */
  async *newestFirst(cursor: string): AsyncGenerator<DeletedEntry, undefined> {
    const newestOf = (all: DeletedEntry[]) => all.sort((a, b) => compareByTime(a.entry, b.entry)).slice(0, SORTED_AT_ONCE);
    for (let after: Position | undefined = positionOf(cursor); after !== undefined;) {
      let found: DeletedEntry[] = [];
      for await (const deleted of this.byName("")) {
        if (compareByTime(deleted.entry, after) > 0) found.push(deleted);
        if (found.length === 2 * SORTED_AT_ONCE) found = newestOf(found);
      }
      found = newestOf(found);
      yield* found;
      after = found[SORTED_AT_ONCE - 1]?.entry;
    }
  }
}

/** Whether the trash of a folder can show the caller anything, if only from some of its subfolders. */
export async function maySeeTrash(request: UncheckedRequest, path: string): Promise<boolean> {
  for (const folder of await trashFolders(request, path))
    if (await maySeeDeleted(await request.permit(toListTrash(folder)), folder)) return true;
  return false;
}

/** The outermost folders at or below a path whose versions the caller may list, in byte order. */
async function trashFolders(request: UncheckedRequest, path: string): Promise<readonly string[]> {
  const { rights } = request;
  if (rights.isOperator) return [path];
  const found: string[] = [];
  for (const top of path === ROOT ? (await rights.visibleBuckets()).map(({ name }) => `/${name}/`) : [path])
    found.push(...((await rights.allows(toListTrash(top))) ? [top] : await ownFolders(request, top, toListTrash)));
  const outermost: string[] = [];
  for (const folder of found.sort(compareUtf8)) {
    const last = outermost.at(-1);
    if (last === undefined || !folder.startsWith(last)) outermost.push(folder);
  }
  return outermost;
}

function toListTrash(folder: string): Need {
  return onFolder("ListBucketVersions", folder, { isRecursive: true });
}

export function timeCursor({ writtenAtMs, path }: Position): string {
  return `${writtenAtMs}${path}`;
}

function positionOf(cursor: string): Position {
  if (cursor === "") return { writtenAtMs: Number.POSITIVE_INFINITY, path: "" };
  const [, time, path] = /^(-?\d{1,16})(\/.*)$/s.exec(cursor) ?? [];
  if (path === undefined) throw new QdfsError("BAD_REQUEST", "`after` is not a position in the trash");
  return { writtenAtMs: Number(time), path };
}

function compareByTime(a: Position, b: Position): number {
  return b.writtenAtMs - a.writtenAtMs || compareUtf8(a.path, b.path);
}
