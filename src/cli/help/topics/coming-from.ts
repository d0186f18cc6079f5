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
ls, cat, cp, mv, rm, mkdir, stat, du, find, tree and sync do what you expect. What differs from rclone, mc and Unix:
* Paths are in the cluster, and a bucket is a top directory. Only \`put\`, \`get\` and \`sync\` use local files. In \`sync\`, a
  path in the cluster is written as qdfs:/PATH.
* A cluster gets a name with \`qdfs cluster add home HOST:PORT\`, as with \`mc alias\` or \`rclone config\`. Then home:/PATH is
  a path in it.
* \`put -r DIR PATH\` puts the contents of DIR under PATH. If PATH ends with /, it puts DIR itself there.
* \`sync\` deletes only with --delete.
* Every put makes a new version. \`restore\` restores an earlier version or a deleted file.
* \`qdfs mount PATH DIR\` replaces \`rclone mount\`. It has no cache modes: when \`close\` returns, the file is stored.
* -r is recursive, also for \`ls\`.`;
