import { expect, test } from "bun:test";
import { pageFiles } from "../../../src/frontends/console/page-files.ts";

/** The first page may have 100 KB. The rest is for the answers of the server. */
const PAGE_BYTES_MAX = 90_000;

const files = await pageFiles();
const matchesIn = (path, pattern) =>
  [
    ...Buffer.from(Bun.gunzipSync(files.get(path).packed))
      .toString()
      .matchAll(pattern),
  ].map(([, address]) => address);

test("a browser loads less than 90 KB for the first page, all of it from this server", () => {
  const linked = matchesIn("/", /(?:src|href)="(?!data:)([^"]+)"/g);
  expect(linked.map((address) => address.replace(/chunk-\w+/, "chunk"))).toEqual(["./page/chunk.css", "./page/chunk.js"]);
  expect(matchesIn(linked[1].slice(1), /(?:from|import)"([^"]+)"/g)).toEqual([]);
  const first = ["/", ...linked.map((address) => address.slice(1)), "/page/mono.woff2", "/page/next.woff2"];
  expect(first.reduce((sum, path) => sum + files.get(path).packed.length, 0)).toBeLessThan(PAGE_BYTES_MAX);
});

test("the scripts of the other views are imported from the directory of the first script", () => {
  const scripts = [...files.keys()].filter((path) => path.endsWith(".js"));
  const imported = scripts.flatMap((path) => matchesIn(path, /(?:from|import\(?)"([^"]+\.js)"/g));
  expect(new Set(imported)).toEqual(new Set(scripts.map((path) => path.replace("/page/", "./"))));
});

test("no view takes a missing answer for an empty one, which `Loaded` would have shown as loading or failed", async () => {
  const cwd = `${import.meta.dir}/../../../src/frontends/console/page`;
  const withDefault = /\banswer((: \w+)? =|(\?\.\w+)* (\?\?|\|\|)) (\[\]|\{\})/;
  const paths = [...new Bun.Glob("**/*.{ts,tsx}").scanSync({ cwd })];
  const lines = await Promise.all(
    paths.map(async (path) => (await Bun.file(`${cwd}/${path}`).text()).split("\n").map((line) => `${path}: ${line}`)),
  );
  expect(paths).toContain("common/loaded.tsx");
  expect(lines.flat().filter((line) => withDefault.test(line))).toEqual([]);
});
