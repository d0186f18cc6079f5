/**
 * Plans the layout of `qdfs server` with a list: first the quorum and the erasure code, then the SuperNodes, and then the
 * gateways, which get the memory that is left. Pure.
 */
import { memoryBytesMin } from "../../core/base/memory/memory-budget.ts";
import { formatMany } from "../../core/base/units.ts";
import { type Protection, planProtection } from "../../core/cluster/capacity/protection.ts";
import type { Code } from "../../core/cluster/capacity/storage.ts";
import { SUPERNODES_MAX, superNodesFor } from "../../core/cluster/map/supernodes.ts";
import type { QuorumSpec } from "../../core/cluster/quorum/quorum-spec.ts";
import { MIB } from "../../core/limits.ts";
import { type Directory, isMember } from "../../host/supervisor/machines/directories.ts";
import {
  countOwnSuperNodes,
  type ListedMachine,
  type MachineList,
  REDUNDANCY,
} from "../../host/supervisor/machines/machine-list.ts";
import { newestRecord } from "../../host/supervisor/machines/own-state.ts";
import { type SuperNodeWish, superNodeCountOf } from "../../host/supervisor/machines/supernode-count.ts";
import { fitGateways, type GatewayWish } from "../flags/gateways-flag.ts";
import { formatUnmetParity, STORAGE_CLASS_VARIABLE } from "../serve/minio-storage-class.ts";
import { disksOf } from "./machine-flags.ts";

export interface LayoutFacts {
  readonly list: MachineList;
  readonly own: ListedMachine;
  /** What the directories of this machine hold. With several machines, `processes` does not depend on it. */
  readonly directories: readonly Directory[];
  /** The value of --quorum, or the quorum of a move from MinIO. */
  readonly quorum: QuorumSpec | undefined;
  readonly grownQuorum: QuorumSpec;
  /** The value of --storage. */
  readonly storage: Code | undefined;
  /** The parity that MinIO's variable asks for. */
  readonly parity: number | undefined;
  /** The value of --supernodes. */
  readonly superNodes: number | undefined;
  readonly gateways: GatewayWish;
  readonly budgetBytes: number;
}

export interface LayoutPlan {
  /** Whether this start creates the store, or completes its creation. */
  readonly isNew: boolean;
  /** The quorum with which a new store is created. The reports of its DataNodes may still correct it. */
  readonly quorum: QuorumSpec;
  readonly superNodes: SuperNodeWish;
  /** The processes that share this machine's memory budget. */
  readonly processes: Readonly<Record<"gateway" | "datanode" | "supernode", number>>;
  /** This includes the SuperNodes that `qdfs storage set auto` may add while the machine runs. */
  readonly superNodesWithMemory: number;
  readonly notices: readonly string[];
  /** Each says in which respect the store is less safe than its owner expects. */
  readonly warnings: readonly string[];
}

export function planLayout(facts: LayoutFacts): LayoutPlan {
  const { list, directories, gateways, budgetBytes } = facts;
  const datanode = facts.own.directories.length;
  const isNew = newestRecord(directories)?.isFounding ?? !directories.some(({ dataNodes }) => dataNodes.some(isMember));
  const wish = { failures: facts.parity, quorum: facts.quorum, code: facts.storage };
  const protection = planProtection(disksOf(list, facts.own, directories), wish);
  const { notices, warnings } = describeParity(facts, protection, isNew);

  const bytesFor = (supernode: number): number =>
    memoryBytesMin({ gateway: gateways.isChosen ? gateways.count : 1, datanode, supernode: Math.min(supernode, datanode) });
  const countWith = (ofNewStore: number): number =>
    Math.min(datanode, superNodeCountOf({ asked: facts.superNodes, ofNewStore }, list, directories).superNodes ?? 1);
  const useful = isNew ? protection.superNodes : superNodesFor(facts.grownQuorum.n);
  const ofNewStore = [SUPERNODES_MAX, REDUNDANCY].find((count) => count <= useful && bytesFor(count) <= budgetBytes) ?? 1;
  const share = countOwnSuperNodes(list, facts.own, protection.superNodes);
  const ofSeveral = share > 1 && bytesFor(share) <= budgetBytes ? share : 1;
  const [supernode, wanted] = list.length > 1 ? [ofSeveral, 1] : [countWith(ofNewStore), countWith(useful)];
  const gateway = fitGateways(gateways, { datanode, supernode }, budgetBytes);
  const mayGrow = facts.superNodes === undefined && memoryBytesMin({ gateway, datanode, supernode: share }) <= budgetBytes;
  const shortage =
    `the memory budget allows only ${formatMany(supernode, "SuperNode")} instead of ${wanted}, so fewer disks may fail without ` +
    `an outage. To get them, restart with --supernodes ${useful} and a --memory of at least ${bytesFor(useful) / MIB}MiB`;

  return {
    quorum: protection.quorum,
    notices,
    isNew,
    superNodes: { asked: facts.superNodes, ofNewStore },
    processes: { gateway, datanode, supernode },
    superNodesWithMemory: mayGrow ? Math.max(supernode, share) : supernode,
    warnings: [...warnings, ...(supernode < wanted ? [shortage] : [])],
  };
}

/** Says what has become of MinIO's variable. */
function describeParity(
  { parity, quorum, storage }: LayoutFacts,
  { failures, obstacle }: Protection,
  isNew: boolean,
): Pick<LayoutPlan, "notices" | "warnings"> {
  if (parity === undefined) return { notices: [], warnings: [] };
  if (!isNew)
    return {
      notices: [`${STORAGE_CLASS_VARIABLE} applies only to a new store. \`qdfs storage\` describes this one`],
      warnings: [],
    };
  const isChosen = quorum !== undefined || storage !== undefined;
  if (failures < parity) {
    const why = isChosen || obstacle === undefined ? `the flags take precedence, and allow only ${failures}` : obstacle;
    return { notices: [], warnings: [formatUnmetParity(parity, why)] };
  }
  const notice = `because of ${STORAGE_CLASS_VARIABLE}, ${formatMany(failures, "disk")} of the new store may fail`;
  return { notices: isChosen ? [] : [notice], warnings: [] };
}
