/** `qdfs help coming-from`: for people who know rclone, mc, juicefs or the commands of Unix. */

import { instead, OTHER_NAMES } from "../../parsing/other-names.ts";
import { paragraphs, termList } from "../layout.ts";

export function comingFrom(): string {
  const terms = OTHER_NAMES.map((other) => ({
    name: other.names.join(", "),
    text: [instead(other), other.note ?? []].flat().join("; "),
  }));
  return [...paragraphs(DIFFERENCES), "", "Commands with other names in qdfs", ...termList(terms)].join("\n");
}

const DIFFERENCES = `
ls, cat, cp, mv, rm, mkdir, stat, du, find, tree and sync do what you expect. qdfs differs from rclone, mc and Unix
in these ways:
* Paths refer to the cluster, and a bucket is a top-level directory. To copy from or to local files, use \`put\`, \`get\` or
  \`sync\`. In \`sync\`, write a path in the cluster as qdfs:/PATH.
* Name a cluster with \`qdfs cluster add home HOST:PORT\`, as with \`mc alias\` or \`rclone config\`. You can then write
  home:/PATH for a path in that cluster.
* \`put -r DIR PATH\` uploads the contents of DIR into PATH. If PATH ends with /, DIR becomes a subdirectory of PATH.
* \`sync\` keeps extra files at the destination, unless you pass --delete.
* Every put creates a new version. \`restore\` brings back an earlier version or a deleted file.
* \`qdfs mount PATH DIR\` replaces \`rclone mount\`. It has no cache modes: when \`close\` returns, the file is stored.
* -r means recursive, even for \`ls\`, where it does not reverse the order.`;
