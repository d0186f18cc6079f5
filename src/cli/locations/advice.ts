/** What the user probably meant, when a command does not find what it was given. */

import { existsSync } from "node:fs";
import { detailsOf } from "../../core/base/error-details.ts";
import { type ErrorCode, QdfsError } from "../../core/base/errors.ts";
import { isExact } from "../../core/base/path.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { OTHER_MEANINGS } from "../parsing/other-names.ts";
import { NAMED, parseLocation, readClusters, TAKE_LOCATIONS } from "./clusters.ts";

const MISTAKES: readonly ErrorCode[] = ["NOT_FOUND", "BAD_PATH", "BAD_USAGE"];
/** Commands whose arguments may contain a colon, as in `EC:2` or HOST:PORT, but are not paths. */
const TAKE_NO_PATHS: readonly string[] = [
  "admit",
  "confirm-clock",
  "drain",
  "provision",
  "quorum",
  "recover",
  "remove",
  "replace",
  "retire",
  "scrub",
  "storage",
  "token",
  "weights",
];

/** Adds a hint to the error, if there is one. `locations` are the arguments as they were typed, without flags. */
export function withAdvice(error: unknown, verb: string, locations: readonly string[]): unknown {
  if (!(error instanceof QdfsError) || !MISTAKES.includes(error.code) || detailsOf(error).hint !== undefined) return error;
  const hint = (error.code === "BAD_USAGE" ? OTHER_MEANINGS[verb] : undefined) ?? adviceOn(verb, locations);
  return hint === undefined ? error : new QdfsError(error.code, error.message, { ...error.details, hint });
}

function adviceOn(verb: string, locations: readonly string[]): string | undefined {
  if (TAKE_NO_PATHS.includes(verb)) return undefined;
  if (verb === "cp" && locations.some((location) => parseLocation(location) !== undefined)) return undefined;
  const transfer = verb === "cp" || verb === "mv" ? transferAdvice(verb, locations) : undefined;
  if (transfer !== undefined) return transfer;
  if (verb === "import" || verb === "storage") return undefined; // a URL, or a code as in EC:2, names no cluster
  if (verb === "find" && locations.some((location) => /[*?]/.test(location)))
    return "`qdfs find --name '*.txt'` finds files by their names";
  for (const location of locations.filter((one) => !one.startsWith("/") && !isExact(one))) {
    const [name = "", ...below] = location.split("/");
    if (readClusters().has(name)) return `if you mean the cluster ${name}, write ${name}:/${below.join("/")}`;
    const [, unknown] = NAMED.exec(location) ?? [];
    if (unknown !== undefined && parseLocation(location) === undefined && !existsSync(location))
      return `if ${unknown} is a cluster, \`${shellCommand`qdfs cluster add ${unknown} HOST:PORT`}\` makes it known`;
  }
  return inCluster(verb, locations).some(isLocal)
    ? "/ is the top directory of the cluster, and there is no current one"
    : undefined;
}

/** Says how to upload or download, if one side of cp or mv is local, and the other names no cluster. */
function transferAdvice(verb: "cp" | "mv", locations: readonly string[]): string | undefined {
  const [sources, target = ""] = [locations.slice(0, -1), locations.at(-1)];
  const isUpload = sources.some((source) => isLocal(source) || existsSync(source));
  if (!isUpload && !isLocal(target)) return undefined;
  if (verb === "mv") return "mv works within the cluster; `qdfs put` stores local files, and `qdfs get` fetches files";
  const inCluster = (paths: readonly string[]): string =>
    shellCommand`${paths.map((path) => `qdfs:${path.startsWith("/") ? "" : "/"}${path}`)}`;
  if (!isLocal(target)) return `to upload, write the target as ${inCluster([target])}, or use \`qdfs put\``;
  if (sources.some(isLocal)) return "both sides are local; begin the one in the cluster with qdfs:, as in qdfs:/docs";
  return `to download, write ${inCluster(sources)} as the source, or use \`qdfs get\``;
}

/** The arguments that cannot be local. */
function inCluster(verb: string, locations: readonly string[]): readonly string[] {
  if (verb === "put") return locations.slice(-1);
  if (verb === "get") return locations.slice(0, -1);
  return TAKE_LOCATIONS.includes(verb) ? [] : locations;
}

/** `.`, `..` and what begins with them cannot be in a cluster. */
function isLocal(location: string): boolean {
  return /^\.{1,2}(\/|$)/.test(location);
}
