/** An older release has deleted a bucket, and left its grants. They open no bucket that is later made under that name. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { attachGrant } from "../../../src/frontends/console/access/grant-changes.ts";
import { addUser } from "../../../src/frontends/iam/users/changes.ts";
import { SettingsImport } from "../../../src/frontends/s3/import/settings.ts";
import { provision } from "../../../src/host/provisioning/provision.ts";
import { ANNA, startProvisioned } from "../../cli/provisioning/store.ts";

let store: Awaited<ReturnType<typeof startProvisioned>>;

beforeAll(async () => {
  store = await startProvisioned();
  await store.users.change(addUser("anna", ANNA.secretKey));
});
afterAll(() => store[Symbol.asyncDispose]());

async function leaveGrant(bucket: string): Promise<void> {
  await store.ok("PUT", `/${bucket}`);
  await store.users.change(attachGrant({ user: "anna" }, { path: `/${bucket}/`, level: "read" }));
  await store.buckets.remove(bucket, "an older release");
}

async function beginImport(bucket: string): Promise<void> {
  const remote = { isMinio: true, setting: async () => undefined };
  const scope = { remote, bucket, prefix: "", directory: `/${bucket}`, acceptsWiderAccess: true };
  await new SettingsImport({ ...store.target, ...scope, dryRun: false, onSkipped() {} }).begin();
}

test("a grant that the file declares stays when the file creates its bucket", async () => {
  await leaveGrant("declared");
  await store.apply(`[buckets.declared]\n[users.anna]\nread = ["declared"]`);
  expect(await store.status(ANNA, "GET", "/declared")).toBe(200);
});

test.each([
  ["by-file", (name: string) => store.apply(`prune = false\n[buckets.${name}]`)],
  ["by-flag", (name: string) => provision(store.target, { buckets: [{ name, publicRead: undefined }] })],
  ["by-import", beginImport],
])("the bucket %s is closed to the holder of the old grant", async (name, create) => {
  await leaveGrant(name);
  await create(name);
  await store.ok("GET", `/${name}`);
  expect(await store.status(ANNA, "GET", `/${name}`)).toBe(403);
});

test("an import into an existing bucket ends no grant", async () => {
  await leaveGrant("in-use");
  await store.buckets.create("in-use", "an older release");
  await beginImport("in-use");
  expect(await store.status(ANNA, "GET", "/in-use")).toBe(200);
});
