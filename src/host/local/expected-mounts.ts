/**
 * Tells a new, empty data directory from the mount point of a disk that is not mounted. A disk is expected if /etc/fstab or an
 * enabled systemd mount unit names its mount point, or if a server has noted that it ran there. Only Linux has the mount table
 * that this needs. Nothing here touches another disk than that of the given directory, because any other one may hang.
 */
import { appendFileSync, mkdirSync, readdirSync, readFileSync, readlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join, resolve } from "node:path";
import { homeDirectory } from "../../core/base/home.ts";

/** The kernel's limit on symbolic links in one path. */
const LINKS_MAX = 40;

export interface MountSources {
  /** The current mounts, in the format of fstab. */
  readonly mounts: string;
  readonly fstab: string;
  readonly units: string;
  /** A directory with a file for each mount point, which lists the data directories that were on it. */
  readonly notes: string;
}

function systemSources(): MountSources {
  const notes = join(process.env.XDG_STATE_HOME || join(homeDirectory(), ".local/state"), "qdfs/mounts");
  return { mounts: "/proc/self/mounts", fstab: "/etc/fstab", units: "/etc/systemd/system", notes };
}

/** Says which disk is missing above `directory`, and what expects it. Undefined: none is. */
export function missingMount(directory: string, sources: MountSources = systemSources()): string | undefined {
  namesIn(directory); // triggers an automount
  const mounted = mountPointsIn(sources.mounts);
  if (mounted.length === 0) return undefined;
  const real = withoutLinks(directory);
  const listed = mountPointsIn(sources.fstab);
  const units = mountUnitsIn(sources.units);
  // A disk that is mounted further down holds the directory, whatever is missing above it.
  const holder = withParents(real).find((point) => mounted.includes(point)) ?? "/";
  const candidates = withParents(real).filter((point) => point.length > holder.length);
  const aliases = withParents(resolve(directory)).filter((point) => candidates.includes(withoutLinks(point)));
  for (const point of new Set([...candidates, ...aliases])) {
    const absent = `no disk is mounted at ${point}`;
    const source = listed.includes(point) ? sources.fstab : units.get(point);
    if (source !== undefined) return `${absent}, although ${source} lists one`;
    const note = noteOf(point, sources);
    if (linesOf(note).includes(real)) return `${absent}, where qdfs has used one before (to do without it, delete ${note})`;
  }
  return undefined;
}

/** Notes that `directory` is on a disk of its own, unless fstab says so. Without a writable home directory, it does nothing. */
export function noteMount(directory: string, sources: MountSources = systemSources()): void {
  const mounted = mountPointsIn(sources.mounts);
  const real = withoutLinks(directory);
  const point = withParents(real).find((one) => mounted.includes(one));
  if (point === undefined || mountPointsIn(sources.fstab).includes(point)) return;
  // A note on the same disk would vanish with it, and temporary directories would pile up.
  if ([sources.notes, tmpdir(), "/dev/shm"].some((path) => withParents(resolve(path)).includes(point))) return;
  const note = noteOf(point, sources);
  if (linesOf(note).includes(real)) return;
  unlessFailing(() => {
    mkdirSync(sources.notes, { recursive: true });
    appendFileSync(note, `${real}\n`);
  });
}

/** A text that changes when a disk is mounted or unmounted at or above the path. This does not touch the disk. */
export function mountsAbove(path: string): string {
  const parents = withParents(path);
  return linesOf("/proc/self/mountinfo")
    .filter((line) => parents.includes(unescaped(line.split(" ")[4] ?? "")))
    .join("\n");
}

function unescaped(field: string): string {
  return field.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)));
}

function noteOf(point: string, { notes }: MountSources): string {
  return join(notes, encodeURIComponent(point.slice(1)));
}

/** An autofs entry only stands in for a disk that is not mounted yet. */
function mountPointsIn(table: string): readonly string[] {
  return linesOf(table).flatMap((line) => {
    const [source = "", point = "", type] = line.trim().split(/\s+/);
    if (source.startsWith("#") || !point.startsWith("/") || type === "autofs" || type === "swap") return [];
    return [resolve(unescaped(point))];
  });
}

/** The files of the enabled mount units, by their mount points. */
function mountUnitsIn(units: string): ReadonlyMap<string, string> {
  const below = (path: string, pattern: RegExp): readonly string[] =>
    namesIn(path).flatMap((name) => (pattern.test(name) ? [join(path, name)] : []));
  const files = below(units, /\.(wants|requires)$/).flatMap((path) => below(path, /\.(auto)?mount$/));
  const pointsOf = (file: string): readonly string[] =>
    linesOf(file).flatMap((line) => /^Where\s*=\s*(\/.*)/.exec(line.trim())?.[1] ?? []);
  return new Map(files.flatMap((file) => pointsOf(file).map((point) => [resolve(point), file] as const)));
}

/** "/a/b" gives "/a/b" and "/a". */
function withParents(path: string): readonly string[] {
  return path === dirname(path) ? [] : [path, ...withParents(dirname(path))];
}

/** Like realpath, but the path and the targets of its links need not exist. */
function withoutLinks(given: string): string {
  let links = 0;
  const follow = (path: string): string => {
    if (path === dirname(path)) return path;
    const parent = follow(dirname(path));
    const own = join(parent, basename(path));
    const target = unlessFailing(() => readlinkSync(own));
    return target === undefined || ++links > LINKS_MAX ? own : follow(resolve(parent, target));
  };
  return follow(resolve(given));
}

function linesOf(file: string): readonly string[] {
  return unlessFailing(() => readFileSync(file, "utf8").split("\n")) ?? [];
}

function namesIn(directory: string): readonly string[] {
  return unlessFailing(() => readdirSync(directory)) ?? [];
}

function unlessFailing<Result>(call: () => Result): Result | undefined {
  try {
    return call();
  } catch {
    return undefined;
  }
}
