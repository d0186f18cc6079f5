/** A bucket ignores public ACLs until its owner turns them on. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { bucketName } from "../../../src/core/base/register-name.ts";
import { storesPublicAcls } from "../../../src/core/bucket-settings/acl-consent.ts";
import { decodeSettings, defaultSettings, encodeSettings } from "../../../src/core/bucket-settings/settings.ts";
import { applyOptions, parseOptions } from "../../../src/frontends/buckets/bucket-options.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { checkOptions } from "../../../src/frontends/buckets/check-options.ts";
import { xml } from "../../../src/frontends/s3-protocol/xml.ts";
import { parseSavedSettings, settingsOf } from "../../../src/host/backup/settings/saved-settings.ts";
import { ServedS3 } from "./served.ts";

const PUBLIC = { "x-amz-acl": "public-read" };
const OPEN_BLOCK = { blockPublicAcls: false, ignorePublicAcls: false, blockPublicPolicy: false, restrictPublicBuckets: false };
let s3: ServedS3;

beforeAll(async () => {
  s3 = await ServedS3.start();
});
afterAll(() => s3[Symbol.asyncDispose]());

const anonymous = async (path: string) => (await fetch(`${s3.gateway.endpoint}/${path}`)).status;

async function isPublished(path: string): Promise<boolean> {
  expect((await s3.send("PUT", `/${path}`, "x", PUBLIC)).status).toBe(200);
  return (await anonymous(path)) === 200;
}

const STEPS = {
  ownership: (bucket: string) =>
    s3.send(
      "PUT",
      `/${bucket}?ownershipControls`,
      xml("OwnershipControls", { Rule: { ObjectOwnership: "BucketOwnerPreferred" } }),
    ),
  "no-ownership": (bucket: string) => s3.send("DELETE", `/${bucket}?ownershipControls`),
  block: (bucket: string) => s3.send("PUT", `/${bucket}?publicAccessBlock`, "<PublicAccessBlockConfiguration/>"),
  "no-block": (bucket: string) => s3.send("DELETE", `/${bucket}?publicAccessBlock`),
  flag: (bucket: string) => s3.honorAcls(bucket),
};

test.concurrent("--public none keeps later uploads private, unless --public-acls honor comes with it", async () => {
  await s3.send("PUT", "/closing");
  const set = (flags: object) => applyOptions(new Buckets(s3.client, realRuntime("quiet")), "closing", parseOptions(flags), "");
  await set({ public: "none", publicAcls: "honor" });
  expect(await isPublished("closing/a")).toBe(true);
  await set({ public: "none" });
  expect([await isPublished("closing/b"), await anonymous("closing/a")]).toEqual([false, 403]);
});

test.concurrent("a new bucket ignores the ACLs of CreateBucket and of uploads, and refuses explicit ones", async () => {
  expect((await s3.send("PUT", "/created", "", PUBLIC)).status).toBe(200);
  await s3.client.put("/directory/file", Buffer.from("x"));
  for (const bucket of ["created", "directory"]) {
    expect(await isPublished(`${bucket}/a`)).toBe(false);
    for (const path of [bucket, `${bucket}/a`]) {
      const refusal = { status: 400, text: expect.stringContaining(`qdfs bucket set ${bucket} --public-acls honor`) };
      expect(await s3.send("PUT", `/${path}?acl`, "", PUBLIC)).toMatchObject(refusal);
      expect((await s3.send("PUT", `/${path}?acl`, "", { "x-amz-acl": "private" })).status).toBe(200);
      expect(await anonymous(path)).toBe(403);
    }
  }
});

test.concurrent.each([
  ["flag", true],
  ["ownership", false],
  ["block", false],
  ["ownership block", true],
  ["block ownership", true],
  ["no-ownership no-block", true],
])("after the steps %j, ACLs publish new uploads: %p", async (steps, isOn) => {
  const bucket = steps.replace(" ", ".");
  await s3.send("PUT", `/${bucket}`);
  await isPublished(`${bucket}/earlier`);
  for (const step of steps.split(" ")) await STEPS[step](bucket);
  expect([await isPublished(`${bucket}/later`), await anonymous(`${bucket}/earlier`)]).toEqual([isOn, 403]);
  expect((await s3.send("PUT", `/${bucket}?acl`, "", PUBLIC)).status).toBe(isOn ? 200 : 400);
  expect(await anonymous(bucket)).toBe(isOn ? 200 : 403);
});

test.concurrent("--public-acls honor is refused where Amazon's settings would still forbid every public ACL", async () => {
  const check = (before: object, publicAcls = "honor") =>
    checkOptions(s3.client, "site", { ...defaultSettings(0), ...before }, parseOptions({ publicAcls }));
  await expect(check({ ownership: "BucketOwnerEnforced" })).rejects.toThrow("ownership controls");
  await expect(check({ publicAccessBlock: { ...OPEN_BLOCK, blockPublicAcls: true } })).rejects.toThrow("public access block");
  await check({ ownership: "BucketOwnerEnforced" }, "ignore");
  await check({ publicAccessBlock: { ...OPEN_BLOCK, ignorePublicAcls: true, blockPublicPolicy: true } });
});

const USED = { publicGrants: { id: "1", byObjects: true } };

test.concurrent("a bucket whose old settings show the use of ACLs goes on publishing", async () => {
  await s3.client.put(bucketName("/old"), Buffer.from(JSON.stringify({ ...USED, publicRead: "granted" })));
  expect(await isPublished("old/a")).toBe(true);
});

test.each([
  [{}, false, false],
  [{ publicGrants: { id: "1", byPolicy: true } }, false, false],
  [USED, true, false],
  [{ publicGrants: { id: "1", isListed: true } }, true, false],
  [{ publicAccessBlock: OPEN_BLOCK }, false, false],
  [{ publicAccessBlock: OPEN_BLOCK, ownership: "ObjectWriter" }, true, true],
  [{ hasMinioAcls: true, publicAccessBlock: OPEN_BLOCK }, true, true],
  [{ ...USED, hasMinioAcls: true, publicAccessBlock: { ...OPEN_BLOCK, ignorePublicAcls: true } }, false, false],
])("the old settings %j store public ACLs: %p, and those of users from MinIO: %p", (old, ofKeys, ofMinioUsers) => {
  const stored = decodeSettings(Buffer.from(JSON.stringify({ ...old, publicRead: "publicGrants" in old && "granted" })));
  const buckets = [{ name: "old", settings: { ...old, publicRead: false, strict: true } }];
  const backup = parseSavedSettings({ isSecure: false, isEncrypted: false, rootKeys: [], keys: [], users: {}, buckets });
  for (const settings of [stored, decodeSettings(encodeSettings(stored)), settingsOf(backup.buckets[0])])
    expect([storesPublicAcls(settings, false), storesPublicAcls(settings, true)]).toEqual([ofKeys, ofMinioUsers]);
});
