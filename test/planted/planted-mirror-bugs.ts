/** Mistakes of a mirror, one for each guard of a deletion or overwrite. docs/internals/mirror.md has its rules. */
import type { UnitTestBug } from "./planted-bug.ts";

const PLAN = "test/frontends/s3/mirror/plan.test.ts";
const DELETIONS = "test/frontends/s3/mirror/deletions.test.ts";
const GUARDS = "test/frontends/s3/mirror/guards.test.ts";
const RULES = "test/frontends/s3/mirror/rules.test.ts";
const RESUME = "test/frontends/s3/mirror/resume.test.ts";
const KEEP = "test/frontends/s3/mirror/keep.test.ts";

export const MIRROR_UNIT_TEST_BUGS: readonly UnitTestBug[] = [
  // What counts as a loss.
  {
    name: "mirror-removal-is-no-loss",
    wrong: "an object that the source no longer has is no loss",
    edits: [
      {
        file: "src/frontends/s3/mirror/plan.ts",
        find: "removes: isLive, isLoss: isLive",
        replace: "removes: isLive, isLoss: false",
      },
    ],
    test: PLAN,
  },
  {
    name: "mirror-marker-is-no-loss",
    wrong: "a new delete marker is no loss",
    edits: [
      {
        file: "src/frontends/s3/mirror/plan.ts",
        find: "isLoss: isLive && relation.current.isDeleteMarker === true",
        replace: "isLoss: false",
      },
    ],
    test: PLAN,
  },
  {
    name: "mirror-rollback-is-no-loss",
    wrong: "a return to an older version is no loss",
    edits: [
      {
        file: "src/frontends/s3/mirror/plan.ts",
        find: "(isOlder || current.isDeleteMarker === true)",
        replace: "current.isDeleteMarker === true",
      },
    ],
    test: PLAN,
  },
  {
    name: "mirror-rollback-keeps-old-time",
    wrong: "a version that the source returns to keeps its time, so the one below looks old",
    edits: [{ file: "src/frontends/s3/mirror/plan.ts", find: ", setBack: new Set([current])", replace: "" }],
    test: PLAN,
  },
  {
    name: "mirror-hold-released",
    wrong: "the source can release a hold at the copy",
    edits: [
      {
        file: "src/frontends/s3/mirror/plan.ts",
        find: 'if (source[LOCK.HOLD] === "ON" && own[LOCK.HOLD] !== "ON") changes[LOCK.HOLD] = "ON";',
        replace: 'if (source[LOCK.HOLD] !== own[LOCK.HOLD]) changes[LOCK.HOLD] = source[LOCK.HOLD] ?? "";',
      },
    ],
    test: PLAN,
  },
  {
    name: "mirror-retention-shortened",
    wrong: "the source can shorten a retention at the copy",
    edits: [{ file: "src/frontends/s3/import/labels.ts", find: "(isLonger ? source : own)", replace: "source" }],
    test: PLAN,
  },
  {
    name: "mirror-compliance-given-up",
    wrong: "the source can turn compliance mode into governance mode",
    edits: [{ file: "src/frontends/s3/import/labels.ts", find: "mayRelock(own, wanted, nowMs, true)", replace: "nowMs > 0" }],
    test: PLAN,
  },
  // The update of one object.
  {
    name: "mirror-own-object-overwritten",
    wrong: "an object that was written at the copy is overwritten",
    edits: [
      {
        file: "src/frontends/s3/mirror/target.ts",
        find: "top !== undefined && !top.tombstone && originIn(top.headers) === undefined",
        replace: "false",
      },
    ],
    test: RULES,
  },
  {
    name: "mirror-first-write-unconditional",
    wrong: "a version overwrites what a client has written since the mirror looked",
    edits: [
      {
        file: "src/frontends/s3/mirror/target.ts",
        find: "let condition: Condition = ifUnchanged(stored[0]);",
        replace: "let condition: Condition = {};",
      },
    ],
    test: RULES,
  },
  {
    name: "mirror-later-write-unconditional",
    wrong: "a version overwrites what a client has written after the version before it",
    edits: [
      {
        file: "src/frontends/s3/mirror/target.ts",
        find: "condition = { ifVersion: { version: number, random } };",
        replace: "condition = {};",
      },
    ],
    test: DELETIONS,
  },
  {
    name: "mirror-removal-unconditional",
    wrong: "a deletion takes what a client has written since the mirror looked",
    edits: [
      { file: "src/frontends/s3/mirror/target.ts", find: "{ ifVersion, by: MIRROR_AUTHOR }", replace: "{ by: MIRROR_AUTHOR }" },
    ],
    test: DELETIONS,
  },
  {
    name: "mirror-unlisted-object-deleted",
    wrong: "an object is deleted because a listing lacks it",
    edits: [
      {
        file: "src/frontends/s3/mirror/target.ts",
        find: "if (await source.has(key)) throw changedMeanwhile",
        replace: "if (false) throw changedMeanwhile",
      },
    ],
    test: RULES,
  },
  {
    name: "mirror-hidden-object-is-a-loss",
    wrong: "objects that the source hides count as lost",
    edits: [{ file: "src/frontends/s3/mirror/target.ts", find: "(await this.#mayBeHidden(key, top))", replace: 'key === ""' }],
    test: RULES,
  },
  {
    name: "mirror-partial-listing-trusted",
    wrong: "a listing without the current version sets the copy back",
    edits: [{ file: "src/frontends/s3/mirror/target.ts", find: "listed.at(-1)?.isLatest === false", replace: "false" }],
    test: DELETIONS,
  },
  {
    name: "mirror-backdated-write-trusted",
    wrong: "the source can change the past of the copy by backdating a version",
    edits: [{ file: "src/frontends/s3/mirror/target.ts", find: " || (timeOf(version) ?? 0) < earliestMs", replace: "" }],
    test: KEEP,
  },
  {
    name: "mirror-lease-unconfirmed",
    wrong: "a mirror writes after it has ended",
    edits: [{ file: "src/frontends/s3/mirror/lease.ts", find: "await this.#lease.confirm();", replace: "" }],
    test: RULES,
  },
  {
    name: "mirror-loss-not-withheld",
    wrong: "a loss is applied before the losses are counted",
    edits: [
      {
        file: "src/frontends/s3/mirror/target.ts",
        find: 'if (difference.isLoss && losses === "withhold") return "withheld";',
        replace: "",
      },
    ],
    test: RULES,
  },
  // When the mirror stops.
  {
    name: "mirror-pass-applies-losses",
    wrong: "a pass applies its losses at once",
    edits: [
      {
        file: "src/frontends/s3/mirror/follower.ts",
        find: '{ depth: own, losses: "withhold" }',
        replace: '{ depth: own, losses: "apply" }',
      },
    ],
    test: GUARDS,
  },
  {
    name: "mirror-feed-applies-losses",
    wrong: "the losses in the feed are applied at once",
    edits: [
      {
        file: "src/frontends/s3/mirror/follower.ts",
        find: '{ depth: "changed", losses: "withhold" }',
        replace: '{ depth: "changed", losses: "apply" }',
      },
    ],
    test: GUARDS,
  },
  {
    name: "mirror-retry-applies-losses",
    wrong: "the retry of a failed key applies a loss at once",
    edits: [
      {
        file: "src/frontends/s3/mirror/follower.ts",
        find: 'retried, outcome, { depth: "all", losses: "withhold" }',
        replace: 'retried, outcome, { depth: "all", losses: "apply" }',
      },
    ],
    test: DELETIONS,
  },
  {
    name: "mirror-repair-applies-losses",
    wrong: "the repair of a change at the copy applies a loss at once",
    edits: [
      {
        file: "src/frontends/s3/mirror/follower.ts",
        find: 'losses: "withhold" }); const wasTried',
        replace: 'losses: "apply" }); const wasTried',
      },
    ],
    test: DELETIONS,
  },
  {
    name: "mirror-comparison-applies-losses",
    wrong: "the daily comparison applies its losses at once",
    edits: [
      {
        file: "src/frontends/s3/mirror/follower.ts",
        find: 'losses: "withhold" }); if (outcome.withheld.size',
        replace: 'losses: "apply" }); if (outcome.withheld.size',
      },
    ],
    test: DELETIONS,
  },
  {
    name: "mirror-comparison-unlimited",
    wrong: "the losses of the daily comparison escape the limit of a pass",
    edits: [
      {
        file: "src/frontends/s3/mirror/follower.ts",
        find: 'if (outcome.withheld.size > PASS_LOSSES_MIN) return "need-pass";',
        replace: "",
      },
    ],
    test: DELETIONS,
  },
  {
    name: "mirror-old-listing-applied",
    wrong: "a loss is applied from a listing that may be hours old",
    edits: [
      {
        file: "src/frontends/s3/mirror/follower.ts",
        find: "for (const key of outcome.withheld.keys()) outcome.withheld.set(key, { key });",
        replace: "",
      },
    ],
    test: DELETIONS,
  },
  {
    name: "mirror-never-stops",
    wrong: "the mirror goes on however much is lost",
    edits: [{ file: "src/frontends/s3/mirror/follower.ts", find: "if (why !== undefined) throw new Stop(why);", replace: "" }],
    test: GUARDS,
  },
  {
    name: "mirror-losses-unrecorded",
    wrong: "losses in small steps do not add up",
    edits: [
      { file: "src/frontends/s3/mirror/follower.ts", find: "baselines: window.after(appliedMs)", replace: "baselines: []" },
    ],
    test: GUARDS,
  },
  {
    name: "mirror-pass-unlimited",
    wrong: "--max-delete does not limit a pass",
    edits: [
      { file: "src/frontends/s3/mirror/losses.ts", find: 'scope === "pass" &&', replace: 'scope === "pass" && count < 0 &&' },
    ],
    test: DELETIONS,
  },
  {
    name: "mirror-window-unlimited",
    wrong: "the losses within a window are not limited",
    edits: [
      {
        file: "src/frontends/s3/mirror/losses.ts",
        find: "if (found === undefined) return undefined;",
        replace: "if (found === undefined || share > 0) return undefined;",
      },
    ],
    test: DELETIONS,
  },
  {
    name: "mirror-losses-before-crash-forgotten",
    wrong: "losses that were applied just before a crash do not count",
    edits: [{ file: "src/frontends/s3/mirror/losses.ts", find: "Math.max(counted, shrunk)", replace: "counted" }],
    test: DELETIONS,
  },
  {
    name: "mirror-other-cluster-followed",
    wrong: "another cluster at the address of the source is followed",
    edits: [
      {
        file: "src/frontends/s3/mirror/follower.ts",
        find: "before.clusterId === now.clusterId && isSameBucket",
        replace: "isSameBucket",
      },
    ],
    test: RULES,
  },
  {
    name: "mirror-new-bucket-followed",
    wrong: "a bucket that was deleted and created again is followed",
    edits: [
      {
        file: "src/frontends/s3/mirror/follower.ts",
        find: "before.clusterId === now.clusterId && isSameBucket",
        replace: "before.clusterId === now.clusterId",
      },
    ],
    test: RULES,
  },
  {
    name: "mirror-restore-followed",
    wrong: "a source that was restored from a snapshot is followed",
    edits: [
      {
        file: "src/frontends/s3/mirror/follower.ts",
        find: 'throw new Stop("the source was restored from a snapshot");',
        replace: "return;",
      },
    ],
    test: DELETIONS,
  },
  {
    name: "mirror-source-unconfirmed",
    wrong: "the source is not asked for its identity again before a loss",
    edits: [{ file: "src/frontends/s3/mirror/follower.ts", find: "await this.#confirmSource(page);", replace: "" }],
    test: DELETIONS,
  },
  {
    name: "mirror-possible-restore-followed",
    wrong: "losses are applied although the source cannot rule out a restore",
    edits: [{ file: "src/frontends/s3/mirror/follower.ts", find: "if (isUnknown) throw", replace: "if (false) throw" }],
    test: GUARDS,
  },
  {
    name: "mirror-acceptance-lasts",
    wrong: "--accept also covers all later losses",
    edits: [
      {
        file: "src/frontends/s3/mirror/follower.ts",
        find: "isAccepted: undefined, baselines: undefined,",
        replace: "baselines: undefined,",
      },
    ],
    test: DELETIONS,
  },
  {
    name: "mirror-acceptance-repeated",
    wrong: "a mirror of all buckets repeats --accept after each stop",
    edits: [{ file: "src/frontends/s3/mirror/run.ts", find: "accepts = false;", replace: "" }],
    test: DELETIONS,
  },
  {
    name: "mirror-loop-followed",
    wrong: "a source that has begun to follow the copy is still followed",
    edits: [{ file: "src/frontends/s3/mirror/follower.ts", find: "await refuseLoop(this.#parts, page);", replace: "" }],
    test: RESUME,
  },
  {
    name: "mirror-ended-lease-taken",
    wrong: "a process takes the lease of a mirror that has ended",
    edits: [{ file: "src/frontends/s3/mirror/lease.ts", find: "endedAtMs !== undefined || ", replace: "" }],
    test: DELETIONS,
  },
  {
    name: "mirror-stopped-lease-taken",
    wrong: "a process takes the lease of a mirror that has stopped",
    edits: [{ file: "src/frontends/s3/mirror/lease.ts", find: "stopped !== undefined || ", replace: "" }],
    test: DELETIONS,
  },
  {
    name: "mirror-foreign-lease-taken",
    wrong: "a process takes the lease of a mirror of another source",
    edits: [{ file: "src/frontends/s3/mirror/lease.ts", find: " || found.value.source !== source.address", replace: "" }],
    test: DELETIONS,
  },
  // Which bucket may become a copy.
  {
    name: "mirror-ended-begins-again",
    wrong: "a mirror that has ended begins again without being named",
    edits: [
      {
        file: "src/frontends/s3/mirror/run.ts",
        find: 'if (first?.endedAtMs !== undefined && !options.beginsAgain) return "ended";',
        replace: "",
      },
    ],
    test: RULES,
  },
  {
    name: "mirror-own-source",
    wrong: "a bucket becomes its own copy",
    edits: [
      {
        file: "src/frontends/s3/mirror/begin.ts",
        find: "feed?.identity.clusterId === client.map.clusterId &&",
        replace: 'bucket === "" &&',
      },
    ],
    test: RULES,
  },
  {
    name: "mirror-begins-in-loop",
    wrong: "a bucket becomes the copy of a source that still follows it",
    edits: [{ file: "src/frontends/s3/mirror/begin.ts", find: "await refuseLoop(parts, feed);", replace: "" }],
    test: RESUME,
  },
  {
    name: "mirror-reversed-unasked",
    wrong: "a mirror of all buckets reverses the direction",
    edits: [{ file: "src/frontends/s3/mirror/begin.ts", find: "!options.beginsAgain && feed", replace: 'bucket === "" && feed' }],
    test: RESUME,
  },
  {
    name: "mirror-failback-undone",
    wrong: "an old command undoes a failback",
    edits: [
      {
        file: "src/frontends/s3/mirror/begin.ts",
        find: "copiedAtMs > (ended === undefined ? 0 : completeAtMs(ended))",
        replace: "copiedAtMs > 0",
      },
    ],
    test: RESUME,
  },
  {
    name: "mirror-failback-drops-writes",
    wrong: "a failback gives up later writes without --accept",
    edits: [
      {
        file: "src/frontends/s3/mirror/begin.ts",
        find: "if (!options.accepts) await requireReceived(parts, hasVersions, copiedAtMs);",
        replace: "",
      },
    ],
    test: RESUME,
  },
  {
    name: "mirror-used-copy-taken",
    wrong: "a mirror begins again in a former copy that is in use",
    edits: [{ file: "src/frontends/s3/mirror/begin.ts", find: "!isEmpty && isAgain", replace: "false" }],
    test: RESUME,
  },
  {
    name: "mirror-used-import-taken",
    wrong: "a mirror begins in an imported bucket that clients have written to",
    edits: [{ file: "src/frontends/s3/mirror/begin.ts", find: " && (await hasOnlyImported(parts))", replace: "" }],
    test: RULES,
  },
  {
    name: "mirror-other-content-adopted",
    wrong: "a mirror begins beside an object that differs from the source's",
    edits: [
      {
        file: "src/frontends/s3/mirror/begin.ts",
        find: "!== NULL) throw foreign(path);",
        replace: "!== NULL) return;",
      },
    ],
    test: RULES,
  },
  {
    name: "mirror-other-object-adopted",
    wrong: "a mirror begins beside an object that the source lacks",
    edits: [
      { file: "src/frontends/s3/mirror/begin.ts", find: "for (const path of unlisted.keys()) throw foreign(path);", replace: "" },
    ],
    test: RULES,
  },
  // The settings of the copy.
  {
    name: "mirror-rules-enabled",
    wrong: "the source's lifecycle rules delete at the copy",
    edits: [{ file: "src/frontends/s3/mirror/settings.ts", find: "({ ...rule, isOff: true })", replace: "rule" }],
    test: RULES,
  },
  {
    name: "mirror-versioning-turned-off",
    wrong: "the source turns off the versioning of the copy",
    edits: [
      {
        file: "src/frontends/s3/mirror/settings.ts",
        find: 'hasVersions || statusOf(own.versioned) === "Enabled" ? ALWAYS_VERSIONED : own.versioned',
        replace: "hasVersions ? ALWAYS_VERSIONED : []",
      },
    ],
    test: DELETIONS,
  },
  {
    name: "mirror-lock-turned-off",
    wrong: "the source turns off the object lock of the copy",
    edits: [{ file: "src/frontends/s3/mirror/settings.ts", find: ": own.objectLock, tags", replace: ": undefined, tags" }],
    test: DELETIONS,
  },
  {
    name: "mirror-without-trash",
    wrong: "a copy without a trash stays so",
    edits: [{ file: "src/frontends/s3/mirror/keep.ts", find: "if (hasNoTrash) await", replace: "if (false) await" }],
    test: DELETIONS,
  },
  {
    name: "mirror-trash-stays-off",
    wrong: "a trash that was turned off at the copy stays off",
    edits: [{ file: "src/frontends/s3/mirror/settings.ts", find: "hasNoTrash: undefined, ", replace: "" }],
    test: DELETIONS,
  },
  {
    name: "mirror-own-keep-shortened",
    wrong: "a mirror shortens the bucket's own --keep",
    edits: [{ file: "src/frontends/s3/mirror/keep.ts", find: "Math.max(keepMs, ownKeepMs(keep) ?? 0)", replace: "keepMs" }],
    test: DELETIONS,
  },
];
