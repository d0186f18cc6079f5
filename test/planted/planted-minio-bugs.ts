/** Mistakes of `--remove-minio`, one for each guard of its deletions. */
import type { UnitTestBug } from "./planted-bug.ts";

const REMOVE = "test/host/minio/remove.test.ts";
const OBJECTS = "test/host/minio/unusual-objects.test.ts";
const IN_PLACE = "test/host/minio/in-place.test.ts";

export const MINIO_UNIT_TEST_BUGS: readonly UnitTestBug[] = [
  // Whether anything may be deleted.
  {
    name: "minio-removed-unasked",
    wrong: "a server deletes MinIO's files without --remove-minio",
    edits: [{ file: "src/cli/serve/minio-takeover.ts", find: "if (!this.#flags.removeMinio) return;", replace: "" }],
    test: REMOVE,
  },
  {
    name: "minio-removed-at-first-start",
    wrong: "--remove-minio is accepted before the copy is finished",
    edits: [{ file: "src/host/minio/volume.ts", find: "if (removeMinio)", replace: "if (false)" }],
    test: REMOVE,
  },
  {
    name: "minio-other-cluster-trusted",
    wrong: "the copies are looked for in a cluster that the move has not filled",
    edits: [
      {
        file: "src/host/minio/volume.ts",
        find: " || records.some(({ cluster }) => cluster !== client.map.clusterId)",
        replace: "",
      },
    ],
    test: REMOVE,
  },
  {
    name: "minio-run-before-start-overlooked",
    wrong: "a server starts although MinIO has run since the move",
    edits: [
      {
        file: "src/host/minio/volume.ts",
        find: "for (const [root, record] of this.#done) this.#requireNoRun(root, record, ignoreMinio);",
        replace: "",
      },
    ],
    test: REMOVE,
  },
  {
    name: "minio-process-overlooked",
    wrong: "files are deleted while a MinIO process serves them",
    edits: [{ file: "src/host/minio/remove.ts", find: "for (const root of roots) requireMinioStopped(root);", replace: "" }],
    test: REMOVE,
  },
  {
    name: "minio-run-after-start-overlooked",
    wrong: "the removal continues after MinIO has written again",
    edits: [{ file: "src/host/minio/remove.ts", find: "if (hasRunSince(root, runMs))", replace: "if (false)" }],
    test: REMOVE,
  },
  {
    name: "minio-inventory-leads-out",
    wrong: "a path of the inventory may lead out of MinIO's directory",
    edits: [{ file: "src/host/minio/inventory.ts", find: '!["", ".", ".."].includes(name)', replace: 'name !== ""' }],
    test: REMOVE,
  },
  // Which objects are deleted.
  {
    name: "minio-copy-unchecked",
    wrong: "an object is deleted without a look at its copy",
    edits: [{ file: "src/host/minio/remove.ts", find: "!(await isCopyIntact(client, item[0], copies, pace))", replace: "false" }],
    test: REMOVE,
  },
  {
    name: "minio-missing-copy-accepted",
    wrong: "an object that the cluster does not know counts as copied",
    edits: [{ file: "src/host/minio/read-back.ts", find: "return isKnown;", replace: "return true;" }],
    test: REMOVE,
  },
  {
    name: "minio-copy-unread",
    wrong: "the content of a copy is not read back",
    edits: [
      {
        file: "src/host/minio/read-back.ts",
        find: "if (originIn(headers) === undefined) continue;",
        replace: "if (headers !== undefined) continue;",
      },
    ],
    test: REMOVE,
  },
  {
    name: "minio-damaged-copy-accepted",
    wrong: "a damaged copy counts as intact",
    edits: [
      {
        file: "src/host/minio/read-back.ts",
        find: 'codeOf(error) === "NOT_FOUND") return false;',
        replace: 'codeOf(error) === "NOT_FOUND") return true;',
      },
    ],
    test: REMOVE,
  },
  {
    name: "minio-unreachable-copy-accepted",
    wrong: "a copy counts as intact if the cluster cannot answer",
    edits: [
      { file: "src/host/minio/read-back.ts", find: "return false; throw error;", replace: "return false; return isKnown;" },
    ],
    test: REMOVE,
  },
  {
    name: "minio-changed-metadata-deleted",
    wrong: "an object is deleted although its xl.meta has changed",
    edits: [{ file: "src/host/minio/remove.ts", find: "object.checksum === checksum && ", replace: "" }],
    test: REMOVE,
  },
  {
    name: "minio-changed-part-deleted",
    wrong: "an object is deleted although one of its parts has changed",
    edits: [{ file: "src/host/minio/remove.ts", find: " && parts.every(isSame)", replace: "" }],
    test: REMOVE,
  },
  {
    name: "minio-linked-object-deleted",
    wrong: "an object behind a symbolic link is deleted",
    edits: [
      {
        file: "src/host/minio/remove.ts",
        find: "[object.directory, ...new Set(parts.map(dirname))]",
        replace: "parts.map(dirname)",
      },
    ],
    test: REMOVE,
  },
  {
    name: "minio-linked-parts-deleted",
    wrong: "parts behind a symbolic link are deleted",
    edits: [
      {
        file: "src/host/minio/remove.ts",
        find: "[object.directory, ...new Set(parts.map(dirname))]",
        replace: "[object.directory]",
      },
    ],
    test: REMOVE,
  },
  {
    name: "minio-late-change-overlooked",
    wrong: "an object is not checked again after its copy was read",
    edits: [
      {
        file: "src/host/minio/remove.ts",
        find: "findRemovable([...drives.keys()], item) ?? []",
        replace: "[...drives.keys()].map((root) => ({ ...readObject(root, item[0]), root }))",
      },
    ],
    test: REMOVE,
  },
  {
    name: "minio-metadata-deleted-first",
    wrong: "xl.meta is deleted before the parts that it names",
    edits: [
      {
        file: "src/host/minio/remove.ts",
        find: "for (const file of parts) remove",
        replace: "for (const file of [metadataFileIn(object.directory), ...parts]) remove",
      },
    ],
    test: REMOVE,
  },
  {
    name: "minio-nested-object-deleted",
    wrong: "an object takes with it the object below its directory",
    edits: [
      {
        file: "src/host/minio/remove.ts",
        find: "remove(root, metadataFileIn(object.directory), unlinkSync);",
        replace:
          "for (const { path } of [...walk(root, item[0]), { path: item[0] }]) remove(root, metadataFileIn(join(root, path)), unlinkSync);",
      },
    ],
    test: REMOVE,
  },
  {
    name: "minio-xl-json-overlooked",
    wrong: "the records are deleted although an object with xl.json was not copied",
    edits: [{ file: "src/host/minio/walk.ts", find: "entry.name === XL_JSON &&", replace: "false &&" }],
    test: OBJECTS,
  },
  // What is deleted from several drives.
  {
    name: "minio-xl-json-counts-as-absent",
    wrong: "a shard is deleted as a remnant although the other drives have its object with xl.json",
    edits: [
      { file: "src/host/minio/directory.ts", find: "metadataFileIn(join(root, path))", replace: "join(root, path, XL_META)" },
    ],
    test: OBJECTS,
  },
  {
    name: "minio-drives-removed-unasked",
    wrong: "a machine deletes MinIO's files without --remove-minio",
    edits: [{ file: "src/cli/machines/minio-drives.ts", find: "if (!flags.removeMinio) return;", replace: "" }],
    test: IN_PLACE,
  },
  {
    name: "minio-remnant-deleted-without-all-votes",
    wrong: "stale remnants are deleted although a drive has not voted",
    edits: [{ file: "src/host/minio/remove.ts", find: "!details?.hasEveryVote &&", replace: "false &&" }],
    test: IN_PLACE,
  },
  {
    name: "minio-shards-of-changed-object-deleted",
    wrong: "an object that has changed on one drive is deleted from the others",
    edits: [{ file: "src/host/minio/remove.ts", find: "if (copies.length < found.length) return undefined;", replace: "" }],
    test: IN_PLACE,
  },
  {
    name: "minio-stale-drive-deleted-last",
    wrong: "an interrupted removal leaves only the stale version",
    edits: [{ file: "src/host/minio/remove.ts", find: "Number(b.isStale) - Number(a.isStale) ||", replace: "" }],
    test: IN_PLACE,
  },
  {
    name: "minio-run-on-later-drive-overlooked",
    wrong: "only the first drive is watched for a run of MinIO",
    edits: [
      {
        file: "src/host/minio/remove.ts",
        find: "[root, runMs] of drives)",
        replace: "[root, runMs] of [...drives].slice(0, 1))",
      },
    ],
    test: IN_PLACE,
  },
  {
    name: "minio-missing-replica-accepted",
    wrong: "a copy counts as redundant although a replica lacks its head",
    edits: [{ file: "src/host/minio/read-back.ts", find: 'state !== "current"', replace: "state === undefined" }],
    test: IN_PLACE,
  },
  {
    name: "minio-missing-chunk-copy-accepted",
    wrong: "a copy counts as redundant although a replica lacks a chunk",
    edits: [{ file: "src/host/minio/read-back.ts", find: "chunkCopies < client.map.policy.n", replace: "false" }],
    test: IN_PLACE,
  },
  {
    name: "minio-missing-shard-accepted",
    wrong: "a copy counts as redundant if it has just enough shards",
    edits: [{ file: "src/host/minio/read-back.ts", find: "stripe.k + stripe.m", replace: "stripe.k" }],
    test: IN_PLACE,
  },
  {
    name: "minio-unchecked-parity-accepted",
    wrong: "a copy counts as redundant before its parity is checked",
    edits: [{ file: "src/host/minio/read-back.ts", find: "stripe.unchecked || ", replace: "" }],
    test: IN_PLACE,
  },
  // Which records and buckets are deleted.
  {
    name: "minio-bucket-deleted-early",
    wrong: "a bucket's directory goes with its last object",
    edits: [{ file: "src/host/minio/remove.ts", find: 'path.includes("/") && remove', replace: 'path !== "." && remove' }],
    test: REMOVE,
  },
  {
    name: "minio-records-deleted-early",
    wrong: "records are deleted before it is known whether objects stay",
    edits: [
      {
        file: "src/host/minio/remove.ts",
        find: "return void records.push(item);",
        replace: "return void removeIfUnchanged(parts, item);",
      },
    ],
    test: REMOVE,
  },
  {
    name: "minio-records-of-kept-objects-deleted",
    wrong: "the records are deleted although objects stay",
    edits: [{ file: "src/host/minio/remove.ts", find: "kept.keptObjects > 0 || ", replace: "" }],
    test: REMOVE,
  },
  {
    name: "minio-records-of-left-out-deleted",
    wrong: "the records are deleted although the move has left something out",
    edits: [{ file: "src/host/minio/remove.ts", find: "|| record.leftOut > 0 ||", replace: "||" }],
    test: REMOVE,
  },
  {
    name: "minio-records-of-linked-bucket-deleted",
    wrong: "the records are deleted although a bucket is a symbolic link",
    edits: [{ file: "src/host/minio/remove.ts", find: " || buckets.some(({ isLink }) => isLink)", replace: "" }],
    test: REMOVE,
  },
  {
    name: "minio-new-record-overlooked",
    wrong: "the policies of a user that MinIO has got since the move are deleted",
    edits: [
      {
        file: "src/host/minio/remove.ts",
        find: "for (const root of roots) if (userRecordsIn(root).some(({ path }) => !paths.has(path))) return true;",
        replace: "",
      },
    ],
    test: REMOVE,
  },
  {
    name: "minio-changed-record-overlooked",
    wrong: "the records around one that has changed are deleted",
    edits: [
      {
        file: "src/host/minio/remove.ts",
        find: "findRemovable(roots, item) === undefined",
        replace: "false",
      },
    ],
    test: REMOVE,
  },
  {
    name: "minio-new-bucket-deleted",
    wrong: "an empty directory that was made after the move is deleted",
    edits: [{ file: "src/host/minio/remove.ts", find: "record.buckets.includes(name) && ", replace: "" }],
    test: REMOVE,
  },
];
