/**
 * Finds reasons to refuse a DataNode that wants to join. Its directory may be a copy, or an old backup (P33, P34).
 * Another DataNode may have its address. The SuperNode remembers some of this, and asks the DataNodes for the rest.
 */
import { isSigned } from "../../core/access/keys.ts";
import { countIn } from "../../core/access/signed-count.ts";
import { ignoreFailure, isOperatingFailure, QdfsError } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { accountsIn, isOpen } from "../../core/cluster/accounts.ts";
import { formatDiskRefusal, heardOf, validateLineage } from "../../core/cluster/map/lineage.ts";
import { PROBE_MS } from "../../core/limits.ts";
import type { SessionDialer } from "../../core/ports.ts";
import type { CatalogueStore, HeardCommits } from "../../core/supernode-ports.ts";
import type { HeardDisk, Run } from "../../core/wire/generated/messages.ts";
import { type ClusterMap, type Node, NodeState, type SequenceAt } from "../../core/wire/generated/messages.ts";
import type { Membership } from "./membership.ts";

export class JoinChecks {
  readonly #membership: Membership;
  readonly #dialer: SessionDialer;
  readonly #catalogue: CatalogueStore;

  constructor(membership: Membership, dialer: SessionDialer, catalogue: CatalogueStore) {
    this.#membership = membership;
    this.#dialer = dialer;
    this.#catalogue = catalogue;
  }

  /**
   * Compares the incarnations with what the disk has told this SuperNode: in its last heartbeat, when it joined, and with its
   * change log.
   * @throws QdfsError DISK_REFUSED
   */
  checkRecords(map: ClusterMap, member: Node, incarnations: readonly Run[]): void {
    const logged = this.#catalogue.heard(member.diskId);
    // The map may have gone on to a later incarnation, or have forgotten all incarnations (P39).
    const loggedByIncarnation = logged?.run === member.run?.id ? logged : undefined;
    requireLineage(map, member, incarnations, [
      this.#membership.liveness(member.number)?.heartbeat,
      heardOf(member.run),
      loggedByIncarnation,
    ]);
  }

  /**
   * Compares a new incarnation with what the disk has told the other DataNodes. This SuperNode may have forgotten that, or may
   * never have known. An older copy would then take the place of the disk, and both would be refused. False if an answer is
   * missing.
   * @throws QdfsError DISK_REFUSED
   */
  async checkWithPeers(map: ClusterMap, member: Node, incarnations: readonly Run[]): Promise<boolean> {
    if (incarnations.length === 0 || incarnations.at(-1)?.id === member.run?.id) return true;
    const others = map.nodes.filter(({ number }) => number !== member.number);
    const ask = async ({ grpc, state }: Node) => (state === NodeState.DOWN ? undefined : await this.#ask(grpc, member.number));
    const answers = await Promise.all(others.map(ask));
    const told = answers.map((answer) => (answer?.heard?.diskId === member.diskId ? believed(map, answer.heard) : undefined));
    requireLineage(map, member, incarnations, told);
    return !answers.includes(undefined);
  }

  /** Whether the member answers at its address. */
  async isRunning({ grpc, diskId }: Node): Promise<boolean> {
    return (await this.#ask(grpc))?.diskId === diskId;
  }

  /** Whether the process at the member's address is this incarnation. @throws QdfsError CLUSTER_WAITING: it does not answer */
  async answersAs({ grpc }: Node, incarnation: Run | undefined): Promise<boolean> {
    const request = { changes: { after: 0, limit: 1, waitMs: 0, heads: false } };
    const answer = await this.#dialer.session(grpc).call(0, request, PROBE_MS).catch(ignoreFailure);
    if (!answer?.changes) throw new QdfsError("CLUSTER_WAITING", `the DataNode at the old address ${grpc} is not identified yet`);
    return incarnation !== undefined && answer.changes.run === incarnation.id;
  }

  /**
   * Queries the DataNode at `address` for its disk's state. `about` also asks what it has heard from that other DataNode's disk.
   */
  async #ask(address: string, about?: NodeNumber): Promise<SequenceAt | undefined> {
    try {
      // A session that has failed to connect pauses before it tries again. But this DataNode may have started meanwhile.
      const last = this.#dialer.session(address);
      if (last.state === "unreachable") last.close();
      const { sequence } = await this.#dialer.session(address).call(0, { sequence: { about } }, PROBE_MS);
      return sequence ?? undefined;
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      return undefined;
    }
  }
}

/** @throws QdfsError DISK_REFUSED if the incarnations contradict anything that was heard of the disk */
function requireLineage(
  map: ClusterMap,
  member: Node,
  incarnations: readonly Run[],
  allHeard: readonly (HeardCommits | undefined)[],
): void {
  if (incarnations.length === 0) return; // a program version that does not report incarnations
  for (const heard of allHeard) {
    const problem = validateLineage(heard, incarnations);
    if (problem !== undefined) throw new QdfsError("DISK_REFUSED", formatDiskRefusal(map, member.number, problem));
  }
}

/** In a secure cluster, believes only what the disk's own DataNode has signed, because other nodes may be compromised. */
function believed(map: ClusterMap, heard: HeardDisk): HeardCommits | undefined {
  if (isOpen(map)) return heard;
  const key = accountsIn(map).find(({ name }) => name === nodeName(heard.node))?.key;
  const count = key && countIn(heard.signed, (text, signature) => isSigned(text, signature, key));
  return count?.restoredBy === (map.restoredBy ?? "") ? count : undefined;
}
