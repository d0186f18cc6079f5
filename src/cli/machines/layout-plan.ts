/**
 * Plans the layout of `qdfs server` with a list: first the quorum and the erasure code, then the SuperNodes, and then the
 * gateways, which get the memory that is left. Pure.
 */
import { memoryBytesMin } from "../../core/base/memory/memory-budget.ts";
import { formatMany } from "../../core/base/units.ts";
import { type Code, formatCode } from "../../core/cluster/capacity/storage.ts";
import { SUPERNODES_MAX, superNodesFor } from "../../core/cluster/map/supernodes.ts";
import { parseQuorumSpec } from "../../core/cluster/quorum/quorum-spec.ts";
import { MIB, PARITY_SHARDS_MAX } from "../../core/limits.ts";
import { chooseCode, chooseReplicas } from "../../host/minio/parity.ts";
import { type Directory, isMember } from "../../host/supervisor/machines/directories.ts";
import { type ListedMachine, type MachineList, REDUNDANCY } from "../../host/supervisor/machines/machine-list.ts";
import { newestRecord } from "../../host/supervisor/machines/own-state.ts";
import { type SuperNodeWish, superNodeCountOf } from "../../host/supervisor/machines/supernode-count.ts";
import { fitGateways, type GatewayWish } from "../flags/gateways-flag.ts";
import { formatUnmetParity, STORAGE_CLASS_VARIABLE } from "../serve/minio-storage-class.ts";

/** MinIO divides its drives into sets of equal size, with at most this many drives each. */
const SET_DRIVES_MAX = 16;

export interface LayoutFacts {
  readonly list: MachineList;
  readonly own: ListedMachine;
  /** What the directories of this machine hold. With several machines, `processes` does not depend on it. */
  readonly directories: readonly Directory[];
  /** The value of --quorum, the quorum of a move from MinIO, or the default for the list. */
  readonly quorum: string;
  readonly hasQuorumFlag: boolean;
  /** The value of --storage. */
  readonly storage: Code | undefined;
  /** The parity that MinIO's variable asks for, if that is more than the default survives. */
  readonly parity: number | undefined;
  /** The value of --supernodes. */
  readonly superNodes: number | undefined;
  readonly gateways: GatewayWish;
  readonly budgetBytes: number;
}

export interface LayoutPlan {
  /** Whether this start creates the store, or completes its creation. */
  readonly isNew: boolean;
  readonly quorum: string;
  /** The erasure code that MinIO's variable gives a new store. Without one, host/provisioning/default-storage.ts chooses. */
  readonly code: Code | undefined;
  readonly superNodes: SuperNodeWish;
  /** The processes that share this machine's memory budget. */
  readonly processes: Readonly<Record<"gateway" | "datanode" | "supernode", number>>;
  readonly notices: readonly string[];
  /** Each says in which respect the store is less safe than its owner expects. */
  readonly warnings: readonly string[];
}

type Redundancy = Pick<LayoutPlan, "quorum" | "code" | "notices" | "warnings">;

export function planLayout(facts: LayoutFacts): LayoutPlan {
  const { list, directories, gateways, budgetBytes } = facts;
  const datanode = facts.own.directories.length;
  const isNew = newestRecord(directories)?.isFounding ?? !directories.some(({ dataNodes }) => dataNodes.some(isMember));
  const redundancy = planRedundancy(facts, isNew);

  const bytesFor = (supernode: number): number =>
    memoryBytesMin({ gateway: gateways.isChosen ? gateways.count : 1, datanode, supernode: Math.min(supernode, datanode) });
  const countWith = (ofNewStore: number): number =>
    Math.min(datanode, superNodeCountOf({ asked: facts.superNodes, ofNewStore }, list, directories).superNodes ?? 1);
  const useful = superNodesFor(parseQuorumSpec(redundancy.quorum).n);
  const ofNewStore = [SUPERNODES_MAX, REDUNDANCY].find((count) => count <= useful && bytesFor(count) <= budgetBytes) ?? 1;
  const [supernode, wanted] = [countWith(ofNewStore), countWith(useful)];
  const shortage =
    `the memory budget allows only ${formatMany(supernode, "SuperNode")} instead of ${wanted}, so fewer disks may fail without ` +
    `an outage. To get them, restart with --supernodes ${useful} and a --memory of at least ${bytesFor(useful) / MIB}MiB`;

  return {
    ...redundancy,
    isNew,
    superNodes: { asked: facts.superNodes, ofNewStore },
    processes: { gateway: fitGateways(gateways, { datanode, supernode }, budgetBytes), datanode, supernode },
    warnings: [...redundancy.warnings, ...(supernode < wanted ? [shortage] : [])],
  };
}

/** MinIO's variable gives a new store the layout of a move from a MinIO with this parity (minio-drives.ts). */
function planRedundancy(facts: LayoutFacts, isNew: boolean): Redundancy {
  const { parity, storage, hasQuorumFlag, directories } = facts;
  const given: Redundancy = { quorum: facts.quorum, code: undefined, notices: [], warnings: [] };
  if (parity === undefined) return given;
  if (!isNew)
    return { ...given, notices: [`${STORAGE_CLASS_VARIABLE} applies only to a new store. \`qdfs storage\` describes this one`] };
  const isChosen = hasQuorumFlag || storage !== undefined;
  const misfit = whyParityDoesNotFit(facts, parity);
  if (misfit !== undefined && !isChosen) return { ...given, warnings: [formatUnmetParity(parity, misfit)] };

  const minio = { k: setSizeOf(directories.length, parity) - parity, m: parity };
  const quorum = isChosen ? facts.quorum : `majority,n=${chooseReplicas(minio, directories.length)}`;
  const { n } = parseQuorumSpec(quorum);
  const matching = chooseCode(minio, directories.length, n);
  // A code must not survive fewer disks than the copies that --quorum asks for.
  const code = storage === undefined && misfit === undefined && matching.k > 0 && matching.m === n - 1 ? matching : undefined;
  const survived = Math.min(n - 1, storage?.m || n);
  const limit = `${isChosen ? "the flags take precedence, and allow" : "qdfs allows"} only ${survived}`;
  const layout = code && `the quorum ${quorum} and the erasure code ${formatCode(code)}`;
  return {
    quorum,
    code,
    notices: layout ? [`because of ${STORAGE_CLASS_VARIABLE}, the new store has ${layout}`] : [],
    warnings: survived < parity ? [formatUnmetParity(parity, limit)] : [],
  };
}

function whyParityDoesNotFit({ list, directories }: LayoutFacts, parity: number): string | undefined {
  if (list.length > 1) return "a cluster of several machines follows only --quorum and --storage";
  const needed = Math.min(parity, PARITY_SHARDS_MAX) + 2;
  if (directories.length < needed) return `that needs ${needed} disks, and the list has ${directories.length}`;
  const fileSystems = new Set(directories.map(({ device, path }) => device ?? path)).size;
  if (fileSystems === directories.length) return undefined;
  return `the ${directories.length} directories are on only ${formatMany(fileSystems, "file system")}`;
}

/** The size of MinIO's sets on these disks. If none allows this parity, the code spans as many disks as a set can. */
function setSizeOf(disks: number, parity: number): number {
  for (let size = SET_DRIVES_MAX; size >= 2 * parity; size--) if (disks % size === 0) return size;
  return Math.min(disks, SET_DRIVES_MAX);
}
