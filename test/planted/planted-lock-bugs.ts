/** Mistakes in the locks of mounts. */
import type { PlantedBug, UnitTestBug } from "./planted-bug.ts";

function bug(name: string, wrong: string, seed: number, file: string, find: string, replace: string): PlantedBug {
  return { name, wrong, edits: [{ file: `src/${file}`, find, replace }], recipe: "mounts", seed };
}

export const LOCK_BUGS: readonly PlantedBug[] = [
  bug(
    "lease-conflict-overlooked",
    "a coordinator grants a lease that conflicts with another (P50)",
    50_016,
    "core/register/leases.ts",
    "if (rivals.some((rival) => holdingsConflict(rival, lease)))",
    "if (false)",
  ),
  bug(
    "held-locks-not-listed",
    "a sole holder gives way, and does not list the locks that its programs hold (P50)",
    50_025,
    "frontends/mount/file-locks.ts",
    "const locks = leasedLocks(this.table.all);",
    "const locks = leasedLocks([]);",
  ),
  bug(
    "changes-not-fenced",
    "a mount whose lease was taken over appends to the next holder's version (P51)",
    7,
    "frontends/mount/mount.ts",
    "ports.client.fenced((path) => locks?.fenceOf(path))",
    "ports.client",
  ),
  bug(
    "dead-lease-stays",
    "the lease of a dead mount is never taken over (P52)",
    31,
    "frontends/mount/locks/takeover.ts",
    'return isExpired ? "dead" : "holds";',
    'return "holds";',
  ),
  bug(
    "lock-shows-old-content",
    "a lock is granted without reading the newest version (P54)",
    11,
    "frontends/mount/locked-content.ts",
    "if (!isCurrent) await tree.locked(node, () => this.#catchUp(node));",
    "",
  ),
  bug(
    "unlock-before-store",
    "a lock ends before the file's changes are stored (P54)",
    50_001,
    "frontends/mount/file-locks.ts",
    "try { await this.#storeBeforeUnlock(held); } finally {",
    "try { } finally {",
  ),
];

export const LOCK_UNIT_TEST_BUGS: readonly UnitTestBug[] = [
  {
    name: "fence-overlooked",
    wrong: "a coordinator takes the change of a mount whose lease was taken over (P51); the mount usually notices first",
    edits: [{ file: "src/core/register/decide.ts", find: "if (!passesFence(base, mutate))", replace: "if (false)" }],
    test: "test/core/register/leases.test.ts",
  },
  {
    name: "leases-dropped-by-a-version",
    wrong: "a new version or a move of a file ends its leases (P53); in a run, that looks like a takeover",
    edits: [
      { file: "src/core/register/mutations.ts", find: "leases: leasesAfterVersion(base, mutate),", replace: "leases: []," },
    ],
    test: "test/core/register/leases.test.ts",
  },
];
