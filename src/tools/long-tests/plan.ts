/** Which files the gate and the search run, and which tests they may skip. */
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { ROOT } from "../repository.ts";

type Selection = (file: string) => boolean;

const read = (file: string): string => readFileSync(join(ROOT, file), "utf8");

/** Every file that `bun test` would take for a test. */
export const TEST_FILES: readonly string[] = [...new Bun.Glob("test/**/*[._]{test,spec}.{ts,tsx,js,mjs}").scanSync(ROOT)].sort();

function under(...folders: readonly string[]): Selection {
  return (file) => folders.some((folder) => file.startsWith(`test/${folder}/`));
}

/** The jobs of the release workflow. A file belongs to the first part that selects it, so no file can be forgotten. */
export const PARTS: Readonly<Record<string, Selection>> = {
  simulator: under("verify", "planted"),
  machines: under("e2e/machines", "e2e/bad-year"),
  faults: under("e2e/bad-sectors", "e2e/cluster", "e2e/disks", "e2e/volumes"),
  releases: under("e2e/upgrades"),
  commands: under("e2e"),
  sdks: under("frontends/s3/sdks"),
  gateway: under("frontends/s3", "frontends/s3-protocol"),
  mount: under("frontends/mount"),
  power: under("power"),
  install: under("install"),
  fuzz: under("fuzz"),
  others: () => true,
};

/** Names for files of several parts. */
export const GROUPS: Readonly<Record<string, Selection>> = {
  clusters: under("e2e"),
  s3: under("frontends/s3", "frontends/s3-protocol"),
  upgrades: (file) => read(file).includes("/old-release.ts"),
};

/** The files of a part, a group or a path. */
export function filesOf(name: string): readonly string[] {
  const group = Object.hasOwn(GROUPS, name) ? GROUPS[name] : undefined;
  const partOf = (file: string): string | undefined => Object.entries(PARTS).find(([, selects]) => selects(file))?.[0];
  return TEST_FILES.filter(group ?? ((file) => partOf(file) === name || `${file}/`.startsWith(join(name, "/"))));
}

/** Whether a search can change what this file does, because it or one of its helpers takes the common seed. */
export function isSearched(testFile: string): boolean {
  const reached = new Set([testFile]);
  for (const file of reached) {
    for (const [, path = ""] of read(file).matchAll(/^(?:import|\}) (?:.*from )?"(fast-check|\.[^"]*\.ts)";$/gm)) {
      const imported = join(dirname(file), path);
      if (path === "fast-check" || imported === "test/support/seed.ts") return true;
      if (imported.startsWith("test/")) reached.add(imported);
    }
  }
  return false;
}

export interface PermittedSkip {
  readonly file: string;
  /** A part of the name of the test, or of its `describe` block. */
  readonly name: string;
  readonly needs: string;
}

const NOWAIT = "a temporary directory that supports RWF_NOWAIT";

/** These tests need something that cannot be installed. Any other skipped test fails the run. */
export const PERMITTED_SKIPS: readonly PermittedSkip[] = [
  { file: "test/e2e/disks/compression.test.ts", name: "Btrfs", needs: "Btrfs in the kernel, and btrfs-progs" },
  { file: "test/e2e/volumes/nas.test.ts", name: "in guests", needs: "a machine on which User-Mode Linux boots" },
  { file: "test/e2e/volumes/old-kernel.test.ts", name: "Linux 3.10", needs: "x64" },
  { file: "test/install/kubelet.test.ts", name: "under a real kubelet", needs: "cgroup v1" },
  { file: "test/frontends/mount/differential/differential.test.ts", name: "lies between two sizes", needs: "Linux 6.9" },
  { file: "test/frontends/s3/import/import-faults.test.ts", name: "may have an IPv6 address", needs: "IPv6" },
  { file: "test/adapters/transport/secure.test.ts", name: "only listens on the address for others", needs: "a network address" },
  { file: "test/adapters/storage/prefetch.test.ts", name: "RWF_NOWAIT", needs: NOWAIT },
  { file: "test/adapters/storage/prefetch.test.ts", name: "before its range is loaded", needs: NOWAIT },
  { file: "test/adapters/same-machine/page-cache.test.ts", name: "RWF_NOWAIT", needs: NOWAIT },
  { file: "test/adapters/same-machine/own-files.test.ts", name: "RWF_NOWAIT", needs: NOWAIT },
];
