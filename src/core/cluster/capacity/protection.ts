/**
 * Derives the quorum, the erasure code and the number of SuperNodes from one number, m: how many disks may fail. Pure.
 *
 * W = m+1, so an acknowledged write survives m disks that are lost at once. N = 2m+1, or all disks if there are fewer, and
 * R = N-m. Chunks get the roomiest code with m parity shards.
 */
import { formatMany } from "../../base/units.ts";
import { PARITY_SHARDS_MAX } from "../../limits.ts";
import { type ClusterMap, type Launch, type Node, NodeState } from "../../wire/generated/messages.ts";
import { isCode } from "../../wire/stripe.ts";
import { countHosts } from "../map/placement.ts";
import { placeable } from "../map/standing.ts";
import { superNodesFor } from "../map/supernodes.ts";
import { isOwnersQuorum } from "../quorum/quorum-source.ts";
import { parseQuorumSpec, type QuorumSpec, quorumName, REPLICAS_DEFAULT } from "../quorum/quorum-spec.ts";
import { mostReplicasIn, promisedCopies, whyCodeDoesNotFit } from "./domains.ts";
import type { Code } from "./storage.ts";

/** How many disks may fail by default, from each number of disks on. Fewer disks get copies. */
const DEFAULT_FAILURES: readonly { readonly fromDisks: number; readonly failures: number }[] = [
  { fromDisks: 4, failures: 2 },
  { fromDisks: 7, failures: 3 },
  { fromDisks: 9, failures: 4 },
];

/** A wider stripe saves little more space, and a rebuild has to read all of it. */
const SHARDS_MAX = 16;
/** Three copies keep older data after the loss of two disks, so a code that replaces them does, too. */
export const PARITY_OF_COPIES = REPLICAS_DEFAULT - 1;
/** Fewer machines or zones cannot go on without any one of them, whatever the quorum is. */
const DOMAINS_MIN = 3;

export const COPIES: Code = { k: 0, m: 0 };

/** The place of a DataNode, or of a directory that will get one. */
export interface Disk {
  /** Empty or absent: the disk has a machine of its own. */
  readonly hostId?: string | undefined;
  readonly zone?: string;
  /** Disks with the same value fail together. Absent: it is not known, or does not matter. */
  readonly fileSystem?: string | number | undefined;
  /** Its processor cannot run an erasure code. */
  readonly lacksSimd?: boolean | undefined;
}

/** What the owner has asked for. A quorum and a code take precedence over `failures`. */
export interface ProtectionWish {
  readonly failures?: number | undefined;
  readonly quorum?: QuorumSpec | undefined;
  readonly code?: Code | undefined;
}

/** A map, and how its servers were started if that is known. */
export type LaunchedMap = ClusterMap & { readonly launch?: Launch | undefined };

export interface Protection {
  /** Without how many disks everything is still read. */
  readonly failures: number;
  readonly quorum: QuorumSpec;
  /** The codes that match the quorum and fit the disks, the roomiest first. Empty: large files are copies. */
  readonly codes: readonly Code[];
  readonly superNodes: number;
  /** Why the disks allow fewer failures than were wanted. */
  readonly obstacle: string | undefined;
}

/** Undefined: so few disks get copies. */
function defaultFailures(disks: number): number | undefined {
  return DEFAULT_FAILURES.findLast(({ fromDisks }) => disks >= fromDisks)?.failures;
}

export function planProtection(disks: readonly Disk[], wish: ProtectionWish = {}): Protection {
  const nodes = nodesOn(disks);
  const wanted = wish.code?.m ?? wish.failures ?? defaultFailures(disks.length) ?? 0;
  const isDefault = wish.code === undefined && wish.failures === undefined;
  const codesWith = (quorum: QuorumSpec, m: number): readonly Code[] =>
    disks.some(({ lacksSimd }) => lacksSimd) ? [] : codesFor(nodes, quorum, m);
  // Without a code, each further failure costs two more copies of everything, so only the owner may ask for that.
  const isWasteful = (m: number): boolean =>
    isDefault && m > PARITY_OF_COPIES && codesWith(quorumFor(m, disks.length), m).length === 0;
  const obstacleTo = (m: number): string | undefined =>
    findObstacle(disks, nodes, m, wish.code) ?? (isWasteful(m) ? "no erasure code with more parity can be used" : undefined);
  let m = wish.quorum ? 0 : Math.min(wanted, PARITY_SHARDS_MAX);
  while (m > 0 && obstacleTo(m) !== undefined) m--;
  // One failure is what three copies allow anyway, and they get a second parity shard unless the owner has asked for one.
  const isDerived = m > 1 || (m === 1 && wanted === 1);
  const quorum = wish.quorum ?? (isDerived ? quorumFor(m, disks.length) : quorumOfCopies(nodes));
  const parity = isDerived ? m : parityFor(quorum, wish.quorum && wish.failures);
  const codes = wish.code ? [wish.code].filter(isCode) : codesWith(quorum, parity);
  return {
    failures: failuresOf(quorum, codes[0]),
    quorum,
    codes,
    superNodes: superNodesFor(quorum.n),
    obstacle: wish.quorum || m >= wanted ? undefined : obstacleTo(m + 1),
  };
}

