/** The map cache on disk: one JSON file per cluster, replaced atomically. A file that cannot be read counts as absent. */
import { mkdir, readdir, readFile, rename, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { homeDirectory } from "../../core/base/home.ts";
import { checkedMap } from "../../core/cluster/levels/check-map.ts";
import { isNewerMap } from "../../core/cluster/map/map.ts";
import type { Random } from "../../core/ports.ts";
import { mapCodec } from "../../core/wire/codec.ts";
import type { ClusterMap } from "../../core/wire/messages.ts";
import type { MapCache } from "./map-cache.ts";

const SUFFIX = ".map.json";
const FORMAT = 1;
/** Each temporary cluster leaves a file, and `find` reads all. An evicted map is stored again when its cluster is next used. */
const CLUSTERS_MAX = 256;

interface Kept {
  /** The addresses through which the cluster was reached. */
  readonly addresses: readonly string[];
  readonly map: ClusterMap;
}

/** `$XDG_CACHE_HOME/qdfs`, else `~/.cache/qdfs`. */
export function defaultCacheDir(environment: Readonly<Record<string, string | undefined>>): string {
  return join(environment.XDG_CACHE_HOME || join(homeDirectory(environment), ".cache"), "qdfs");
}

export class FileMapCache implements MapCache {
  readonly #directory: string;
  readonly #random: Random;
  readonly #clustersMax: number;

  constructor(directory: string, random: Random, clustersMax: number = CLUSTERS_MAX) {
    this.#clustersMax = clustersMax;
    this.#directory = directory;
    this.#random = random;
  }

  async find(addresses: readonly string[]): Promise<ClusterMap | undefined> {
    const wanted = new Set(addresses);
    let best: { readonly keptAtMs: number; readonly map: ClusterMap } | undefined;
    for (const name of await readdir(this.#directory).catch(() => [])) {
      if (!name.endsWith(SUFFIX)) continue;
      const file = join(this.#directory, name);
      const kept = await load(file, wanted);
      if (kept === undefined) continue;
      const keptAtMs = await modifiedAtMs(file);
      if (best === undefined || keptAtMs > best.keptAtMs) best = { keptAtMs, map: kept.map };
    }
    return best?.map;
  }

  async keep(map: ClusterMap, reachedThrough: readonly string[]): Promise<void> {
    if (!/^[\w-]{1,64}$/.test(map.clusterId)) return;
    const file = join(this.#directory, `${map.clusterId}${SUFFIX}`);
    const found = await load(file);
    const before = found?.map.clusterId === map.clusterId ? found : undefined; // a file with another cluster's map is damaged
    const known = new Set(before?.addresses);
    if (before !== undefined && !isNewerMap(map, before.map) && reachedThrough.every((address) => known.has(address))) return;
    const newest = before !== undefined && isNewerMap(before.map, map) ? before.map : map;
    const addresses = [...new Set([...reachedThrough, ...known])].slice(0, 32);
    const text = JSON.stringify({
      format: FORMAT,
      addresses,
      servers: serversOf(newest),
      map: mapCodec.encode(newest).toString("base64"),
    });
    const temporary = `${file}.${this.#random.hex(8)}`;
    try {
      await mkdir(this.#directory, { recursive: true });
      await writeFile(temporary, text);
      await rename(temporary, file);
      if (before === undefined) await this.#evictFor(file);
    } catch {
      await rm(temporary, { force: true }).catch(() => {});
    }
  }

  /** Deletes the maps that were written longest ago, to make room for this new file. */
  async #evictFor(added: string): Promise<void> {
    const files = (await readdir(this.#directory)).map((name) => join(this.#directory, name));
    const others = files.filter((file) => file.endsWith(SUFFIX) && file !== added);
    if (others.length < this.#clustersMax) return;
    const dated = await Promise.all(others.map(async (file) => ({ file, atMs: await modifiedAtMs(file) })));
    for (const { file } of dated.sort((a, b) => b.atMs - a.atMs).slice(this.#clustersMax - 1)) await rm(file, { force: true });
  }
}

async function modifiedAtMs(file: string): Promise<number> {
  return (await stat(file).catch(() => undefined))?.mtimeMs ?? 0;
}

function serversOf({ supernodes, nodes }: ClusterMap): readonly string[] {
  return [...supernodes, ...nodes.map(({ grpc }) => grpc)];
}

/** `wanted`: only if the cluster has one of these addresses. The maps of other clusters are skipped, because decoding is slow. */
async function load(file: string, wanted?: ReadonlySet<string>): Promise<Kept | undefined> {
  try {
    const parsed: unknown = JSON.parse(await readFile(file, "utf8"));
    if (typeof parsed !== "object" || parsed === null) return undefined;
    const { format, addresses, servers, map } = parsed as Record<string, unknown>;
    if (format !== FORMAT || !Array.isArray(addresses) || typeof map !== "string") return undefined;
    const isWanted = (known: readonly unknown[]) =>
      wanted === undefined || [...addresses, ...known].some((address) => typeof address === "string" && wanted.has(address));
    if (Array.isArray(servers) && !isWanted(servers)) return undefined;
    const texts = addresses.filter((address) => typeof address === "string");
    const decoded = checkedMap(mapCodec.decode(Buffer.from(map, "base64")));
    // Older programs did not store `servers`.
    return isWanted(serversOf(decoded)) ? { addresses: texts, map: decoded } : undefined;
  } catch {
    return undefined;
  }
}
