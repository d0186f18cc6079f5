/** A restore names who gains access through it. */

import { expect, test } from "bun:test";
import { NO_ACCESS_CHANGE } from "../../../../src/frontends/iam/gains/report.ts";
import { useLightClusters } from "../../../support/light-clusters.ts";
import { LONG } from "../../../support/long.ts";
import { startStore } from "./store.ts";

useLightClusters();

test("restoring one file says that an empty, re-created bucket becomes public again, also in a dry run", async () => {
  await using store = await startStore();
  await store.buckets.create("docs", "", false, { publicRead: true });
  await store.client.put("/docs/a", Buffer.from("a"));
  const source = await store.save();
  for (const path of ["/docs/a", "/docs"]) await store.ok("DELETE", path);
  await store.ok("PUT", "/docs");
  for (const dryRun of [true, false]) {
    const { access, warnings } = await store.restore(source, { path: "/docs/a", dryRun });
    expect(access.gains).toMatchObject([{ who: [{ kind: "everybody" }], buckets: ["docs"], isCertain: true }]);
    expect(warnings).toContain("everybody gains public access to the bucket docs");
  }
  expect((await store.buckets.readSettings("docs")).publicRead).toBe(true);
  for (const into of [undefined, "/copy"]) expect((await store.restore(source, { into })).access).toEqual(NO_ACCESS_CHANGE);
});

test.if(LONG)("a revoked user that returns is named with all buckets that have data, and other users are not", async () => {
  await using store = await startStore();
  for (const name of ["anna", "bert"]) await store.users.add(name, { policies: ["readonly"] });
  await store.ok("PUT", "/empty");
  for (const path of ["/docs/a", "/other/a"]) await store.client.put(path, Buffer.from("a"));
  const source = await store.save();
  await store.users.remove("anna");
  expect((await store.restore(source)).access).toEqual(NO_ACCESS_CHANGE);
  const { access } = await store.restore(source, { path: "/docs/a", users: true });
  expect(access).toMatchObject({ gains: [{ who: [{ name: "anna" }], buckets: ["docs", "other"] }], remaining: [] });
});

test.if(LONG)("a file that returns with its public ACL is named, although its bucket does not change", async () => {
  await using store = await startStore();
  await store.ok("PUT", "/docs");
  await store.s3.honorAcls("docs");
  await store.ok("PUT", "/docs/a", "saved", { "x-amz-acl": "public-read" });
  const source = await store.save();
  await store.ok("PUT", "/docs/a", "private");
  expect((await store.restore(source)).warnings).toBe("");
  expect((await store.restore(source, { overwrite: true })).warnings).toMatch(/public access to 1 file .*"\/docs\/a"/);
  expect(await store.status(undefined, "GET", "/docs/a")).toBe(200);
});
