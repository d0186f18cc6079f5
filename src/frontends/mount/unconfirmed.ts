/** Finds out whether a write-back with an unknown outcome was applied, so that its bytes are neither lost nor appended twice. */

import { type Base, Draft } from "../../client/files/draft.ts";
import { codeOf } from "../../core/base/errors.ts";
import { MIB } from "../../core/limits.ts";
import { fileIdOf } from "../../core/register/file-id.ts";
import type { Node } from "./node.ts";
import type { OpenFile, UnconfirmedWriteBack } from "./open-file.ts";
import { idOf } from "./stat.ts";
import type { Tree } from "./tree.ts";

/** To be called once the version that the write-backs expected is not current any more. `newest`: the one that is. */
export async function appliedWriteBack(
  tree: Tree,
  node: Node,
  file: OpenFile,
  newest: Base | undefined,
): Promise<UnconfirmedWriteBack | undefined> {
  const { unconfirmed, edit } = file;
  // A full history drops write-backs early (P49), but the head remembers recent operations without their versions.
  const head = await tree.ports.client.leases.read(node.path, tree.ports.options.timeoutMs);
  const recorded = unconfirmed.find((one) =>
    head?.window.some(({ operation, refusal }) => operation.random === one.operation && refusal === ""),
  );
  if (recorded !== undefined) return recorded;

  const number = node.stored && node.stored.version + 1;
  const versions = await tree.ports.client
    .versions(node.path, number === undefined ? { limit: 64 } : { below: number + 1, limit: 1 })
    .catch((error: unknown) => {
      if (codeOf(error) !== "NOT_FOUND") throw error;
      return [];
    });
  const found = unconfirmed.find(({ operation }) => versions.some((version) => version.operation.random === operation));
  if (found !== undefined || versions.some(({ version }) => version === number)) return found;

  // The head forgets the lowest stamps first. If it remembers the operation that the write-backs followed, treat them as not
  // applied. In a full list, a lagging stamp could make that wrong and repeat the bytes, but comparing content could lose them.
  if (head?.window.some(({ operation }) => operation.random === node.stored?.operation.random)) return undefined;

  // The version that the write-back would have created is no longer stored, so compare content: if other writers have only
  // appended since, the write-back's bytes are still at their offset.
  if (edit.kind !== "appended" || newest === undefined || fileIdOf(newest.version) !== idOf(node)) return undefined;
  const theirs = new Draft(tree.ports, node.path, newest);
  try {
    let applied: UnconfirmedWriteBack | undefined;
    for (const one of unconfirmed) {
      if (!(await haveSameBytes(file.draft, theirs, applied?.sizeBytes ?? edit.from, one.sizeBytes))) break;
      applied = one;
    }
    return applied;
  } finally {
    theirs.close();
  }
}

async function haveSameBytes(a: Draft, b: Draft, from: number, to: number): Promise<boolean> {
  for (let at = from; at < to; at += MIB) {
    const read = async (draft: Draft) => Buffer.concat(await draft.read(at, Math.min(MIB, to - at)));
    if (!(await read(a)).equals(await read(b))) return false;
  }
  return true;
}
