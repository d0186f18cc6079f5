/** Mistakes in reading and restoring the past of a bucket. */
import type { Edit, UnitTestBug } from "./planted-bug.ts";

const VIEW_TEST = "test/frontends/s3/views/views.test.ts";
const LISTING_TEST = "test/frontends/s3/views/listing.test.ts";
const PLAN_TEST = "test/frontends/past/rollback-plan.test.ts";

function bug(name: string, wrong: string, test: string, ...edits: Edit[]): UnitTestBug {
  return { name, wrong, edits, test };
}

export const PAST_UNIT_TEST_BUGS: readonly UnitTestBug[] = [
  bug(
    "short-lived-file-overlooked",
    "a file that is erased before the catalogue has seen it leaves no trace in the past (P19)",
    "test/datanode/garbage/short-lived-files.test.ts",
    { file: "src/datanode/replica/erase-executor.ts", find: "head.current.writtenAtMs", replace: "0" },
  ),
  bug("view-without-window", "a view answers for a time outside the window", VIEW_TEST, {
    file: "src/frontends/s3/gateway/views.ts",
    find: "if (exactness.isExact) return;",
    replace: "if (exactness.isExact || view.atMs > 0) return;",
  }),
  bug("view-checked-only-before", "a view does not notice that the window has moved during the read", VIEW_TEST, {
    file: "src/frontends/s3/gateway/views.ts",
    find: "finally {\n      await this.#requireExact(view);",
    replace: "finally {",
  }),
  bug("view-of-incomplete-listing", "a view lists an incomplete catalogue", LISTING_TEST, {
    file: "src/frontends/s3/gateway/view-listing.ts",
    find: "requireComplete(listed.incomplete);",
    replace: "",
  }),
  bug("view-for-readers", "a view shows deleted objects to those who may only read", VIEW_TEST, {
    file: "src/frontends/iam/needs.ts",
    find: "if (target.atMs === undefined) return [];",
    replace: "if (target.atMs !== 0) return [];",
  }),
  bug("view-opened-by-public-policy", "a public policy opens a view", VIEW_TEST, {
    file: "src/frontends/iam/decider.ts",
    find: "const isOfView = need.atMs !== undefined;",
    replace: "const isOfView = false;",
  }),
  bug("view-allows-a-write", "a request to a view changes the live bucket", VIEW_TEST, {
    file: "src/frontends/s3/gateway/views.ts",
    find: "!READS.has(operation.name)",
    replace: '!READS.has(operation.name) && operation.name !== "PutObject"',
  }),
  bug("view-name-not-reserved", "anybody can fake the past with a bucket that has the name of a view", VIEW_TEST, {
    file: "src/frontends/buckets/buckets.ts",
    find: "if (isViewName(name)) throw",
    replace: 'if (name === "") throw',
  }),
  bug("view-page-without-bound", "one page of a view searches through any number of keys", LISTING_TEST, {
    file: "src/frontends/s3/gateway/view-listing.ts",
    find: "this.#workLeft = workMax;",
    replace: "this.#workLeft = workMax * Infinity;",
  }),
  bug("view-shows-later-folder", "a view shows a folder that had no key then", LISTING_TEST, {
    file: "src/frontends/s3/gateway/view-listing.ts",
    find: "if (existed) return",
    replace: "if (existed || !more) return",
  }),
  bug("restore-without-condition", "a restore replaces what was written after its plan", PLAN_TEST, {
    file: "src/frontends/past/old-version.ts",
    find: "{ by, ifVersion: storedId(current) }",
    replace: "{ by }",
  }),
  bug("restore-revives-public-acl", "a restore makes a withdrawn file public again", "test/frontends/console/past.test.ts", {
    file: "src/frontends/past/old-version.ts",
    find: "if (!losesPublicAcl(reversal)) return",
    replace: 'if (path !== "") return',
  }),
  bug("restore-deletes-only-copy", "a restore deletes the copy of a purged file", PLAN_TEST, {
    file: "src/frontends/past/rollback-plan.ts",
    find: "if (await this.#mayLackFiles(path))",
    replace: "if (false)",
  }),
];
