/**
 * Finds a MinIO process that serves a directory. MinIO holds no lock and keeps no file open, so this reads the command lines in
 * /proc. A MinIO in another container or on another machine is not there, and shows only when it writes (`hasRunSince`).
 */
import { readdirSync, readFileSync, statSync } from "node:fs";
import { basename, isAbsolute } from "node:path";
import { codeOf, QdfsError } from "../../core/base/errors.ts";
import { expandRanges } from "../local/path-ranges.ts";
import { ifReadable } from "./unreadable.ts";

/** @throws QdfsError DATA_DIR_UNUSABLE */
export function requireMinioStopped(root: string): void {
  const wanted = identityOf(root);
  if (wanted === undefined) return;
  const others = ifReadable(() => readdirSync("/proc"))?.filter((pid) => /^\d+$/.test(pid) && Number(pid) !== process.pid);
  const pid = others?.find((pid) => minioArguments(pid).some((path) => identityFor(pid, path) === wanted));
  if (pid === undefined) return;
  const hint = "stop MinIO first, because qdfs would miss what it stores from now on. --prepare copies the content while it runs";
  throw new QdfsError("DATA_DIR_UNUSABLE", `MinIO is running on ${root} (process ${pid}). Nothing was changed`, { hint });
}

/** The paths in the arguments and variables of `minio server` or `silo server`. Other programs have none. */
function minioArguments(pid: string): readonly string[] {
  const [program = "", ...words] = readProc(pid, "cmdline")?.split("\0") ?? [];
  if (!/^(minio|silo)/.test(basename(program)) || !words.includes("server")) return [];
  const variables = readProc(pid, "environ")?.split("\0") ?? [];
  const volumes = variables.flatMap((text) => /^MINIO_(?:VOLUMES|ARGS|ENDPOINTS)=(.*)/s.exec(text)?.[1]?.split(/\s+/) ?? []);
  return [...words.slice(words.indexOf("server") + 1), ...volumes].flatMap(expandPaths).filter((path) => path !== "");
}

function expandPaths(word: string): readonly string[] {
  const path = word.replace(/^https?:\/\/[^/]*/i, "");
  try {
    return expandRanges(path);
  } catch (error) {
    if (codeOf(error) !== "BAD_USAGE") throw error;
    return [path];
  }
}

/** Identifies the file that a path names for another process, which may have other mounts. */
function identityFor(pid: string, path: string): string | undefined {
  if (!isAbsolute(path)) return identityOf(`/proc/${pid}/cwd/${path}`);
  // The mounts of another user's process can be read, but its root directory cannot.
  return identityOf(readProc(pid, "mountinfo") === readProc("self", "mountinfo") ? path : `/proc/${pid}/root${path}`);
}

function identityOf(path: string): string | undefined {
  const found = ifReadable(() => statSync(path, { bigint: true }));
  return found && `${found.dev} ${found.ino}`;
}

/** Processes end at any time, some are hidden, and only Linux has /proc. */
function readProc(pid: string, name: string): string | undefined {
  return ifReadable(() => readFileSync(`/proc/${pid}/${name}`, "utf8"));
}
