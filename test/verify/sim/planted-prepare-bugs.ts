/** Mistakes of `--prepare`, and of the move that uses its content. */
import type { UnitTestBug } from "./planted-bug.ts";

const CONTENT = "src/host/minio/prepared-content.ts";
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
    edits: [{ file: "src/client/chunks/missing-chunks.ts", find: "files: true", replace: "files: false" }],
    test,
    testName: "the cluster has lost",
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
];
