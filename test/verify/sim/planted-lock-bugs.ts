/** Mistakes in the locks of mounts. */
import type { PlantedBug } from "./planted-bug.ts";

function bug(name: string, wrong: string, seed: number, file: string, find: string, replace: string): PlantedBug {
  return { name, wrong, edits: [{ file: `src/${file}`, find, replace }], recipe: "mounts", seed };
}

export const LOCK_BUGS: readonly PlantedBug[] = [
  bug(
    "lease-conflict-overlooked",
    "a coordinator grants a lease that conflicts with another (P50)",
    1,
    "register/leases.ts",
    "if (rivals.some((rival) => holdingsConflict(rival, lease)))",
    "if (false)",
  ),
  bug(
    "held-locks-not-listed",
    "a sole holder gives way, and does not list the locks that its programs hold (P50)",
    1,
    "mount/file-locks.ts",
    "const locks = leasedLocks(this.table.all);",
    "const locks = leasedLocks([]);",
  ),
  bug(
    "fence-overlooked",
    "a coordinator takes the change of a mount whose lease was taken over (P51)",
    1,
    "register/head.ts",
    "if (!passesFence(base, mutate))",
    "if (false)",
  ),
  bug(
    "dead-lease-stays",
    "the lease of a dead mount is never taken over (P52)",
    1,
    "mount/locks/takeover.ts",
    'return isExpired ? "dead" : "holds";',
    'return "holds";',
  ),
  bug(
    "leases-dropped-by-a-version",
    "a new version of a file ends its leases (P53)",
    1,
    "register/head.ts",
    "leases: leasesAfterVersion(base, mutate),",
    "leases: [],",
  ),
  bug(
    "lock-shows-old-content",
    "a lock is granted without reading the newest version (P54)",
    1,
    "mount/locked-content.ts",
    "if (!isCurrent) await tree.locked(node, () => this.#catchUp(node));",
    "",
  ),
  bug(
    "unlock-before-store",
    "a lock ends before the file's changes are stored (P54)",
    1,
    "mount/file-locks.ts",
    "try { await this.#storeBeforeUnlock(); } finally {",
    "try { } finally {",
  ),
];
