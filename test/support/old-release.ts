/** Builds the executables of the releases, for tests of upgrades. */
import { copyFileSync, existsSync, mkdirSync, renameSync } from "node:fs";
import { join, resolve } from "node:path";
import { scratch } from "./harness.ts";

const ROOT = resolve(import.meta.dir, "../..");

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

/** The executable of this commit. It is built from the git history, with its own packages, and kept in build/. */
export function releaseOf(commit: string): string {
  const built = join(ROOT, "build", `qdfs-${commit}`);
  if (existsSync(built)) return built;
  using dir = scratch();
  const archive = join(dir.path, "source.tar");
  run(["git", "archive", "--output", archive, commit], ROOT, "a shallow clone has no old commits: run `git fetch --unshallow`");
  run(["tar", "-xf", archive], dir.path);
  run(["npm", "run", "build"], dir.path);
  mkdirSync(join(ROOT, "build"), { recursive: true });
  copyFileSync(join(dir.path, "dist/qdfs"), `${built}.new`);
  renameSync(`${built}.new`, built);
  return built;
}

function run(command: readonly string[], cwd: string, hint = ""): void {
  const { exitCode, stderr } = Bun.spawnSync([...command], { cwd, stdout: "ignore", stderr: "pipe" });
  if (exitCode !== 0) throw new Error(`${command.join(" ")}: exit ${exitCode}: ${stderr.toString().slice(-600)}${hint}`);
}
