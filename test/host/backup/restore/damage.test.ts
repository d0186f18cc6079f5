/** A restore names what is damaged or missing, and does not take a passing failure for damage. In memory. */
import { expect, test } from "bun:test";
import { QdfsError } from "../../../../src/core/base/errors.ts";
import { reportGaps } from "../../../../src/host/backup/restore/findings.ts";
import { restoreStore } from "../../../../src/host/backup/restore/restore.ts";
import { chooseGeneration, hasLines, placementOf } from "../../../../src/host/backup/restore/selection.ts";
import { awaitsTakeOver } from "../../../../src/host/backup/restore/take-over.ts";
import { completeNames } from "../../../../src/host/backup/settings/complete-names.ts";
import { codeFrom } from "../../../support/refusal.ts";
import { openSite } from "../save/site.ts";

const failWith = (code) => Promise.reject(new QdfsError(code, "injected"));

/** Generation N was started in second N. Reading the second one fails with `code`. */
function threeGenerations(code) {
  return {
    target: { address: "backup" },
    generationNames: async () => ["1", "2", "3"],
    readGeneration: async (name: string) => (name === "2" ? failWith(code) : { name, startedAtMs: 1_000 * Number(name) }),
  };
}

test.each([
  [{}, "CORRUPT", "3"],
  [{ number: 1 }, "CORRUPT", "1"],
  [{ atMs: 2_500 }, "CORRUPT", "CORRUPT"],
  [{ atMs: 500 }, "CORRUPT", "NOT_FOUND"],
  [{ atMs: 500 }, "DEADLINE", "DEADLINE"],
])("no generation stands in for an unreadable one: %j with %s gives %s", async (choice, failure, expected) => {
  const outcome = await chooseGeneration(threeGenerations(failure), choice).catch((error) => error);
  expect(outcome.code ?? outcome.name).toBe(expected);
});

test("a target that does not answer is not taken for a damaged one", async () => {
  const sourceWith = (code) => ({
    backup: { generationNames: async () => ["1", "2"], readGeneration: () => failWith(code), readList: () => failWith(code) },
    generation: { name: "1", clusterId: "lost", lists: [{ first: "/a", last: "/z" }] },
  });
  const client = { map: { clusterId: "own" } };
  expect(await hasLines(sourceWith("CORRUPT"), "/")).toBe("unknown");
  expect(await codeFrom(hasLines(sourceWith("DEADLINE"), "/"))).toBe("DEADLINE");
  expect(await awaitsTakeOver(client, sourceWith("CORRUPT"), {})).toBe(true);
  expect(await codeFrom(awaitsTakeOver(client, sourceWith("DEADLINE"), {}))).toBe("DEADLINE");
});

test("the root is refused as a destination, because its buckets would not be checked", async () => {
  expect(await codeFrom(placementOf({}, "/docs/", "/"))).toBe("BAD_USAGE");
  expect(await placementOf({}, "/docs/", "/copy")).toEqual({ from: "/docs/", to: "/copy/" });
});

test.each([
  ["/docs/", 1, ["/docs/lost"]],
  ["/other/", 1, []],
  ["/other/", 2, ["/other/"]],
])("a restore of %s reports what the backup may have failed to save there (%d problems)", (from, problemCount, expected) => {
  const failed: string[] = [];
  const problems = [{ path: "/docs/lost", why: "unreadable" }];
  reportGaps({ problems, problemCount }, { from }, { fail: (name) => failed.push(name) });
  expect(failed).toEqual(expected);
});

test("an incomplete listing is repeated, so that a store with files does not look empty", async () => {
  const { client, runtime, until, put, intercept } = await openSite();
  await put("/a", "a");
  const undo = intercept("names", async () => undo() && { entries: [], incomplete: "a DataNode is down" });
  expect((await until(completeNames(client, runtime, "/", {}))).entries).toHaveLength(1);
});

/** Restores the bucket "docs" as "copy". Resolves with the number of failures, and with the names of the restored files. */
async function restoreCopy({ client, runtime, backup, until }, generation) {
  let failures = 0;
  const events = { fail: () => failures++, warn() {} };
  await until(restoreStore({ client, runtime, by: "" }, { backup, generation }, { path: "/docs", into: "/copy" }, events));
  const entries = await until(Array.fromAsync(client.list("/copy")));
  return { failures, paths: entries.map(({ path }) => path) };
}

test("a write that fails once is repeated, and a deleted file stays deleted", async () => {
  const site = await openSite();
  await site.until(site.buckets.create("docs", "", false));
  await site.until(site.buckets.setVersioning("docs", true, ""));
  for (const path of ["/docs/a", "/docs/deleted"]) await site.put(path, path);
  await site.until(site.client.remove("/docs/deleted"));
  const { generation } = await site.save();
  const undo = site.intercept("put", (put, path, ...rest) =>
    path === "/copy/a" && undo() ? failWith("QUORUM_UNAVAILABLE") : put(path, ...rest),
  );
  expect(await restoreCopy(site, generation)).toEqual({ failures: 0, paths: ["/copy/a"] });
});

test("a pack that is cut short loses only its last file", async () => {
  const site = await openSite();
  for (const path of ["/docs/a", "/docs/b", "/docs/c"]) await site.put(path, path);
  const { generation } = await site.save();
  const pack = site.target.files.get(site.target.names("packs")[0]);
  pack.bytes = pack.bytes.subarray(0, -1);
  const { failures, paths } = await restoreCopy(site, generation);
  expect(failures).toBe(1);
  expect(paths).toHaveLength(2);
});

test.each([
  ["is damaged counts as repaired once it is readable", "CORRUPT", 1, { files: 1, failures: [] }],
  ["is still damaged after its repair is a failure", "CORRUPT", Infinity, { files: 0, failures: ["CORRUPT"] }],
  ["vanishes during its check is checked again", "NOT_FOUND", 1, { unchanged: 1, failures: [] }],
  ["cannot be checked ends the restore with the real cause", "ACCESS_DENIED", Infinity, { code: "ACCESS_DENIED", failures: [] }],
])("a stored file that %s", async (_, code, failingReads, expected) => {
  const { client, runtime, backup, until, put, save, intercept } = await openSite();
  await put("/a", "a");
  const { generation } = await save();
  let reads = 0;
  intercept("get", (get, path, ...rest) => (path === "/a" && reads++ < failingReads ? failWith(code) : get(path, ...rest)));
  const failures: string[] = [];
  const events = { fail: (_name, error) => failures.push(error.code), warn() {} };
  const restoring = restoreStore({ client, runtime, by: "" }, { backup, generation }, {}, events);
  const outcome = await until(restoring).catch((error) => ({ code: error.code }));
  expect({ ...outcome, failures }).toMatchObject(expected);
});