/** Without how many disks this quorum and this code can read everything. */
export function failuresOf({ n, r }: QuorumSpec, code: Code | null | undefined): number {
  return Math.min(n - r, code?.k ? code.m : n);
}

/** What a running cluster keeps when it gets the layout of a new one: its owner's quorum, and any parity above the default. */
export function automaticWish(map: LaunchedMap): ProtectionWish {
  const parity = map.storage?.m ?? 0;
  const isHigher = parity > (defaultFailures(placeable(map).length) ?? PARITY_OF_COPIES);
  return { failures: isHigher ? parity : undefined, quorum: isOwnersQuorum(map) ? map.policy : undefined };
}

/** The DataNodes that these disks would have. */
export function nodesOn(disks: readonly Disk[]): readonly Node[] {
  const unset = { grpc: "", http: "", diskId: "", weight: 1, state: NodeState.UP };
  return disks.map(({ hostId = "", zone = "" }, index) => ({ ...unset, number: index + 1, hostId, zone }));
}

function quorumFor(m: number, disks: number): QuorumSpec {
  const n = Math.min(disks, 2 * m + 1);
  const quorum = { n, w: m + 1, r: n - m, name: "custom" };
  return { ...quorum, name: quorumName(quorum) };
}

/** Up to three copies. A majority of two is both, so every write is on each disk, and reads need only one of them. */
function quorumOfCopies(nodes: readonly Node[]): QuorumSpec {
  const name = nodes.length === 2 && countHosts(nodes) === 1 ? "read-optimized" : "majority";
  return parseQuorumSpec(`${name},n=${Math.max(1, Math.min(REPLICAS_DEFAULT, nodes.length))}`);
}

/** A stripe must survive what an acknowledged write does, and cannot survive more than its record, which has N copies. */
function parityFor(policy: QuorumSpec, asked: number | undefined): number {
  return Math.max(promisedCopies({ policy }) - 1, Math.min(asked ?? PARITY_OF_COPIES, policy.n - 1, PARITY_SHARDS_MAX));
}

function codesFor(nodes: readonly Node[], policy: QuorumSpec, m: number): readonly Code[] {
  const widest = Math.min(SHARDS_MAX, nodes.length);
  return Array.from({ length: widest }, (_, fewer) => ({ k: widest - fewer - m, m })).filter(
    (code) => isCode(code) && whyCodeDoesNotFit({ nodes, policy }, code) === undefined,
  );
}

/** Why these disks cannot give the layout for m failures, with this code if there is one. Undefined: they can. */
function findObstacle(disks: readonly Disk[], nodes: readonly Node[], m: number, code: Code | undefined): string | undefined {
  if (m > PARITY_SHARDS_MAX) return `qdfs allows only ${PARITY_SHARDS_MAX}`;
  const needed = Math.max(REPLICAS_DEFAULT, 2 * m);
  if (disks.length < needed) return `that needs ${needed} disks, and the store has ${disks.length}`;
  const fileSystems = new Set(disks.map((disk) => disk.fileSystem ?? disk)).size;
  // A code with more parity needs more than three copies, wherever they are.
  if (fileSystems < disks.length && (code?.m ?? 0) <= PARITY_OF_COPIES)
    return `the ${disks.length} directories are on only ${formatMany(fileSystems, "file system")}`;
  if (countHosts(nodes) === 2) return "a store on two machines keeps three copies";
  const policy = quorumFor(m, disks.length);
  const domain = findIndispensable(nodes, policy);
  if (domain !== undefined) return `the disks are spread so unevenly that the store would then stop without one ${domain}`;
  return code && whyCodeDoesNotFit({ nodes, policy }, code);
}

/** Whether one of three or more zones or machines would get so many replicas that the others lack a quorum. */
export function findIndispensable(nodes: readonly Node[], { n, w, r }: QuorumSpec): "zone" | "machine" | undefined {
  const spare = n - Math.max(w, r);
  const { zone: inZone, host: inHost } = mostReplicasIn(nodes, n);
  if (new Set(nodes.map(({ zone }) => zone)).size >= DOMAINS_MIN && inZone > spare) return "zone";
  return countHosts(nodes) >= DOMAINS_MIN && inHost > spare ? "machine" : undefined;
}
