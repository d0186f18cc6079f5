/** Arguments such as `office:/docs` in commands that work on one cluster. The name is honoured or refused, but never dropped. */
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { QdfsError } from "../../core/base/errors.ts";
import { isExact } from "../../core/base/path.ts";
import { shellCommand, shellQuote } from "../../core/base/shell.ts";
import { beforeDashes } from "../parsing/arguments.ts";
import { parseLocation } from "./clusters.ts";
import { remoteLookalike } from "./remote-lookalike.ts";

/**
 * What an argument is. A `path` is in a cluster, and may name it. A `plain path` is in the cluster that the flags select. A
 * `local` argument is a file on this machine. The command itself interprets any `other` argument, such as `db:7000`.
 */
type Role = "path" | "plain path" | "local" | "other";
type Roles = (index: number, count: number) => Role;

const local: Roles = () => "local";
const other: Roles = () => "other";

/** The roles by command, or by its first word. The arguments of all remaining commands are paths. */
const ROLES: Readonly<Record<string, Roles>> = {
  put: (index, count) => (index > 0 && index === count - 1 ? "path" : "local"),
  get: (index, count) => (index > 0 && index === count - 1 ? "local" : "path"),
  mount: (index) => (index === 0 ? "path" : "local"),
  import: (index) => (index === 0 ? "other" : "plain path"),
  "user can": (index) => (index === 2 ? "path" : "other"),
  "user export": local,
  "user import": local,
  backup: local,
  "restore-backup": local,
  bench: local,
  check: local,
  admit: other,
  drain: other,
  remove: other,
  replace: other,
  "token revoke": other,
  cluster: other,
  completion: other,
  diff: other,
  encrypt: other,
  health: other,
  login: other,
  mirror: other,
  server: other,
  sync: other,
  user: other,
};

/** The flags whose value is a plain path. */
const PATH_FLAG = /^--(?:prefix|after|into)=(.*)$/s;
const CLUSTER_FLAG = /^(?:-c|--cluster)=/;

export interface NamedPaths {
  /** It is undefined if the paths name only the default cluster, with `qdfs:`. */
  readonly cluster?: string;
  /** Another argument, which names the default cluster with `qdfs:`. It is undefined with -c, as is `unnamed`. */
  readonly inDefault?: string | undefined;
  /** Another argument, which names no cluster, and therefore is in the one that the command works on. */
  readonly unnamed?: string | undefined;
  /** Set if one side of `cp` is local. */
  readonly transfer?: "upload" | "download" | undefined;
  /**
   * The last path names no cluster, although another does. It is taken as one in the cluster, but may be meant for a new local
   * directory.
   */
  readonly hasBareTarget?: boolean;
}

/**
 * Turns `home:/path` into `/path --cluster=home`. `words` are those from `arrange`. The command must still check that `named`
 * agrees with its flags, which may take a connection.
 * @throws QdfsError BAD_USAGE: there are several clusters, or a name is in the wrong place; BAD_PATH: a path looks local
 */
export function withoutClusters(command: string, words: readonly string[]): { words: readonly string[]; named?: NamedPaths } {
  const flags = beforeDashes(words);
  const typed = words.slice(flags.length + 1);
  const transfer = command === "cp" ? transferOf(typed) : undefined;
  const roles: Roles =
    ROLES[transfer ? { upload: "put", download: "get" }[transfer] : command] ??
    ROLES[command.replace(/ .*/, "")] ??
    (() => "path");
  const restoresStore = command === "restore-backup" && flags.some((flag) => /^--(?:from=|activate$)/.test(flag));
  const roleAt = (index: number): Role => (restoresStore ? "plain path" : roles(index, typed.length));
  for (const flag of flags) refuseName(command, PATH_FLAG.exec(flag)?.[1] ?? "", "plain path");
  for (const [index, word] of typed.entries()) refuseName(command, word, roleAt(index));

  const paths = typed.filter((_, index) => roleAt(index) === "path");
  const locations = paths.map(parseLocation);
  if (locations.every((location) => location === undefined)) return { words };
  const [cluster, second] = new Set(locations.flatMap((location) => location?.cluster ?? []));
  if (second !== undefined)
    throw new QdfsError("BAD_USAGE", `this command works on one cluster, not on ${cluster} and ${second}`, {
      hint: "`qdfs sync` copies between clusters",
    });
  const stray = paths.find((path, index) => locations[index] === undefined && looksLocal(path));
  if (stray !== undefined)
    throw new QdfsError("BAD_PATH", `${shellQuote(stray)} looks like a local path, but ${command} works within the cluster`, {
      hint: `\`qdfs put\` stores local files, and \`qdfs get\` fetches files; otherwise begin each path with ${cluster ?? "qdfs"}:`,
    });

  const bare = [...flags, "--", ...typed.map((word, index) => (roleAt(index) === "path" && parseLocation(word)?.path) || word)];
  const hasBareTarget = locations.at(-1) === undefined;
  if (cluster === undefined) return { words: bare, named: { transfer, hasBareTarget } };
  const unnamed = paths.find((_, index) => locations[index] === undefined);
  const inDefault = paths.find((_, index) => locations[index] !== undefined && locations[index].cluster === undefined);
  const named = flags.some((flag) => CLUSTER_FLAG.test(flag)) ? { cluster } : { cluster, inDefault, unnamed };
  return { words: [`--cluster=${cluster}`, ...bare], named: { ...named, transfer, hasBareTarget } };
}

/** The direction of a `cp` in which all of one side names a cluster, and all of the other side looks local. */
function transferOf(typed: readonly string[]): NamedPaths["transfer"] {
  const [sources, target = ""] = [typed.slice(0, -1), typed.at(-1)];
  const isNamed = (word: string): boolean => parseLocation(word) !== undefined;
  const isLocal = (word: string): boolean => !isNamed(word) && looksLocal(word);
  if (isNamed(target) && sources.every(isLocal)) return "upload";
  // A target such as `ofice:docs` is more likely a mistyped cluster than a new local file.
  return isLocal(target) && sources.every(isNamed) && remoteLookalike("cp", typed) === undefined ? "download" : undefined;
}

/** @throws QdfsError BAD_USAGE: the word names a cluster, which its role does not allow */
function refuseName(command: string, word: string, role: Role): void {
  const location = role === "local" || role === "plain path" ? parseLocation(word) : undefined;
  if (location === undefined) return;
  if (role === "local")
    throw new QdfsError("BAD_USAGE", `${shellQuote(word)} is not a local path, but ${command} needs one in its place`, {
      hint: `\`qdfs cp\` copies within a cluster, and \`qdfs sync\` between clusters; a local file of this name is ${shellQuote(`./${word}`)}`,
    });
  const flag = location.cluster === undefined ? [] : ["-c", location.cluster];
  throw new QdfsError("BAD_USAGE", `${command} does not take the name of a cluster in ${shellQuote(word)}`, {
    hint: shellCommand`write ${location.path} ${flag}`,
  });
}

/** Whether the path or its directory exists on this machine. The root directory does not count, since every cluster has one. */
function looksLocal(path: string): boolean {
  if (/^\.\.?\//.test(path)) return true; // No path in a cluster begins with ./ or ../.
  return !isExact(path) && [path, dirname(path)].some((one) => one !== "/" && existsSync(one));
}
