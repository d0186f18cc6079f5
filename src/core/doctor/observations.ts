/**
 * The input of the doctor: what each server says about itself, what the SuperNode says about all, and what the replicas hold.
 * client/admin/examine.ts collects it, and frontends/doctor/examine-settings.ts adds what concerns buckets, users and webhooks.
 */

import type { NodeNumber, Path } from "../base/ids.ts";
import { formatMany, formatShareOfFiles } from "../base/units.ts";
import { alarmAbout } from "../cluster/health/alarm.ts";
import type { BackupStatus } from "../cluster/health/backup-status.ts";
import type { DiskProblem } from "../cluster/health/disk-problem.ts";
import type { ObservedMap } from "../cluster/health/health.ts";
import type { MirrorStatus } from "../cluster/health/mirror-status.ts";
import type { Fork } from "../cluster/map/fork.ts";
import { isLeaderless } from "../cluster/map/supernodes.ts";
import type { Account, ClockReport, GatewayPort, StatusReply } from "../wire/generated/messages.ts";

/** The answer of one server that was asked directly. */
export interface ServerAnswer {
  readonly version: string;
  /** How far its clock is ahead of ours (negative: behind), at the midpoint of the round trip, and the possible error. */
  readonly clockAheadMs: number;
  readonly clockErrorMs: number;
  /** How far the cluster time of this server is ahead of our clock. Undefined if it has none. */
  readonly timeAheadMs?: number;
  /** Only from a DataNode. */
  readonly clock?: ClockReport;
  /** Only from a SuperNode of `qdfs server`: HOST:PORT of the DataNode on the same disk. */
  readonly beside?: string;
  readonly generation: number;
  readonly mapVersion: number;
  /** It listens beyond loopback. */
  readonly isExposed?: boolean;
}

export interface ServerObservation {
  readonly name: string;
  /** gRPC address, HOST:PORT. */
  readonly address: string;
  /** A string says why there is no answer. */
  readonly answer: ServerAnswer | string;
  /** Set if the server runs, but has this store level, which is not that of this program (P45). */
  readonly otherLevel?: number | undefined;
}

/** A file whose current version, or chunks of it, are missing on a replica that answers. */
export interface ThinFile {
  readonly path: Path;
  /** The copies of its head, or of the chunk with the fewest. There should be `n`. */
  readonly copies: number;
  readonly n: number;
  /** The current version, if all stores of one of its chunks say that they lack it. */
  readonly lostVersion?: number;
  /** Replicas that lack something, and what they lack: `version 3 (it holds 2)`, `2 chunks`. */
  readonly lacking: readonly { readonly node: NodeNumber; readonly what: string }[];
}

/** A version of which no replica has an intact copy. */
export interface LostVersion {
  readonly path: Path;
  readonly version: number;
  readonly isCurrent: boolean;
}

/** A file whose head has room for fewer old versions than the cluster's policy asks for. */
export interface LargeFile {
  readonly path: Path;
  readonly oldVersionsMax: number;
}

export interface FileObservations {
  /** Number of files whose replicas were compared. `isAll`: these are all files of the cluster. */
  readonly checked: number;
  readonly isAll: boolean;
  readonly thin: readonly ThinFile[];
  /** Listed files whose record is damaged on all replicas. Undefined if there are none. */
  readonly damaged?: readonly Path[];
  /** Listed files whose record no replica can find. Undefined if there are none. */
  readonly missing?: readonly Path[];
  /** Files with a chunk that has no copy, and fewer than k shards within reach. Undefined: none. */
  readonly fewShards?: readonly Path[];
  /** Undefined if there are none. */
  readonly large?: readonly LargeFile[];
  /** Files that have the same name as a directory. */
  readonly sameNames: readonly Path[];
}

/** An account of a secure cluster, and what its SuperNode knows about its use. */
export interface KnownAccount extends Account {
  /** When it was last used, to about an hour, Unix epoch; 0: never, as far as is known. */
  readonly seenAtMs: number;
  /** It has been unused for at least this long. */
  readonly unusedMs: number;
  /** How long it is still valid; not positive: it has expired; undefined: for ever. */
  readonly leftMs: number | undefined;
}

