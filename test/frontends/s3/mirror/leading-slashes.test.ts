/** Which copies of a bucket drop leading slashes. */
import { expect, spyOn, test } from "bun:test";
import { QdfsError } from "../../../../src/core/base/errors.ts";
import { LEVEL_NOTICE } from "../../../../src/frontends/buckets/leading-slashes.ts";
import { copyBucket } from "../../../../src/frontends/s3/import/copy-bucket.ts";
import { BUCKET, openSite } from "./site.ts";

const drops = async ({ until, buckets }) => (await until(buckets.readSettings(BUCKET)))?.dropsLeadingSlashes === true;

/** Returns what the import has said. */
async function importFromMinio({ client, source, runtime, until }, more = {}): Promise<string> {
  const said: string[] = [];
  const output = { row() {}, notice: (text: string) => said.push(text) };
  const context = {
    output,
    report: { failed: 0, attempt: (_, work) => work(), guard: (_, work) => work() },
    progress: { advance() {} },
    by: "",
  };
  const remote = Object.assign(source, { isMinio: true });
  source.write("a", "text");
  await until(copyBucket(client, { remote, bucket: BUCKET, prefix: "", runtime, directory: `/${BUCKET}`, ...more }, context));
  return said.join("\n");
}

test("a copy follows the setting of its source, unless the source does not report it", async () => {
  const site = await openSite();
  const changes = site.source.changes.bind(site.source);
  const seen: boolean[] = [];
  for (const dropsLeadingSlashes of [undefined, true, undefined, false]) {
    site.source.changes = async (after) => ({ ...(await changes(after)), dropsLeadingSlashes });
    const mirror = await site.start();
    await site.caughtUp();
    seen.push(await drops(site));
    mirror.stop();
  }
  expect(seen).toEqual([false, true, true, false]);
});

test("a mirror of MinIO creates its bucket with the setting", async () => {
  const site = await openSite();
  Object.assign(site.source, { isMinio: true, hasFeed: false });
  await site.start();
  site.wait(10_000);
  expect(await drops(site)).toBe(true);
});

test.each([false, true])(
  "a new bucket of an older mirror raises the store level only if it is named: %p",
  async (beginsAgain) => {
    const site = await openSite();
    Object.assign(site.source, { isMinio: true, hasFeed: false });
    await site.until(site.buckets.create("older", "", false, { copyOf: site.source.address.replace(BUCKET, "older") }));
    const { client } = await site.start({ beginsAgain });
    site.wait(10_000);
    expect(await site.status()).toBeDefined();
    expect([await drops(site), client.map.storeLevel === 5]).toEqual([beginsAgain, beginsAgain]);
  },
);

test.each([
  [{}, true],
  [{ dryRun: true }, false],
  [{ directory: `/${BUCKET}/folder` }, false],
])("an import from MinIO with %j turns the setting on: %p", async (options, isOn) => {
  const site = await openSite();
  const said = await importFromMinio(site, options);
  expect([await drops(site), said.includes(LEVEL_NOTICE), site.client.map.storeLevel === 5]).toEqual([
    isOn,
    isOn || "dryRun" in options,
    isOn,
  ]);
});

test("while a server is too old, an import copies the objects and says how to turn the setting on later", async () => {
  const site = await openSite({ hasVersions: false });
  using _ = spyOn(site.client, "requireFeature").mockImplementation(async (feature) => {
    if (feature === "leadingSlashes") throw new QdfsError("WRONG_STATE", "Upgrade dn-1");
  });
  expect(await importFromMinio(site)).toMatch(/Upgrade dn-1.*--leading-slashes drop/);
  expect([await drops(site), await site.contents("a")]).toEqual([false, ["text"]]);
});
