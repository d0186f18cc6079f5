/** Builds the executables of the releases, for tests of upgrades. */
import { existsSync, mkdirSync } from "node:fs";
import { homedir } from "node:os";
import { join, resolve } from "node:path";
import { run } from "../../src/tools/run-command.ts";
import { scratch } from "./harness.ts";

const ROOT = resolve(import.meta.dir, "../..");
/** A commit never changes, so all checkouts share its executable. */
const CACHE = join(process.env.XDG_CACHE_HOME || join(homedir(), ".cache"), "qdfs-releases");

/** The commit of each release, and the highest format level that it knows. The first has neither secure clusters nor S3. */
export const RELEASE_0_1_0_FORMAT_1 = { commit: "a6c85b6", level: 1 } as const;
export const RELEASE_0_1_0 = { commit: "c9786a70", level: 4 } as const;
/** This release adds several SuperNodes, erasure codes, bucket policies and mounts, and knows store level 1. */
export const RELEASE_0_2_0 = { commit: "be21d14c", level: 4 } as const;
/** This release adds users, mirrors, the move from MinIO and lists of machines, and knows store level 2. */
export const RELEASE_0_3_0 = { commit: "1801e9aa", level: 4 } as const;
/** This release adds the cluster time, automatic purging and `--keep` for mirrors, and knows store level 3. */
export const RELEASE_0_4_0 = { commit: "cd9c0783", level: 4 } as const;
/** This release adds backups (format 1), reads of the past, single sign-on and the gRPC service `Files`. */
export const RELEASE_0_5_0 = { commit: "98b6e87b", level: 4 } as const;
/** This release adds provisioning files, strict buckets and the role `editor`, and knows store level 4. */
export const RELEASE_0_6_0 = { commit: "95bd672f", level: 4 } as const;
/** This release adds `--grpc`, pruning by provisioning files and `--leading-slashes`, and knows store level 5. */
export const RELEASE_0_7_0 = { commit: "4a808ecf", level: 4 } as const;
/** This release adds further SuperNodes on the disks of one machine, and the move from a MinIO with several drives. */
export const RELEASE_0_8_0 = { commit: "2f50978f", level: 4 } as const;
/** This release adds checksums of records, `qdfs salvage`, `--prepare` and monthly generations of backups. */
export const RELEASE_0_9_0 = { commit: "c2610316", level: 4 } as const;
/** This release adds resting, `qdfs encrypt`, SSE-C and large inline files, and knows store level 6. */
export const RELEASE_0_10_0 = { commit: "b32e4b10c", level: 4 } as const;
/** This release adds erasure codes by default, checksums of sections and closed open stores, and knows store level 7. */
export const RELEASE_0_11_0 = { commit: "7bd58d8fa", level: 4 } as const;

/** Bun installs the locked packages in a tenth of npm's time. The release's own setup checks their versions. */
const BUILD = `commit=$1 dir=$2 built=$3 bun=$4 quick=$5
  if [ -e "$built" ]; then exit; fi
  git archive --output "$dir/source.tar" "$commit" || { echo "in a shallow clone, run: git fetch --unshallow"; exit 1; }
  cd "$dir"
  tar -xf source.tar
  "$bun" install --ignore-scripts --no-save
  QDFS_QUICK_BUILD=$quick npm run build
  cp dist/qdfs "$built.$$"
  mv "$built.$$" "$built"`;

/** The executable of this commit. It is built once from the git history, with its own packages. */
export function releaseOf(commit: string): string {
  const built = join(CACHE, `qdfs-${commit}`);
  if (existsSync(built)) return built;
  using dir = scratch();
  mkdirSync(CACHE, { recursive: true });
  // Several test files may need a release at once, and only the first builds it. macOS has no flock.
  const lock = Bun.which("flock") === null ? [] : ["flock", `${built}.lock`];
  // Machine code takes a minute to compile, which pays only for the release that runs under load. Bytecode stores the same.
  const quick = commit === RELEASE_0_11_0.commit ? "0" : "1";
  run([...lock, "sh", "-ec", BUILD, "build", commit, dir.path, built, process.execPath, quick], ROOT);
  return built;
}