/** A webhook refuses the notifications of `count` objects in a bucket. `objects` may list fewer. */
export interface WebhookRefusals {
  readonly webhook: string;
  readonly bucket: string;
  readonly count: number;
  readonly objects: readonly { readonly key: string; readonly status: number; readonly reason?: string | undefined }[];
}

/** The oldest change in a bucket that a webhook has not been notified of. */
export interface WebhookDelay {
  readonly webhook: string;
  readonly bucket: string;
  readonly delayMs: number;
  /** Whether a gateway is trying to deliver it. */
  readonly isServed: boolean;
}

export interface Observations {
  /** The report is for people who need not know partitions, so it counts only files. */
  readonly isBrief?: boolean;
  /** When the observations were collected, by our own clock, Unix epoch. */
  readonly wallMs: number;
  /** The newest map that any server has, with what the DataNodes say about themselves. */
  readonly map: ObservedMap;
  /** In a store of `qdfs server` or `qdfs up`, the answering DataNodes that were started separately. */
  readonly addedNodes?: readonly NodeNumber[];
  /** Undefined if the answering DataNodes know of only one history. */
  readonly fork?: Fork | undefined;
  /** The DataNodes whose disks other DataNodes have refused. */
  readonly refusedByPeers?: readonly NodeNumber[];
  readonly superNodes: readonly ServerObservation[];
  readonly nodes: ReadonlyMap<NodeNumber, ServerObservation>;
  /** The gateway ports known to any SuperNode. SuperNodes report them only to admins of a secure cluster. */
  readonly gatewayPorts?: readonly GatewayPort[];
  /** What the machines of `qdfs server` say about their disks. Undefined: they were not asked. */
  readonly diskProblems?: readonly DiskProblem[] | undefined;
  /** Undefined if no SuperNode answers. */
  readonly status: StatusReply | undefined;
  /** Undefined if the files could not be checked, because no SuperNode lists them. */
  readonly files: FileObservations | undefined;
  /** The lost versions of the files that alarms name. Undefined: they were not checked. */
  readonly lost?: readonly LostVersion[] | undefined;
  /** The registers that alarms name, and that are damaged on all replicas. */
  readonly damagedRecords?: readonly Path[] | undefined;
  /** Undefined: the cluster is open, no SuperNode answers, or we are not an admin. */
  readonly accounts?: readonly KnownAccount[] | undefined;
  /** Bucket policies whose author is gone. Undefined: they were not checked. */
  readonly lapsedPolicies?: readonly { readonly what: string; readonly fix: string; readonly isOfUser?: boolean }[] | undefined;
  /** One sentence for each part of a stored policy that never matches. */
  readonly policyWarnings?: readonly string[] | undefined;
  /** The buckets that can be changed without a key, and what anybody can do there, as a verb phrase. */
  readonly publicWrites?: readonly { readonly bucket: string; readonly allowed: string }[] | undefined;
  /** The buckets in which ACLs make something public. */
  readonly publicAcls?: readonly { readonly what: string; readonly fix: string }[] | undefined;
  /** The removed users and keys for which a bucket policy still has an Allow. */
  readonly endedAllows?:
    | readonly { readonly bucket: string; readonly name: string; readonly isNameReused: boolean }[]
    | undefined;
  /** Top-level directories that are not valid buckets. Undefined: they were not checked. */
  readonly invalidBuckets?:
    | readonly { readonly path: string; readonly isListed: boolean; readonly hidesView?: true }[]
    | undefined;
  /** The restored buckets whose lifecycle rules or notifications are paused. Undefined: they were not checked. */
  readonly withPausedRules?: readonly string[] | undefined;
  readonly unfinishedRestores?: readonly UnfinishedRestore[] | undefined;
  /** Buckets with their own `--keep`. Undefined: they were not checked. */
  readonly keeping?: readonly KeepingBucket[] | undefined;
  /** The large files whose buckets keep only recent versions. Undefined: they were not checked. */
  readonly withFewerVersions?: readonly LargeFile[] | undefined;
  /** Rules that do not bind all writers. Undefined: they were not checked. */
  readonly unboundRules?: readonly { readonly what: string; readonly fix: string }[] | undefined;
  /** The buckets with old data, largest first. Undefined if they were not checked. */
  readonly bucketTrash?: readonly BucketTrash[] | undefined;
  /** The buckets whose left-out objects have not all been fetched. */
  readonly withLeftOut?: readonly string[] | undefined;
  /** Why no S3 user can sign in. Undefined: the users are in force, there are none, or they were not checked. */
  readonly usersProblem?: "unadopted" | "corrupt" | undefined;
  /** About how much automatic purging could free, in all copies. Undefined: it was not checked. */
  readonly purgeableBytes?: number | undefined;
  /** The notifications that webhooks refuse. Undefined: unknown. */
  readonly refusals?: readonly WebhookRefusals[] | undefined;
  readonly webhookDelays?: readonly WebhookDelay[] | undefined;
  /** The mirrors that copy buckets into this cluster. Undefined: unknown. */
  readonly mirrors?: readonly MirrorStatus[] | undefined;
  /** The targets of `qdfs backup --to`. Undefined: unknown. */
  readonly backups?: readonly BackupStatus[] | undefined;
  /** The store has a code without direct shards, and its owner has not turned them off. Only the web console reads this. */
  readonly offersDirectShards?: boolean | undefined;
  readonly provisionProblems?: readonly ProvisionProblem[] | undefined;
  readonly provisionDrift?: ProvisionDrift | undefined;
}

