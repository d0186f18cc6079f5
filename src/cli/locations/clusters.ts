/**
 * The clusters that the user has named, in `~/.config/qdfs/clusters.json`: an object with the addresses by name, as in
 * `{"home": "10.0.0.9:7000"}`. The first one is used if a command names none.
 */

import { mkdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { messageOf, QdfsError, systemCode } from "../../core/base/errors.ts";
import { homeDirectory } from "../../core/base/home.ts";
import { parseJson } from "../../core/base/json.ts";
import { isExact } from "../../core/base/path.ts";
import { redactSecrets } from "../../core/base/redact.ts";
import { decodeText, readUpTo } from "../../core/base/saved-file.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { formatRoundSize, parseAddresses } from "../../core/base/units.ts";
import { asLocalFailure, localFailure } from "../../host/local/local-failure.ts";
import { writeDurably } from "../../host/local/replace-file.ts";

/** The addresses of each named cluster, in the order of the file. */
export type Clusters = ReadonlyMap<string, string>;

/** The name that stands for the default cluster in arguments, as in `qdfs:/path`. */
const USUAL = "qdfs";
const NAME = /^[a-z0-9][a-z0-9_.-]*$/i;
const FILE_BYTES_MAX = 2 ** 20;

export function clustersFile(): string {
  return join(process.env.XDG_CONFIG_HOME || join(homeDirectory(), ".config"), "qdfs", "clusters.json");
}

/** @throws QdfsError LOCAL_FILE */
export function readClusters(): Clusters {
  const file = clustersFile();
  let bytes: Buffer | undefined;
  try {
    bytes = readUpTo(file, FILE_BYTES_MAX);
  } catch (error) {
    if (systemCode(error) === "ENOENT") return new Map();
    throw asLocalFailure(error, file);
  }
  if (bytes === undefined) throw localFailure(file, `it has more than ${formatRoundSize(FILE_BYTES_MAX)}`);
  return parseClusters(decodeText(bytes), file);
}

/**
 * Parses clusters.json, allowing a trailing comma. JSON.parse is not used because it gives no line numbers, quotes tokens in its
 * errors, drops the first of two equal names, and reorders numeric names. @throws QdfsError LOCAL_FILE
 */
export function parseClusters(text: string, file: string): Clusters {
  const words = [...text.matchAll(/"(?:[^"\\\n]|\\.)*"?|\S/g)];
  let next = 0;
  const mistake = (what: string, word = words[next] ?? words.at(-1)): QdfsError => {
    const line = text.slice(0, word?.index).split("\n").length;
    return localFailure(file, `line ${line}: ${what}`, 'correct it; it should look like {"home": "10.0.0.9:7000"}');
  };
  const expected = (what: string) => mistake(/^[/#]/.test(words[next]?.[0] ?? "") ? "JSON has no comments" : `expected ${what}`);
  const skip = (sign: string): boolean => {
    const isThere = words[next]?.[0] === sign;
    if (isThere) next += 1;
    return isThere;
  };
  const string = (what: string): string => {
    const value = parseJson(words[next]?.[0] ?? "");
    if (typeof value !== "string") throw expected(`${what} in straight double quotes`);
    next += 1;
    return value;
  };
  const clusters = new Map<string, string>();
  if (words.length === 0) return clusters;
  if (!skip("{")) throw expected("{");
  while (!skip("}")) {
    const name = string("} or a name");
    if (clusters.has(name)) throw mistake(`${JSON.stringify(name)} is there twice`, words[next - 1]);
    if (!skip(":")) throw expected("a colon");
    clusters.set(name, string("the addresses or the token"));
    if (!skip(",") && words[next]?.[0] !== "}") throw expected("a comma or } before this");
  }
  if (next < words.length) throw expected("nothing after }");
  return clusters;
}

/** @throws QdfsError BAD_USAGE: the name cannot be used; LOCAL_FILE */
export function writeClusters(clusters: Clusters): void {
  const bad = [...clusters.keys()].find(
    (name) => !NAME.test(name) || name === USUAL || isExact(`${name}:`) || redactSecrets(name) !== name,
  );
  if (bad !== undefined)
    throw new QdfsError("BAD_USAGE", `a cluster cannot be called ${JSON.stringify(bad)}`, {
      hint: "use letters and digits, as in home",
    });
  const file = clustersFile();
  const entries = [...clusters].map(([name, addresses]) => `\n  ${JSON.stringify(name)}: ${JSON.stringify(addresses)}`);
  const bytes = Buffer.from(`{${entries.join(",")}\n}\n`);
  if (bytes.length > FILE_BYTES_MAX) throw localFailure(file, `it would have more than ${formatRoundSize(FILE_BYTES_MAX)}`);
  try {
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  } catch (error) {
    throw asLocalFailure(error, dirname(file));
  }
  writeDurably(file, bytes);
}

/** A URL such as s3://bucket looks like a location in a cluster with one of these names. */
const URL_SCHEMES: readonly string[] = ["s3", "s3a", "gs", "http", "https"];
const FOR_URLS =
  "a bucket of this cluster is qdfs:/BUCKET. `qdfs import URL` copies from another S3 service, and `qdfs backup --to URL` saves to one";

/** The addresses of the named cluster or, without a name, of the default one. @throws QdfsError BAD_USAGE, LOCAL_FILE */
export function addressesOf(name: string | undefined, clusters = readClusters()): readonly string[] | undefined {
  const meant = name === undefined || name === USUAL ? [...clusters.keys()][0] : name;
  if (meant === undefined) return undefined;
  const addresses = clusters.get(meant);
  const add = `\`${shellCommand`qdfs cluster add ${meant} HOST:PORT`}\``;
  if (addresses === undefined)
    throw new QdfsError("BAD_USAGE", `there is no cluster called ${meant}`, {
      hint: URL_SCHEMES.includes(meant.toLowerCase()) ? FOR_URLS : `${add} adds it; \`qdfs cluster ls\` lists those that exist`,
    });
  try {
    return parseAddresses(addresses);
  } catch (error) {
    throw new QdfsError("BAD_USAGE", `${clustersFile()}, cluster ${meant}: ${messageOf(error)}`, { hint: `${add} corrects it` });
  }
}

export interface Location {
  /** The cluster's name, or undefined for the default cluster. */
  readonly cluster: string | undefined;
  readonly path: string;
}

/** The name of a cluster, and what follows its colon. */
export const NAMED = /^([a-z0-9][a-z0-9_.-]*):(.*)$/is;

/**
 * `home:/path` is a location in the cluster `home`, and `qdfs:/path` is one in the usual cluster. Undefined: `text` is neither.
 * The first slash may be missing, as with rclone, if there is such a cluster: files have names like `12:30`, too.
 */
export function parseLocation(text: string): Location | undefined {
  const [, name, path] = NAMED.exec(text) ?? [];
  if (name === undefined || path === undefined || isExact(text)) return undefined;
  const isUsual = name === USUAL;
  if (!path.startsWith("/") && !isUsual && !readClusters().has(name)) return undefined;
  return { cluster: isUsual ? undefined : name, path: path.startsWith("/") || isExact(path) ? path : `/${path}` };
}
