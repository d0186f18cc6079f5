/** MinIO's encrypted objects reach an unencrypted cluster only with the owner's consent. */
import { expect, test } from "bun:test";
import { mirrorRegister } from "../../../../src/frontends/buckets/mirrors.ts";
import { copyVersion } from "../../../../src/frontends/s3/import/objects.ts";
import { codeFrom } from "../../../support/refusal.ts";
import { BUCKET, openSite } from "../mirror/site.ts";

const ENCRYPTED = { "x-amz-server-side-encryption": "AES256" };

async function siteWith(isMinio: boolean) {
  const site = await openSite();
  Object.assign(site.source, { isMinio });
  site.source.write("secret", "one", ENCRYPTED);
  site.source.write("plain", "two");
  return site;
}

test.each([
  ["MinIO", true, false, false, "NOT_ALLOWED"],
  ["MinIO with the flag", true, true, false, undefined],
  ["MinIO into an encrypted cluster", true, false, true, undefined],
  ["Amazon", false, false, false, undefined],
])("an import of an encrypted object from %s", async (_, isMinio, accepts, encrypted, code) => {
  const { client, source, until } = await siteWith(isMinio);
  const target = { map: { ...client.map, encrypted }, put: client.put.bind(client) };
  const [object] = await until(source.versionsOf("secret", true));
  const options = { acceptsUnencrypted: () => accepts };
  expect(await until(codeFrom(copyVersion(target, source, object, "/b/secret", "", options)))).toBe(code);
  expect((await until(client.head("/b/secret"))) === undefined).toBe(code !== undefined);
});

test("a new mirror leaves encrypted objects out until it has been run with the flag once", async () => {
  const site = await siteWith(true);
  const first = await site.start();
  site.wait(10_000);
  expect([await site.contents("plain"), await site.contents("secret")]).toEqual([["two"], []]);
  expect(JSON.stringify(await site.status())).toContain("--accept-unencrypted");
  first.stop();
  const second = await site.start({ acceptsUnencrypted: true });
  await site.caughtUp();
  second.stop();
  await site.start();
  site.source.write("secret", "three", ENCRYPTED);
  await site.caughtUp();
  expect(await site.contents("secret")).toEqual(["one", "three"]);
});

test("a mirror whose state lacks the demand for encryption goes on", async () => {
  const site = await openSite();
  Object.assign(site.source, { isMinio: true });
  await site.start();
  await site.caughtUp();
  await site.until(mirrorRegister(site.client, BUCKET).update(({ needsEncryption: _, ...earlier }) => earlier));
  site.source.write("secret", "one", ENCRYPTED);
  await site.caughtUp();
  expect(await site.contents("secret")).toEqual(["one"]);
});