/** The status, if it came from the leader. Only the leader receives the DataNodes' heartbeats. */
export function ledStatus({ status }: Observations): StatusReply | undefined {
  return status && !isLeaderless(status) ? status : undefined;
}

/** The DataNodes that answer requests which use the newest map. */
export function answering({ nodes, status }: Observations): ReadonlySet<NodeNumber> {
  const answers = [...nodes].filter(
    ([number, { answer }]) => typeof answer !== "string" && !alarmAbout(status, number, "elsewhere"),
  );
  return new Set(answers.map(([number]) => number));
}

/** The number of files in these partitions; undefined if no SuperNode reports it. */
export function filesIn({ status }: Observations, partitions: readonly number[]): number | undefined {
  const counts = status?.partitionFiles ?? [];
  if (counts.length === 0) return undefined;
  return partitions.reduce((sum, partition) => sum + (counts[partition] ?? 0), 0);
}

export interface BucketTrash {
  readonly bucket: string;
  readonly currentBytes: number;
  /** One copy of its old versions and its trash. */
  readonly oldBytes: number;
  /** The old data is large, comes from churn, and no setting of the bucket needs it. */
  readonly isWasteful: boolean;
  /** It may be wasteful, but only a few buckets with more old data were sampled. */
  readonly isUnchecked: boolean;
}

export interface KeepingBucket {
  readonly bucket: string;
  readonly forMs: number;
  /** How far back the window reaches. It is less than `forMs` while the window is new, and after a purge. */
  readonly reachMs: number;
  /** No time of its past is exact, and no mirror will change that. */
  readonly isClosed: boolean;
  readonly keptBytes: number;
}

/** Why a server has started without applying its provisioning file. A single server has the name "". */
export interface ProvisionProblem {
  readonly server: string;
  readonly problem: string;
}

/** The entries and fields in which the store differs from the newest provisioning file. */
export interface ProvisionDrift {
  readonly file: string;
  readonly differences: readonly string[];
  /** The rights and rules that a file has dropped and that are still in force, each with the line that ends it. */
  readonly dropped: readonly string[];
  /** The servers whose file has counted as an older one. */
  readonly outdated: readonly string[];
}

export type UnfinishedRestore = {
  /** The part of the backup that was selected. */
  readonly path: string;
  /** The backup's address, followed by the flags that are needed to reach it. */
  readonly from: string[];
  readonly generation: number;
};

/** `12 partitions`, or in a brief report the share of the files that they hold. */
export function formatPartitionCount({ map, isBrief }: Observations, count: number): string {
  return isBrief ? formatShareOfFiles(count, map.partitions.length) : formatMany(count, "partition");
}
