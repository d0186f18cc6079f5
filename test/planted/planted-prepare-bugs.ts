/** Mistakes of `--prepare`, and of the move that uses its content. */
import type { UnitTestBug } from "./planted-bug.ts";

const CONTENT = "src/host/minio/prepared-content.ts";
const FREEING = "src/host/minio/interrupted-copy.ts";
const test = "test/host/minio/prepare.test.ts";

export const PREPARE_UNIT_TEST_BUGS: readonly UnitTestBug[] = [
  {
    name: "prepared-etag-ignored",
    wrong: "an object that was replaced gets its old prepared content",
    edits: [{ file: CONTENT, find: "[parts, etagOf(content), content.sizeBytes]", replace: "[parts, content.sizeBytes]" }],
    test,
    testName: "publishes nothing",
  },
  {
    name: "prepared-parts-ignored",
    wrong: "another upload with the same ETag gets the old prepared content",
    edits: [
      { file: CONTENT, find: "[parts, etagOf(content), content.sizeBytes]", replace: "[etagOf(content), content.sizeBytes]" },
    ],
    test,
    testName: "publishes nothing",
  },
  {
    name: "prepared-half-used",
    wrong: "an interrupted put counts as prepared content",
    edits: [{ file: CONTENT, find: "put && isComplete(put) ? put : undefined", replace: "put" }],
    test,
    testName: "an interrupted put",
  },
  {
    name: "prepared-unreadable-released",
    wrong: "content is released because its object cannot be read at the moment",
    edits: [{ file: CONTENT, find: "this.#index.mark(name);", replace: "" }],
    test,
    testName: "encryption is required",
  },
  {
    name: "prepared-file-unchecked",
    wrong: "a prepared chunk whose file is gone becomes part of a version",
    edits: [{ file: "src/datanode/chunks/chunk-store.ts", find: "confirm.files && ", replace: "false && " }],
    test,
    testName: "a lost file is noticed",
  },
  {
    name: "prepared-shared-chunks-unowned",
    wrong: "releasing one prepared version frees the chunks of an equal one",
    edits: [
      {
        file: "src/client/files/prepared-puts.ts",
        find: "if (previous !== undefined) await this.#ownSharedChunks(stored, previous);",
        replace: "",
      },
    ],
    test,
    testName: "equal versions",
  },
  {
    name: "prepared-after-the-move",
    wrong: "--prepare resets the record of a finished move, so that MinIO's data is copied again",
    edits: [{ file: "src/host/minio/volume.ts", find: "#requireNoCopy(): void {", replace: "#requireNoCopy(): void { return;" }],
    test,
    testName: "publishes nothing",
  },
  {
    name: "freeing-purges-a-serving-cluster",
    wrong: "an import that is short of room frees the chunks of other clients' running puts",
    edits: [{ file: FREEING, find: "if (isResumedInPlace && (await", replace: "if ((await" }],
    test: "test/host/minio/interrupted-copy.test.ts",
    testName: "freeing keeps",
  },
  {
    name: "freeing-takes-prepared-content",
    wrong: "a resumed move that is short of room ends all unfinished uploads",
    edits: [{ file: FREEING, find: "keepsTombstones: true", replace: "keepsTombstones: true, uploads: true" }],
    test: "test/host/minio/interrupted-copy.test.ts",
    testName: "freeing deletes",
  },
  {
    name: "freeing-takes-copied-versions",
    wrong: "a resumed move that is short of room purges old versions and the trash",
    edits: [{ file: FREEING, find: "keepsTombstones: true", replace: "keepsTombstones: true, trash: true, versions: true" }],
    test: "test/host/minio/interrupted-copy.test.ts",
    testName: "freeing deletes",
  },
  {
    name: "damage-taken-for-a-random-etag",
    wrong: "wrong content is copied if its ETag looks like a UUID",
    edits: [{ file: "src/host/minio/verify-version.ts", find: " && !hasRandomEtags", replace: " && false" }],
    test: "test/host/minio/unusual-objects.test.ts",
    testName: "without --no-compat",
  },
];
