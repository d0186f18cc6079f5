/** Keeps comments and mistyped words in the list of `qdfs server` from becoming disks. */
import { existsSync } from "node:fs";
import { isAbsolute, join, resolve } from "node:path";
import { type Identity, readIdentity } from "../../adapters/storage/files/identity.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { shellCommand, shellQuote } from "../../core/base/shell.ts";
import { expandRanges } from "../../host/local/path-ranges.ts";
import type { Directory } from "../../host/supervisor/machines/directories.ts";
import { readMachineRecord } from "../../host/supervisor/machines/machine-record.ts";
import { clusterRootOf, isMachineDirectory } from "../../host/supervisor/up-directory.ts";
import { hasStore } from "../serve/server-volumes.ts";

type Words = readonly string[];

/** Splits a value of --volumes. Its paths may contain spaces, as in `/mnt/disk #1`, so only a lone `#` begins a comment. */
export function splitVolumes(text: string): Words {
  return text
    .split(/\s+(?=\/|https?:\/\/)/)
    .flatMap((part) => (part.includes("#") && !pathsOf(part).some(existsSync) ? part.split(/\s+(?=#(?:\s|$))/) : [part]));
}

/**
 * Ends the list at the first word that begins with `#`, and returns undefined if nothing is left. An old store may have disks
 * with the names of such words, so those that hold its data stay.
 */
export function withoutComment(typed: Words | undefined, notice: (text: string) => void): Words | undefined {
  const words = typed && detachComment(typed, notice);
  const start = words?.findIndex((word, index) => word.startsWith("#") && !(index === 0 && hasStore(word))) ?? -1;
  if (words === undefined || start < 0) return words;
  const listed = words.slice(0, start).map(withoutQuotes).filter(Boolean);
  const kept = findOwnDisks(listed, words.slice(start));
  for (const path of kept)
    notice(`${shellQuote(resolve(path))} is named in a comment, but stays a disk, because it holds data of this store`);
  return listed.length + kept.length > 0 ? [...listed, ...kept] : undefined;
}

/** systemd reads `NAME="/vol" # big disk` as `/vol# big disk`. A directory that exists, or `/disk#2`, keeps its name. */
function detachComment(words: Words, notice: (text: string) => void): Words {
  const index = words.findIndex((word) => word.includes("#"));
  const [word = "", next] = [words[index], words[index + 1]];
  const [, path, comment] = /^((?:\/|https?:)[^#]*)(?<!\s)(#(?![\d{]).*)$/.exec(word) ?? [];
  if (path === undefined || comment === undefined || words.includes(path) || pathsOf(word).some(existsSync)) return words;
  const isProse = comment === "#" && next !== undefined && !next.includes("/");
  const hidesStore = !/^#\S*\//.test(comment) && pathsOf(path).some(hasStore);
  if (!isProse && !hidesStore) return words;
  notice(`${shellQuote(word)} does not exist, so it is read as ${shellQuote(path)} and the start of a comment`);
  return words.toSpliced(index, 1, path, comment);
}

/** In `NAME="/a /b" # comment`, the quotes are not at the ends of the value, so they are still there. */
function withoutQuotes(word: string): string {
  const bare = word.replace(/^["']|["']$/g, "");
  return bare === word || pathsOf(word).some(hasStore) ? word : bare;
}

/** A comment may also name another store, or a copy of a listed disk. Neither is a disk of this store. */
function findOwnDisks(listed: Words, comment: Words): Words {
  // If the directory named `#` is a disk, this list has been served whole, and its other disks may not be mounted yet.
  const places = recordedPlaces(comment[0] ?? "");
  const isRecorded = (path: string): boolean => isAbsolute(path) && places.includes(join(path, "dn1"));
  const candidates = [...new Set(comment.flatMap(pathsOf))].filter((path) => isMachineDirectory(path) || isRecorded(path));
  if (candidates.length === 0 || listed.some((word) => word.includes("://"))) return [];
  const known = listed.flatMap(pathsOf).flatMap((path) => identityOf(path) ?? []);
  // If the listed disks are new or unreadable, the directory named `#` still tells which store this list has served.
  const clusterId = (known[0] ?? identityOf(comment[0] ?? ""))?.clusterId;
  return candidates.filter((path) => {
    const identity = identityOf(path);
    if (identity === undefined) return true; // the machine examines a damaged disk, and reports it
    return identity.clusterId === clusterId && known.every(({ diskId }) => diskId !== identity.diskId);
  });
}

function recordedPlaces(path: string): Words {
  try {
    return Object.keys(readMachineRecord(clusterRootOf(path), "recorded")?.slots ?? {});
  } catch {
    return []; // the machine reports an unreadable record
  }
}

function identityOf(path: string): Identity | undefined {
  try {
    const identity = readIdentity(join(clusterRootOf(path), "dn1"));
    return identity?.clusterId ? identity : undefined;
  } catch {
    return undefined;
  }
}

function pathsOf(word: string): Words {
  try {
    return expandRanges(word);
  } catch {
    return [word]; // a comment may contain any braces
  }
}

/** @throws QdfsError BAD_USAGE: a store with absolute paths would grow onto a relative directory that does not exist */
export function refuseStrayWords(words: Words, directories: readonly Directory[]): void {
  const relative = words.flatMap(pathsOf).filter((path) => !isAbsolute(path) && !path.includes("://"));
  const wordOf = ({ path }: Directory): string | undefined => relative.find((word) => resolve(word) === path);
  // The record also knows the disks that have been lost or replaced.
  const places = new Set(directories.flatMap(({ record }) => Object.keys(record?.slots ?? {})));
  const own = directories.filter(({ dataNodes }) => dataNodes.some(({ identity, place }) => identity || places.has(place)));
  if (own.length === 0 || own.some(wordOf)) return;
  const stray = directories.find((one) => wordOf(one) !== undefined && one.fault === undefined && !existsSync(one.path));
  if (stray === undefined) return;
  const why = `${JSON.stringify(wordOf(stray))} would become a new disk of this store, but there is no such directory`;
  const hint = `remove the word from the list. If it is meant to be a disk, create it first: ${shellCommand`mkdir -p ${stray.path}`}`;
  throw new QdfsError("BAD_USAGE", `${why}. Nothing was changed`, { hint });
}
