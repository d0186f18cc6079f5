/** Mistakes that a unit test finds at once. Simulated runs find them rarely or never. */

import { ACCESS_GUARD_BUGS } from "./planted-access-bugs.ts";
import { ADVICE_BUGS } from "./planted-advice-bugs.ts";
import { AUDIT_WEBHOOK_BUGS } from "./planted-audit-bugs.ts";
import { BACKUP_UNIT_TEST_BUGS } from "./planted-backup-bugs.ts";
import type { UnitTestBug } from "./planted-bug.ts";
import { CACHE_UNIT_TEST_BUGS } from "./planted-cache-bugs.ts";
import { CHUNK_BUGS } from "./planted-chunk-bugs.ts";
import { CLAIM_UNIT_TEST_BUGS } from "./planted-claim-bugs.ts";
import { CLOCK_UNIT_TEST_BUGS } from "./planted-clock-bugs.ts";
import { COLLECTOR_GUARD_BUGS } from "./planted-collector-bugs.ts";
import { COMPRESSION_BUGS } from "./planted-compression-bugs.ts";
import { COORDINATOR_GUARD_BUGS } from "./planted-coordinator-bugs.ts";
import { COPY_UNIT_TEST_BUGS } from "./planted-copy-bugs.ts";
import { DIRECT_UNIT_TEST_BUGS } from "./planted-direct-bugs.ts";
import { DISK_BUGS } from "./planted-disk-bugs.ts";
import { DOWNLOAD_BUGS } from "./planted-download-bugs.ts";
import { LAYOUT_BUGS } from "./planted-layout-bugs.ts";
import { LDAP_BUGS } from "./planted-ldap-bugs.ts";
import { LISTING_BUGS } from "./planted-listing-bugs.ts";
import { LOCK_UNIT_TEST_BUGS } from "./planted-lock-bugs.ts";
import { LOW_DISK_GUARD_BUGS } from "./planted-low-disk-bugs.ts";
import { MIGRATION_GUARD_BUGS } from "./planted-migration-bugs.ts";
import { MINIO_UNIT_TEST_BUGS } from "./planted-minio-bugs.ts";
import { MIRROR_UNIT_TEST_BUGS } from "./planted-mirror-bugs.ts";
import { NOTIFICATION_BUGS } from "./planted-notification-bugs.ts";
import { OUTAGE_BUGS } from "./planted-outage-bugs.ts";
import { PAST_UNIT_TEST_BUGS } from "./planted-past-bugs.ts";
import { PREPARE_UNIT_TEST_BUGS } from "./planted-prepare-bugs.ts";
import { PROTECTION_BUGS } from "./planted-protection-bugs.ts";
import { PROVISIONING_BUGS } from "./planted-provisioning-bugs.ts";
import { PURGE_GUARD_BUGS } from "./planted-purge-bugs.ts";
import { RANGE_UNIT_TEST_BUGS } from "./planted-range-bugs.ts";
import { REST_UNIT_TEST_BUGS } from "./planted-rest-bugs.ts";
import { RESTORE_GUARD_BUGS } from "./planted-restore-bugs.ts";
import { SALVAGE_BUGS } from "./planted-salvage-bugs.ts";
import { SHARD_BUGS } from "./planted-shard-bugs.ts";
import { SIGN_ON_UNIT_TEST_BUGS } from "./planted-sign-on-bugs.ts";
import { STRIPE_UNIT_TEST_BUGS } from "./planted-stripe-bugs.ts";
import { SYNC_UNIT_TEST_BUGS } from "./planted-sync-bugs.ts";
import { TAKEOVER_BUGS } from "./planted-takeover-bugs.ts";
import { THIN_BUGS } from "./planted-thin-bugs.ts";
import { TRACE_BUGS } from "./planted-trace-bugs.ts";
import { TREE_GUARD_BUGS } from "./planted-tree-bugs.ts";
import { UPGRADE_UNIT_TEST_BUGS } from "./planted-upgrade-bugs.ts";
import { UPKEEP_BUGS } from "./planted-upkeep-bugs.ts";
import { USER_UNIT_TEST_BUGS } from "./planted-user-bugs.ts";
import { VERIFICATION_BUGS } from "./planted-verification-bugs.ts";
import { VOTING_UNIT_TEST_BUGS } from "./planted-voting-bugs.ts";
import { WRITE_GUARD_BUGS } from "./planted-write-guard-bugs.ts";

