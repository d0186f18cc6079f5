/** Encrypted objects reach an unencrypted cluster only with the owner's consent. */
import { expect, test } from "bun:test";
import { mirrorRegister } from "../../../../src/frontends/buckets/mirrors.ts";
import { copyVersion } from "../../../../src/frontends/s3/import/objects.ts";
import { codeFrom } from "../../../support/refusal.ts";
import { BUCKET, openSite } from "../mirror/site.ts";

const ENCRYPTED = { "x-amz-server-side-encryption": "AES256" };

async function siteWith(headers: Record<string, string> = ENCRYPTED) {
  const site = await openSite();
  site.source.write("secret", "one", headers);
  site.source.write("plain", "two");
  return site;
}

test.each([
  ["MinIO", { ...ENCRYPTED, server: "MinIO" }, false, false, "NOT_ALLOWED"],
  ["a service behind a proxy", { ...ENCRYPTED, server: "nginx" }, false, false, "NOT_ALLOWED"],
  ["a qdfs whose clients have not asked for encryption", { "x-qdfs-encrypted": "true" }, false, false, "NOT_ALLOWED"],
  ["any source with the flag", ENCRYPTED, true, false, undefined],
  ["any source into an encrypted cluster", ENCRYPTED, false, true, undefined],
  ["Amazon", { ...ENCRYPTED, server: "AmazonS3" }, false, false, undefined],
  ["Amazon's key service", { "x-amz-server-side-encryption": "aws:kms", server: "AmazonS3" }, false, false, "NOT_ALLOWED"],
])("an import of an encrypted object from %s", async (_, headers, accepts, encrypted, code) => {
  const { client, source, until } = await siteWith(headers);
  const target = { map: { ...client.map, encrypted }, put: client.put.bind(client) };
  const [object] = await until(source.versionsOf("secret", true));
  const options = { acceptsUnencrypted: () => accepts };
  expect(await until(codeFrom(copyVersion(target, source, object, "/b/secret", "", options)))).toBe(code);
  expect((await until(client.head("/b/secret"))) === undefined).toBe(code !== undefined);
});

test("a new mirror leaves encrypted objects out until it has been run with the flag once", async () => {
  const site = await siteWith();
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

test.each([
  [undefined, true, ["one"]],
  [true, false, ["one"]],
  [true, true, []],
])("a mirror with the stored demand %p, whose source is MinIO: %p, copies %p", async (needsEncryption, isMinio, copied) => {
  const site = await openSite();
  Object.assign(site.source, { isMinio });
  await site.start();
  await site.caughtUp();
  await site.until(mirrorRegister(site.client, BUCKET).update((state) => ({ ...state, needsEncryption })));
  site.source.write("secret", "one", ENCRYPTED);
  site.source.write("plain", "two");
  site.wait(10_000);
  expect([await site.contents("plain"), await site.contents("secret")]).toEqual([["two"], copied]);
});
