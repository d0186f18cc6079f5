/**
 * Exposes old versions as files. `DIR/.versions` has a directory for each file of DIR, deleted or not, with one file per version.
 */

import { NO_PERMISSIONS } from "../../client/check-options.ts";
import type { Client } from "../../client/client.ts";
import type { VersionsOptions } from "../../client/types.ts";
import { codeOf } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { joinPath } from "../../core/base/path.ts";
import { Kind, type Version } from "../../core/wire/generated/messages.ts";
import type { Catalogue } from "./catalogue.ts";
import { FILE_MODE, type FindOptions, type FoundEntry, inlineOf, type NamesPage, type Place, typeOf, type View } from "./view.ts";

/** The hidden directory of versions. It is never listed, so tree walks skip it. A real entry with this name hides it. */
export const VERSIONS_NAME = ".versions";

/** How many recent versions to check for a readable one. Consecutive delete markers are rare, so a few suffice. */
const NEWEST_VERSIONS = 8;
/** How far back the versions of an earlier owner are examined. Older ones are only for that owner. */
const EXAMINED_VERSIONS = 64;
const OWNER_BITS = 0o700;

/** The entries of a `.versions`. The kernel lets only those into one of them who may read its file. */
export class VersionsView implements View {
  readonly isWritable = false;
  readonly #client: Client;
  readonly #catalogue: Catalogue;

  constructor(client: Client, catalogue: Catalogue) {
    this.#client = client;
    this.#catalogue = catalogue;
  }

  async find(place: Place, name: string): Promise<FoundEntry | undefined> {
    const file = joinPath(directoryOf(place), name);
    const recent = await versionsOf(this.#client, file, { limit: NEWEST_VERSIONS });
    const newest = recent.find(isReadable);
    if (newest === undefined) return undefined;
    return { type: "directory", version: markerFor(newest, newest === recent[0]), view: new FileVersionsView(this.#client) };
  }

  async list(place: Place, after: string, limit: number): Promise<NamesPage> {
    const { names, next } = await this.#catalogue.list(directoryOf(place), after, limit, true);
    return { names: names.filter(({ listedAs }) => listedAs === "file"), next };
  }
}

/** The entries of a `.versions/NAME`. */
class FileVersionsView implements View {
  readonly isWritable = false;
  readonly #client: Client;

  constructor(client: Client) {
    this.#client = client;
  }

  async find(place: Place, name: string, { withContent }: FindOptions): Promise<FoundEntry | undefined> {
    const register = fileOf(place);
    const version = /^[1-9]\d{0,14}$/.test(name) ? await this.#client.head(register, { version: Number(name) }) : undefined;
    if (version === undefined) return undefined;
    const inline = withContent ? await inlineOf(this.#client, register, version) : undefined;
    const isSameOwner = version.owner?.uid === place.stored?.owner?.uid;
    const shown = isSameOwner ? version : await this.#withLaterLimits(register, version);
    return { type: typeOf(version), version: shown, inline, register, view: this };
  }

  /** Whoever takes over a name owns its directory of versions, but gets nothing that was closed or deleted before. */
  async #withLaterLimits(register: Path, version: Version): Promise<Version> {
    const newest = await versionsOf(this.#client, register, { limit: EXAMINED_VERSIONS });
    const since = newest.slice(0, newest.findIndex((one) => one.version === version.version) + 1);
    const isOwnersOnly = since.length === 0 || !since.every(isReadable);
    const limit = isOwnersOnly ? 0 : since.reduce((bits, { mode }) => bits & (mode || FILE_MODE), 0o777);
    return { ...version, mode: (version.mode || FILE_MODE) & (limit | OWNER_BITS) || NO_PERMISSIONS };
  }

  async list(place: Place, after: string, limit: number): Promise<NamesPage> {
    const versions = await versionsOf(this.#client, fileOf(place), { limit, ...(after !== "" && { below: Number(after) }) });
    return {
      names: versions.filter(isReadable).map(({ version }) => ({ name: String(version), listedAs: "file" })),
      next: versions.length < limit ? undefined : String(versions.at(-1)?.version),
    };
  }
}

/**
 * The attributes of `.versions/NAME`, whose owner is that of the file. Whoever has deleted a file, or moved it elsewhere, expects
 * that its readers no longer get it.
 */
function markerFor(newest: Version, isCurrent: boolean): Version {
  const reading = (newest.mode || FILE_MODE) & (isCurrent ? 0o444 : 0o400);
  return { ...newest, mode: reading | (reading >> 2) || NO_PERMISSIONS, metadata: {}, headers: {} };
}

/** `/a/.versions` → `/a/` */
function directoryOf({ path }: Place): Path {
  return path.slice(0, -VERSIONS_NAME.length);
}

/** `/a/.versions/b` → `/a/b` */
function fileOf({ path }: Place): Path {
  const slash = path.lastIndexOf("/");
  return path.slice(0, slash - VERSIONS_NAME.length) + path.slice(slash + 1);
}

function isReadable({ tombstone, kind }: Version): boolean {
  return !tombstone && kind !== Kind.DELETED;
}

async function versionsOf(client: Client, path: Path, options: VersionsOptions): Promise<readonly Version[]> {
  try {
    return await client.versions(path, options);
  } catch (error) {
    if (codeOf(error) === "NOT_FOUND") return [];
    throw error;
  }
}
