import { expect, test } from "bun:test";
import { pageFiles } from "../../src/console/page-files.ts";

/** The first page may have 100 KB. The rest is for the answers of the server. */
const PAGE_BYTES_MAX = 90_000;

test("a browser loads less than 90 KB, all of it from this server", async () => {
  const files = [...(await pageFiles())];
  const names = ["/", "/page/chunk.css", "/page/chunk.js", "/page/mono.woff2", "/page/next.woff2"];
  expect(files.map(([path]) => path.replace(/chunk-\w+/, "chunk")).sort()).toEqual(names);
  expect(files.reduce((sum, [, { packed }]) => sum + packed.length, 0)).toBeLessThan(PAGE_BYTES_MAX);
  const page = Buffer.from(Bun.gunzipSync(new Map(files).get("/")?.packed ?? new Uint8Array())).toString();
  expect([...page.matchAll(/(?:src|href)="(?!data:)([^"]+)"/g)].map(([, address]) => address?.slice(0, 7))).toEqual([
    "./page/",
    "./page/",
  ]);
});
