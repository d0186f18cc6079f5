/** Arguments such as `office:/docs` in commands that work on one cluster. The name is honoured or refused, but never dropped. */
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { QdfsError } from "../../core/base/errors.ts";
import { isExact } from "../../core/base/path.ts";
import { shellCommand, shellQuote } from "../../core/base/shell.ts";
import { beforeDashes } from "../parsing/arguments.ts";
import { type Described, type Role, roleOf } from "../parsing/verb.ts";
import { parseLocation } from "./clusters.ts";

/** The flags whose value is a plain path. */
const PATH_FLAG = /^--(?:prefix|after|into)=(.*)$/s;
/** As in `typo:dir` or `ann@host:/dir`. A colon between digits belongs to a time, as in `backup-12:30`. */
const REMOTE = /^(\w[\w.@-]*):(?!(?<=\d:)\d)/;
const CLUSTER_FLAG = /^(?:-c|--cluster)=/;

const TRANSFERS = { upload: { roles: ["local"] }, download: { target: "local" } } as const;

export interface NamedPaths {
  /** It is undefined if the paths name only the default cluster, with `qdfs:`. */
  readonly cluster?: string;
  /** Another argument, which names the default cluster with `qdfs:`. It is undefined with -c, as is `unnamed`. */
  readonly inDefault?: string | undefined;
  /** Another argument, which names no cluster, and therefore is in the one that the command works on. */
  readonly unnamed?: string | undefined;
  /** Set if one side of `cp` is local. */
  readonly transfer?: "upload" | "download" | undefined;
  /** The last path names no cluster, although another does. */
  readonly hasBareTarget?: boolean;
}

/**
 * Turns `home:/path` into `/path --cluster=home`. `words` are those from `arrange`. The command must still check that `named`
 * agrees with its flags, which may take a connection.
 * @throws QdfsError BAD_USAGE: there are several clusters, or a name is in the wrong place; BAD_PATH: a path looks local
 */
export function withoutClusters(row: Described, words: readonly string[]): { words: readonly string[]; named?: NamedPaths } {
  const flags = beforeDashes(words);
  const typed = words.slice(flags.length + 1);
  const command = row.name;
  const transfer = row.transfers ? transferOf(typed) : undefined;
  const roles: Described = transfer ? { ...row, ...TRANSFERS[transfer] } : row;
  const roleAt = (index: number): Role => roleOf(roles, index, typed.length);
  if (roles.target !== undefined) refuseRemote(typed.slice(1).at(-1) ?? "", roles.target);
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

/** The direction of a `cp` in which only one side names a cluster. */
function transferOf(typed: readonly string[]): NamedPaths["transfer"] {
  const [sources, target = ""] = [typed.slice(0, -1), typed.at(-1)];
  const isNamed = (word: string): boolean => parseLocation(word) !== undefined;
  const isBare = (word: string): boolean => !isNamed(word) && !isExact(word);
  if (isNamed(target) && sources.every(isBare)) return "upload";
  return isBare(target) && sources.every(isNamed) ? "download" : undefined;
}

/** @throws QdfsError BAD_USAGE: the target seems to be on another machine, but would be taken as an ordinary name */
function refuseRemote(target: string, role: Role): void {
  const name = REMOTE.exec(target)?.[1];
  if (name === undefined || isExact(target) || parseLocation(target) !== undefined) return;
  const spelling = shellQuote(`${role === "path" ? "" : "."}/${target}`);
  throw new QdfsError("BAD_USAGE", `there is no cluster called ${name}`, {
    hint: `\`qdfs cluster ls\` lists those that exist. For a file or directory of this name, write ${spelling}`,
  });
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
export function looksLocal(path: string): boolean {
  return isDotted(path) || (!isExact(path) && [path, dirname(path)].some((one) => one !== "/" && existsSync(one)));
}

/** Whether the path has a `.` or `..` in it, which only a local one can. */
export function isDotted(path: string): boolean {
  return !isExact(path) && /(^|\/)\.\.?(\/|$)/.test(path);
}
