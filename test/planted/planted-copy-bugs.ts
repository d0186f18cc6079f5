/** Mistakes in what a mirror keeps (P61), and in the marks of left-out objects (P62). */
import type { UnitTestBug } from "./planted-bug.ts";

export const COPY_UNIT_TEST_BUGS: readonly UnitTestBug[] = [
  {
    name: "copy-keeps-nothing",
    wrong: "DataNodes apply the usual retention to the copy of a mirror (P61)",
    edits: [
      {
        file: "src/datanode/coordinator/bucket-settings.ts",
        find: "keptPeriods(versioned, keep, this.#passedMs(keep.endedAtMs));",
        replace: "versioned;",
      },
    ],
    test: "test/datanode/garbage/kept-tombstones.test.ts",
  },
  {
    name: "kept-by-the-time-of-the-source",
    wrong: "the time of --keep counts from when the source says that it wrote the next version (P61)",
    edits: [
      {
        file: "src/core/cluster/retention/mirror-keep.ts",
        find: "next.receivedAtMs || next.writtenAtMs;",
        replace: "next.writtenAtMs;",
      },
    ],
    test: "test/frontends/s3/mirror/keep.test.ts",
  },
  {
    name: "mark-outlives-a-write",
    wrong: "a client's write or delete keeps the mark of a left-out object (P62)",
    edits: [
      {
        file: "src/core/register/mutations.ts",
        find: "leftOut: mutate.leftOut?.next,",
        replace: "leftOut: mutate.leftOut?.next ?? base.leftOut,",
      },
    ],
    test: "test/host/minio/left-out.test.ts",
  },
  {
    name: "fetched-without-the-mark",
    wrong: "a fetch stores a version although the mark has changed (P62)",
    edits: [
      {
        file: "src/core/register/decide.ts",
        find: 'if (mutate.leftOut?.expected && mutate.leftOut.expected !== base.leftOut) return "VERSION_DIFFERS";',
        replace: "",
      },
    ],
    test: "test/host/minio/left-out.test.ts",
  },
  {
    name: "marked-head-erased",
    wrong: "the head of a left-out object is erased like any tombstone (P62)",
    edits: [
      {
        file: "src/datanode/garbage/expiry/tombstone-collector.ts",
        find: "if (headCodec.decode(head).leftOut) return;",
        replace: "",
      },
    ],
    test: "test/datanode/garbage/kept-tombstones.test.ts",
  },
];
