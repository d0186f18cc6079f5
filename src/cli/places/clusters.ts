/**
 * The clusters that the user has named, in `~/.config/qdfs/clusters.json`: an object with the addresses by name, as in
 * `{"home": "10.0.0.9:7000"}`. The first one is used if a command names none.
 */

import { mkdirSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { QdfsError } from "../../base/errors.ts";
import { isExact } from "../../base/path.ts";
import { parseAddresses } from "../../base/units.ts";
import { asLocalFailure, localFailure, systemCodeOf } from "../local/local-failure.ts";
import { writeDurably } from "../local/replace-file.ts";

export type Clusters = Readonly<Record<string, string>>;

/** In arguments: the cluster that is used if none is named. */
const USUAL = "qdfs";
const NAME = /^[a-z0-9][a-z0-9_.-]*$/i;

function clustersFile(): string {
  return join(process.env.XDG_CONFIG_HOME || join(process.env.HOME || homedir(), ".config"), "qdfs", "clusters.json");
}

/** @throws QdfsError LOCAL_FILE */
export function readClusters(): Clusters {
  const file = clustersFile();
  try {
    const clusters: unknown = JSON.parse(readFileSync(file, "utf8"));
    if (isClusters(clusters)) return clusters;
  } catch (error) {
    if (systemCodeOf(error) === "ENOENT") return {};
    if (systemCodeOf(error) !== undefined) throw asLocalFailure(error, file);
  }
  throw localFailure(file, 'it should look like {"home": "10.0.0.9:7000"}', "correct it, or delete it");
}

function isClusters(value: unknown): value is Clusters {
  return typeof value === "object" && value !== null && Object.values(value).every((addresses) => typeof addresses === "string");
}

/** @throws QdfsError BAD_USAGE: the name cannot be used; LOCAL_FILE */
export function writeClusters(clusters: Clusters): void {
  const bad = Object.keys(clusters).find((name) => !NAME.test(name) || name === USUAL || isExact(`${name}:`));
  if (bad !== undefined)
    throw new QdfsError("BAD_USAGE", `a cluster cannot be called ${JSON.stringify(bad)}`, {
      hint: "use letters and digits, as in home",
    });
  const file = clustersFile();
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  writeDurably(file, Buffer.from(`${JSON.stringify(clusters, null, 2)}\n`));
}

/** The addresses of the named cluster or, without a name, of the default one. @throws QdfsError BAD_USAGE, LOCAL_FILE */
export function addressesOf(name: string | undefined): readonly string[] | undefined {
  const clusters = readClusters();
  if (name === undefined || name === USUAL) {
    const [first] = Object.values(clusters);
    return first === undefined ? undefined : parseAddresses(first);
  }
  const addresses = clusters[name];
  if (addresses !== undefined) return parseAddresses(addresses);
  const hint = `\`qdfs cluster add ${name} HOST:PORT\` adds it; \`qdfs cluster ls\` lists those that exist`;
  throw new QdfsError("BAD_USAGE", `there is no cluster called ${name}`, { hint });
}

export interface Place {
  /** Undefined: the cluster that is used if none is named. */
  readonly cluster: string | undefined;
  readonly path: string;
}

/** Commands whose arguments may be local, or in different clusters. All others work on one cluster. */
export const TAKE_PLACES: readonly string[] = ["completion", "diff", "sync", "import"];

/** The name of a cluster, and what follows its colon. */
export const NAMED = /^([a-z0-9][a-z0-9_.-]*):(.*)$/is;

/**
 * `home:/path` is a place in the cluster `home`, and `qdfs:/path` is one in the usual cluster. Undefined: `text` is neither. The
 * first slash may be missing, as with rclone, if there is such a cluster: files have names like `12:30`, too.
 */
export function parsePlace(text: string): Place | undefined {
  const [, name, path] = NAMED.exec(text) ?? [];
  if (name === undefined || path === undefined || isExact(text)) return undefined;
  const isUsual = name === USUAL;
  if (!path.startsWith("/") && !isUsual && !Object.hasOwn(readClusters(), name)) return undefined;
  return { cluster: isUsual ? undefined : name, path: path.startsWith("/") || isExact(path) ? path : `/${path}` };
}
