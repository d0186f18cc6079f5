/** Which copies of a bucket drop leading slashes. */
import { expect, test } from "bun:test";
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

test.each([
  [{}, true],
  [{ dryRun: true }, false],
  [{ directory: `/${BUCKET}/folder` }, false],
])("an import from MinIO with %j turns the setting on: %p", async (options, isOn) => {
  const site = await openSite();
  await importFromMinio(site, options);
  expect(await drops(site)).toBe(isOn);
});