export const UNIT_TEST_BUGS: readonly UnitTestBug[] = [
  {
    name: "promised-above-the-ceiling",
    wrong: "a promise is answered before the ceiling on disk is above it (P3); runs are too short to reach a ceiling",
    edits: [
      {
        file: "src/datanode/replica/replica.ts",
        find: 'return entry.kind !== "prepare" || entry.request.ballot.counter < this.#counter.ceiling;',
        replace: "return true;",
      },
      {
        file: "src/datanode/replica/executor.ts",
        find: "if (ballot.counter >= this.#counter.ceiling) {",
        replace: "if (ballot.counter < 0) {",
      },
    ],
    test: "test/datanode/replica.test.ts",
  },
  {
    name: "rescan-skipped-when-r-shrinks",
    wrong: "if the replicas stay the same, nothing is copied, even if R shrinks or W grows (P16); few simulated runs show it",
    edits: [
      {
        file: "src/core/cluster/map/must-copy.ts",
        find: "return joins || from.w - left < to.w || to.r < from.r;",
        replace: "return joins || left > 0;",
      },
    ],
    test: "test/core/cluster/quorum-changes.test.ts",
  },
  {
    name: "unchosen-value-learned",
    wrong: "catching up learns a value as chosen although only one peer may hold it (P6)",
    edits: [
      {
        file: "src/datanode/reconciler/reconciler.ts",
        find: "if (!held.chosen || !intact) await",
        replace: "if (!intact) await",
      },
    ],
    test: "test/datanode/repair/repair.test.ts",
  },
  {
    name: "collected-twice-at-once",
    wrong: "two callers collect the same chunks, so one deletes a row by the mark of the other (P22); runs are rarely that busy",
    edits: [
      {
        file: "src/datanode/garbage/chunks/chunk-collector.ts",
        find: "for (const upload of uploads) this.#locks.set(upload, promise);",
        replace: "",
      },
    ],
    test: "test/datanode/garbage/purge.test.ts",
  },
  {
    name: "leap-promised",
    wrong: "a counter far above the replica's own is promised (P4); no simulated node sends one",
    edits: [
      {
        file: "src/core/register/acceptor.ts",
        find: 'if (this.#counter.isLeap(ballot.counter)) return { kind: "refused", floor };',
        replace: "",
      },
    ],
    test: "test/core/register/acceptor.test.ts",
  },
  {
    name: "leap-adopted",
    wrong: "a node adopts a counter far above its own from any message (P4)",
    edits: [
      {
        file: "src/core/register/counter.ts",
        find: "const leap = Math.min(counter - this.#current, this.#budget.left);",
        replace: "const leap = counter - this.#current;",
      },
    ],
    test: "test/core/register/acceptor.test.ts",
  },
  {
    name: "survivors-too-few",
    wrong: "each dead replica lowers the number of survivors that must answer (P18)",
    edits: [
      { file: "src/core/cluster/map/standing.ts", find: "r: Math.min(kept.length, r),", replace: "r: Math.max(1, r - gone)," },
    ],
    test: "test/core/cluster/standing.test.ts",
  },
  {
    name: "sequences-repeat",
    wrong: "after a restart, the change log of an emptied disk repeats its numbers (P19); simulated disks are in memory",
    edits: [
      {
        file: "src/adapters/storage/datanode/node-store.ts",
        find: 'const sequence = Math.max(highest, storedCount(this.#sql.meta.row("last")?.[0] ?? 0, "last sequence", database.path));',
        replace: "const sequence = highest;",
      },
    ],
    test: "test/adapters/storage/node-store.test.ts",
  },
  {
    name: "bytes-dropped-too-soon",
    wrong: "a replica drops a version's bytes for a head that may not be chosen (P23); in runs, others still hold them",
    edits: [
      {
        file: "src/datanode/replica/executor.ts",
        find: "if (accepted.chosen) this.#trimmer.chosen(path);",
        replace: "this.#trimmer.chosen(path);",
      },
      {
        file: "src/datanode/replica/version-trimmer.ts",
        find: "const keep = stored?.chosen ?",
        replace: "const keep = stored ?",
      },
    ],
    test: "test/datanode/garbage/trims.test.ts",
  },
  {
    name: "joined-with-what-it-held",
    wrong: "a replica that rejoins a partition votes with the data that it held when it left (P15)",
    edits: [
      {
        file: "src/datanode/membership/adopted-map.ts",
        find: "adopted < joinedWith(configuration, this.self)) joined.add(partition);",
        replace: "adopted < 0) joined.add(partition);",
      },
    ],
    test: "test/datanode/membership/adopted-map.test.ts",
  },
  {
    name: "erased-ballot-taken",
    wrong: "a late accept of the erased ballot itself is taken (P14)",
    edits: [
      {
        file: "src/core/register/acceptor.ts",
        find: "return compareBallots(ballot, this.#erasure(path).floor) > 0;",
        replace: "return compareBallots(ballot, this.#erasure(path).floor) >= 0;",
      },
    ],
    test: "test/core/register/acceptor.test.ts",
  },
  {
    name: "folded-over-what-was-forgotten",
    wrong: "a replica takes a marked accept although it remembers erased operations that the base does not (P14, P24)",
    edits: [
      {
        file: "src/core/register/acceptor.ts",
        find: "const isNoBase = remembersMore || compareBallots",
        replace: "const isNoBase = (remembersMore && false) || compareBallots",
      },
    ],
    test: "test/core/register/acceptor.test.ts",
  },
  {
    name: "adopted-before-its-fsync",
    wrong: "a replica uses a map that is not on its disk yet (P16)",
    edits: [
      {
        file: "src/datanode/membership/adopted-map.ts",
        find: "await this.#disk.adopt(map, this.#joinedBy(map), () => {",
        replace: "const joined = this.#joinedBy(map); this.#map = map; await this.#disk.adopt(map, joined, () => {",
      },
    ],
    test: "test/datanode/membership/adopted-map.test.ts",
  },
  {
    name: "erasing-not-logged",
    wrong: "erasing a file adds no entry to the change log (P19)",
    edits: [
      {
        file: "src/adapters/storage/datanode/garbage-tables.ts",
        find: "this.#sql.erase.run(sequence, path, configuration, counter, node);",
        replace: "",
      },
    ],
    test: "test/adapters/storage/node-store.test.ts",
  },
  {
    name: "forgotten-taken-for-undone",
    wrong: "a later attempt whose record was dropped is told that nothing was done (P12)",
    edits: [
      {
        file: "src/datanode/coordinator/file-change.ts",
        find: "if (this.#isRepeated) return new QdfsError(",
        replace: "if (this.#mutate.attempt < 0) return new QdfsError(",
      },
    ],
    test: "test/datanode/cluster.test.ts",
  },
  {
    name: "half-a-fence",
    wrong: "the fence needs only one other replica (P35); in runs, all replicas adopt a map at nearly the same time",
    edits: [
      {
        file: "src/supernode/membership/fencing.ts",
        find: "const need = Math.max(barrierNeed(set), readNeed(set));",
        replace: "const need = 1;",
      },
    ],
    test: "test/supernode/membership.test.ts",
  },
  {
    name: "erased-between-two-answers",
    wrong: "the highest ballot shown counts as the newest, though what followed it may have been erased (P11, P14)",
    edits: [
      {
        file: "src/core/register/reader.ts",
        find: "if (behind.length > 0 && mayBeErased(head, forgottenByAbsent))",
        replace: "if (head.forgotten < 0)",
      },
      {
        file: "src/datanode/coordinator/rounds.ts",
        find: "!(prepared.inDoubt && (await this.#wasErased(round, prepared)))",
        replace: "true",
      },
    ],
    test: "test/core/register/reader.test.ts",
  },
  {
    name: "promise-forgotten-in-a-crash",
    wrong: "after a restart nothing counts as promised, because there is no ceiling (P2)",
    edits: [
      { file: "src/core/register/counter.ts", find: "this.ceilingAtStart = ceiling;", replace: "this.ceilingAtStart = 0;" },
    ],
    test: "test/core/register/acceptor.test.ts",
  },
  {
    name: "accept-below-promise-after-restart",
    wrong: "the ceiling applies to prepares but not to accepts (P2)",
    edits: [
      {
        file: "src/core/register/acceptor.ts",
        find: "const isBelow = compareBallots(ballot, floor) < 0 ||",
        replace: "const isBelow = compareBallots(ballot, highestBallot(this.#promises.floor(path), accepted.ballot)) < 0 ||",
      },
    ],
    test: "test/core/register/acceptor.test.ts",
  },
  {
    name: "wiped-node-keeps-its-identity",
    wrong: "an empty disk at a member's address is taken for that member, whose promises it does not know (P2)",
    edits: [
      {
        file: "src/supernode/membership/applicant.ts",
        find: "{ number, diskId }: JoinRequest): Node",
        replace: "{ number, diskId, grpc }: JoinRequest): Node",
      },
      {
        file: "src/supernode/membership/applicant.ts",
        find: "if (number === 0) return nodes.find((node) => node.diskId === diskId);",
        replace: "if (number === 0) return nodes.find((node) => node.diskId === diskId || node.grpc === grpc);",
      },
    ],
    test: "test/supernode/membership.test.ts",
  },
  {
    name: "cancelled-forward",
    wrong: "cancelling a migration leaves the new set alone, however little has been copied (P16); in runs, nearly everything is",
    edits: [
      {
        file: "src/core/cluster/map/rebalance-plan.ts",
        find: "return { number: number + 1, sets: [from] };",
        replace: "return { number: number + 1, sets: [to] };",
      },
    ],
    test: "test/core/cluster/quorum-changes.test.ts",
  },
  {
    name: "told-before-stored",
    wrong: "a SuperNode tells others of a map that it has not stored yet (P27)",
    edits: [
      { file: "src/supernode/membership/map-in-force.ts", find: "await store.save(map);", replace: "void store.save(map);" },
    ],
    test: "test/supernode/map-in-force.test.ts",
  },
  {
    name: "decided-before-its-turn",
    wrong: "changes that arrive together are all decided on the map before them (P28)",
    edits: [{ file: "src/supernode/membership/map-in-force.ts", find: "= decide(next);", replace: "= decide(this.#map);" }],
    test: "test/supernode/map-in-force.test.ts",
  },
  {
    name: "refused-by-one-that-was-replaced",
    wrong: "a SuperNode that has been replaced refuses members that only its successor knows (P17)",
    edits: [
      {
        file: "src/supernode/leader.ts",
        find: "generationGuard.claimed(request.mapGeneration, request.mapVersion ?? 0, request.life, request.grpc);",
        replace: "generationGuard.check();",
      },
      {
        file: "src/supernode/leader.ts",
        find: 'if (codeOf(error) === "NOT_ALLOWED" || codeOf(error) === "DISK_REFUSED") await this.#requireNotReplaced();',
        replace: "",
      },
    ],
    test: "test/supernode/generation-guard.test.ts",
  },
  {
    name: "map-before-followers",
    wrong: "a rebuilt SuperNode issues a map as soon as one replica of each set follows it (P17)",
    edits: [
      {
        file: "src/supernode/recovery/recovery.ts",
        find: "this.#follows(newest, number)).length < this.#need(set)",
        replace: "this.#follows(newest, number)).length < 1",
      },
    ],
    test: "test/supernode/recovery.test.ts",
  },
  {
    name: "one-word-for-all",
    wrong: "a scan and a listing ask one replica where they need R or N-W+1 (P16, P20)",
    edits: [
      {
        file: "src/core/register/quorum.ts",
        find: "chosenNeed: QuorumRule = (set) => set.nodes.length - set.w + 1;",
        replace: "chosenNeed: QuorumRule = () => 1;",
      },
      {
        file: "src/core/register/quorum.ts",
        find: "scanNeed: QuorumRule = (set) => set.r;",
        replace: "scanNeed: QuorumRule = () => 1;",
      },
    ],
    test: "test/supernode/listing.test.ts",
  },
  {
    name: "nowhere-and-content",
    wrong: "a DataNode does not join again when the map lists another address for it, or none",
    edits: [
      {
        file: "src/datanode/membership/heartbeats.ts",
        find: "if (!leaving && this.#hasWrongAddressInMap())",
        replace: "if (leaving)",
      },
    ],
    test: "test/datanode/membership/heartbeats.test.ts",
  },
  {
    name: "restored-read-by-a-majority",
    wrong: "after all disks were restored from a snapshot, R replicas decide what a file holds (P39)",
    edits: [{ file: "src/core/cluster/map/snapshot.ts", find: "{ ...from, w: 1, r: from.nodes.length }", replace: "from" }],
    test: "test/verify/sim/snapshot.test.ts",
  },
  {
    name: "restored-disks-remember",
    wrong: "after a restore, what a DataNode has heard of another disk still counts against it (P39)",
    edits: [{ file: "src/datanode/assemble.ts", find: "node.witness.forget();", replace: ";" }],
    test: "test/verify/sim/snapshot.test.ts",
  },
  {
    name: "logged-count-forgotten",
    wrong: "after its restart, the SuperNode admits a disk that lacks commits which the catalogue has listed (P34)",
    edits: [
      { file: "src/supernode/membership/join-checks.ts", find: "this.#catalogue.heard(member.diskId)", replace: "undefined" },
    ],
    test: "test/supernode/membership.test.ts",
  },
  {
    name: "later-snapshot-admitted",
    wrong: "a DataNode is admitted although its partitions have moved since the snapshot of the SuperNode (P39)",
    edits: [{ file: "src/core/cluster/map/snapshot.ts", find: "if (moved.length === 0) return;", replace: "if (moved) return;" }],
    test: "test/core/cluster/snapshot.test.ts",
  },
  {
    // The simulator needs thousands of seeds: the SuperNode must be cut off, and must not know better itself.
    name: "run-named-too-soon",
    wrong: "the map names the incarnation of an older copy although those who know better have not answered (P33)",
    edits: [{ file: "src/supernode/membership/admission.ts", find: "if (!haveAllAnswered &&", replace: "if (false &&" }],
    test: "test/supernode/membership.test.ts",
  },
  {
    name: "joint-taken-for-done",
    wrong: "a rebuilt SuperNode ends a joint configuration in its new set, without knowing how much was copied (P17)",
    edits: [
      {
        file: "src/core/cluster/map/generation.ts",
        find: "{ ...configuration, number, recovered: true }",
        replace: "{ ...configuration, sets: configuration.sets.slice(-1), number, recovered: true }",
      },
    ],
    test: "test/supernode/recovery.test.ts",
  },
  {
    name: "absence-remembers-nothing",
    wrong: "a replica without the file does not include the partition's `forgotten` in its promise (P14)",
    edits: [
      {
        file: "src/datanode/replica/executor.ts",
        find: "return { promised: { ballot, head, chosen, forgotten } };",
        replace: "return { promised: { ballot, head, chosen, forgotten: Math.min(0, forgotten) } };",
      },
    ],
    test: "test/datanode/replica.test.ts",
  },
  {
    name: "outdated-map-copy-restored",
    wrong: "a damaged map.db is replaced by a copy that lacks the changes of an earlier release",
    edits: [{ file: "src/adapters/storage/supernode/map-copy.ts", find: "lagMs > 0 &&", replace: "lagMs > Infinity &&" }],
    test: "test/adapters/storage/supernode-damage.test.ts",
  },
  {
    name: "catalogue-goes-back",
    wrong: "the catalogue lists the last report, not the one with the highest ballot (P20)",
    edits: [
      {
        file: "src/adapters/storage/memory/memory-super-store.ts",
        find: "if (before !== undefined && compareBallots(file.ballot, before.file.ballot) <= 0) continue;",
        replace: "",
      },
      {
        file: "src/supernode/catalogue/catalogue.ts",
        find: "if (recent !== undefined && compareBallots(ballot, recent) <= 0) return false;",
        replace: "",
      },
      {
        file: "src/supernode/catalogue/pending-file.ts",
        find: "if (this.listed !== undefined && compareBallots(report.ballot, this.listed) <= 0) return false;",
        replace: "",
      },
    ],
    test: "test/adapters/storage/super-store.test.ts",
  },
  {
    name: "archived-by-the-overtaken",
    wrong: "a coordinator that was overtaken writes or deletes an archived version (P37)",
    edits: [
      {
        file: "src/core/register/decide.ts",
        find: "mutate.operation.stamp <= newestStamp(base)) return",
        replace: "false) return",
      },
    ],
    test: "test/core/register/head.test.ts",
  },
  {
    name: "claim-overlooked",
    wrong: "a mover gets its claim although the file has another (P47)",
    edits: [{ file: "src/core/register/mutations.ts", find: "claimIdOf(base.current) !== claim.expected", replace: "false" }],
    test: "test/datanode/rename-file.test.ts",
  },
  {
    name: "copied-without-the-claim",
    wrong: "a mover whose claim was taken over still copies the file (P47)",
    edits: [{ file: "src/datanode/coordinator/coordinator.ts", find: "claimIdOf(version) !== move.claim", replace: "false" }],
    test: "test/datanode/rename-file.test.ts",
  },
  {
    name: "attributes-left-behind",
    wrong: "a move removes a file whose attributes were set after its copy (P47)",
    edits: [{ file: "src/core/register/mutations.ts", find: "!sameAttributes(base.current, moved.copy)", replace: "false" }],
    test: "test/datanode/rename-file.test.ts",
  },
  {
    name: "both-rivals-give-up",
    wrong: "a file and a directory that have seen each other both leave the name to the other (P55)",
    edits: [
      {
        file: "src/client/files/one-winner.ts",
        find: "if (await hasRival(registers, name)) throw",
        replace: "if (registers) throw",
      },
    ],
    test: "test/frontends/mount/semantics.test.ts",
  },
  {
    name: "moved-into-a-moving-directory",
    wrong: "a directory is moved although one above its target is being moved (P56)",
    edits: [
      {
        file: "src/client/files/rename-directory.ts",
        find: "return marker !== undefined && isMoving(marker) ? [path] : [];",
        replace: "return marker ? [] : [];",
      },
    ],
    test: "test/frontends/mount/semantics.test.ts",
  },
  {
    name: "found-copy-not-written",
    wrong: "the mover of a directory relies on a copy that another mover may take back (P48)",
    edits: [
      {
        file: "src/client/files/rename-entry.ts",
        find: "const isOurs =",
        replace:
          "if (target && holdsTheSame(source, target)) { this.#copied = { source, copy: source }; return; } const isOurs =",
      },
    ],
    test: "test/datanode/rename-directory.test.ts",
  },
  {
    name: "amendment-left-behind",
    wrong: "an archived version is amended while it comes back into the head without the amendment (P37)",
    edits: [
      {
        file: "src/client/files/amend.ts",
        find: "isArchived(await settledAnew(ports, path, budgetMs), version) ? amended : again()",
        replace: "amended",
      },
    ],
    test: "test/datanode/versions.test.ts",
  },
  {
    name: "restart-taken-for-a-recovery",
    wrong: "a DataNode without a map of its generation takes that of any incarnation, whichever it has promised to follow (P36)",
    edits: [
      {
        file: "src/datanode/membership/adopted-map.ts",
        find: "incarnations.length === 0 ? { ...claim, isRecovery: true } : claim;",
        replace: "{ ...claim, isRecovery: true };",
      },
    ],
    test: "test/datanode/membership/adopted-map.test.ts",
  },
  {
    name: "combined-bytes-not-settled",
    wrong: "whoever settles a head sends the bytes of its current version only (P38); in runs, repair brings the others soon",
    edits: [
      {
        file: "src/datanode/coordinator/rounds.ts",
        find: "const contents = await Promise.all(broughtBy(head).map(bytesOf));",
        replace: "const contents = await Promise.all(broughtBy({ ...head, combined: 0 }).map(bytesOf));",
      },
    ],
    test: "test/datanode/cluster.test.ts",
  },
  ...BACKUP_UNIT_TEST_BUGS,
  ...RESTORE_GUARD_BUGS,
  ...LAYOUT_BUGS,
  ...LISTING_BUGS,
  ...OUTAGE_BUGS,
  ...USER_UNIT_TEST_BUGS,
  ...ACCESS_GUARD_BUGS,
  ...CLAIM_UNIT_TEST_BUGS,
  ...SIGN_ON_UNIT_TEST_BUGS,
  ...LDAP_BUGS,
  ...TRACE_BUGS,
  ...CACHE_UNIT_TEST_BUGS,
  ...LOCK_UNIT_TEST_BUGS,
  ...PAST_UNIT_TEST_BUGS,
  ...CLOCK_UNIT_TEST_BUGS,
  ...VOTING_UNIT_TEST_BUGS,
  ...UPGRADE_UNIT_TEST_BUGS,
  ...REST_UNIT_TEST_BUGS,
  ...STRIPE_UNIT_TEST_BUGS,
  ...DISK_BUGS,
  ...WRITE_GUARD_BUGS,
  ...CHUNK_BUGS,
  ...SHARD_BUGS,
  ...THIN_BUGS,
  ...MINIO_UNIT_TEST_BUGS,
  ...PREPARE_UNIT_TEST_BUGS,
  ...ADVICE_BUGS,
  ...AUDIT_WEBHOOK_BUGS,
  ...NOTIFICATION_BUGS,
  ...TAKEOVER_BUGS,
  ...PROTECTION_BUGS,
  ...UPKEEP_BUGS,
  ...SYNC_UNIT_TEST_BUGS,
  ...TREE_GUARD_BUGS,
  ...MIRROR_UNIT_TEST_BUGS,
  ...RANGE_UNIT_TEST_BUGS,
  ...COMPRESSION_BUGS,
  ...DOWNLOAD_BUGS,
  ...DIRECT_UNIT_TEST_BUGS,
  ...COPY_UNIT_TEST_BUGS,
  ...COLLECTOR_GUARD_BUGS,
  ...COORDINATOR_GUARD_BUGS,
  ...PURGE_GUARD_BUGS,
  ...PROVISIONING_BUGS,
  ...LOW_DISK_GUARD_BUGS,
  ...MIGRATION_GUARD_BUGS,
  ...VERIFICATION_BUGS,
  ...SALVAGE_BUGS,
];
