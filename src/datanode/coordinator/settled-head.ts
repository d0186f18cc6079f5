/** The head of a file whose replicas need not include this node: settled, or what any replica holds. */
import { codeOf, QdfsError } from "../../base/errors.ts";
import type { Path } from "../../base/ids.ts";
import { configurationOf, partitionOf, replicasOf } from "../../cluster/map.ts";
import { OPERATION_BUDGET_MS, QUORUM_PATIENCE_MS } from "../../limits.ts";
import { isAbsent } from "../../register/ballot.ts";
import { absentHead } from "../../register/head.ts";
import { decodeHeld } from "../../register/reader.ts";
import { type Head, type Settled, Want } from "../../wire/messages.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Peers } from "../membership/peers.ts";
import type { Coordinator } from "./coordinator.ts";

export interface Settlers {
  readonly maps: AdoptedMap;
  readonly peers: Peers;
  readonly coordinator: Coordinator;
}

/**
 * Has the file settled, here or by another replica, and returns the head. If the file is absent, the head names no version.
 * `how`: "settle" or "settleAnew" of the coordinator. `elsewhereMs`: how long each other replica may take.
 * @throws QdfsError if no replica could settle it now
 */
export async function settledHead(
  { maps, peers, coordinator }: Settlers,
  path: Path,
  how: "settle" | "settleAnew",
  elsewhereMs = OPERATION_BUDGET_MS,
): Promise<Head> {
  if (maps.numberOf(path) !== undefined) return headOf(await coordinator[how](path, OPERATION_BUDGET_MS));
  const configuration = configurationOf(maps.map, partitionOf(maps.map, path));
  const settle = { path, budgetMs: elsewhereMs, anew: how === "settleAnew" };
  let failure: unknown = new QdfsError("QUORUM_UNAVAILABLE", `no replica of ${path} could settle it`);
  for (const node of peers.inOrder(replicasOf(configuration))) {
    try {
      const { settled } = await peers.call(node, configuration.number, { settle }, elsewhereMs);
      if (settled) return headOf(settled);
    } catch (error) {
      if (codeOf(error) === undefined) throw error;
      failure = error;
    }
  }
  throw failure;
}

/** The head that any replica holds; the quickest is asked first. The head may be old. Undefined if no replica answers. */
export async function anyHead({ maps, peers }: Omit<Settlers, "coordinator">, path: Path): Promise<Head | undefined> {
  const configuration = configurationOf(maps.map, partitionOf(maps.map, path));
  for (const node of peers.inOrder(replicasOf(configuration))) {
    try {
      const read = { path, want: Want.HEAD, version: 0 };
      const { held } = await peers.call(node, configuration.number, { read }, QUORUM_PATIENCE_MS);
      if (held) return isAbsent(held.ballot) ? absentHead(0) : decodeHeld(held.head);
    } catch (error) {
      if (codeOf(error) === undefined) throw error;
    }
  }
  return undefined;
}

function headOf({ head }: Settled): Head {
  return head.length === 0 ? absentHead(0) : decodeHeld(head);
}
