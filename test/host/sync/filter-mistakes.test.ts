import { expect, test } from "bun:test";
import { type FilterMistake, type Filters, filterMistakes } from "../../../src/host/sync/filter-mistakes.ts";
import { ignoredBy } from "../../../src/host/sync/ignored.ts";

const FILES = ["#recycle/x", "[id]/x", "a,b", "a.jpg", "a.log", "site/own", "tmp/c.jpg", "uploads/2026/b.jpg", "uploads/x"];

function parse(line: string): Filters {
  const values = (flag: string): string[] =>
    [...line.matchAll(new RegExp(`--${flag} (\\S+)`, "g"))].map(([, word = ""]) =>
      word.replaceAll("'", "").replaceAll("\\\\", "\\"),
    );
  return { exclude: values("exclude"), include: values("include") };
}

function mistakesOf(line: string, isInSource = false): Promise<readonly FilterMistake[]> {
  return filterMistakes(parse(line), {
    roots: ["site", "/srv/site", "qdfs:/www/"],
    scan: async (see) => {
      for (const name of FILES) see({ name, kind: "file" }, isInSource);
    },
  });
}

const without = (pattern: RegExp): string[] => FILES.filter((name) => !pattern.test(name));

test.each([
  ["--exclude ./uploads", true, without(/^uploads/)],
  ["--exclude ./site/uploads/", true, without(/^uploads/)],
  ["--exclude /srv/site/uploads", true, without(/^uploads/)],
  ["--exclude qdfs:/www/uploads", true, without(/^uploads/)],
  ['--exclude "uploads"', true, without(/^uploads/)],
  ["--exclude uploads\\x", true, without(/^uploads.x/)],
  ["--exclude uploads,tmp", true, without(/^uploads|^tmp/)],
  ["--exclude *.{jpg,log}", true, without(/jpg|log/)],
  ["--exclude #recycle", true, without(/#/)],
  ["--exclude [id]", true, without(/id/)],
  ["--exclude .*\\.jpg$", true, without(/jpg/)],
  ["--exclude ^uploads/", true, without(/^uploads/)],
  ["--exclude 2026/*", true, without(/2026/)],
  ["--exclude uploads/*.jpg", true, without(/2026/)],
  ["--exclude ./absent", false, FILES],
  ["--include ./tmp", false, ["tmp/c.jpg"]],
  ["--exclude * --include *.jpg", false, ["a.jpg", "tmp/c.jpg", "uploads/2026/b.jpg"]],
  ["--exclude * --include tmp/*", false, ["tmp/c.jpg"]],
  ["--exclude uploads --include uploads/2026/b.jpg", false, without(/^uploads.x/)],
  ["--include *.jpg --exclude tmp", true, ["a.jpg", "uploads/2026/b.jpg"]],
  ["--include uploads --exclude *.jpg", true, ["uploads/x"]],
])("%s is reported, and the advice selects what was meant", async (line, exposesFiles, meant) => {
  const mistakes = await mistakesOf(line);
  expect(mistakes).toMatchObject([{ exposesFiles }]);
  const advice = mistakes[0]?.message.replace(/.*; /, "").replace(/^add/, line) ?? "";
  const { exclude, include } = parse(advice);
  expect(FILES.filter((name) => !ignoredBy(exclude, include)({ name, kind: "file" }))).toEqual(meant);
  expect(await mistakesOf(advice)).toEqual([]);
});

test.each([
  "--exclude absent --exclude *.[oa]",
  "--exclude site/own",
  "--exclude site/absent",
  "--exclude a,b",
  "--exclude /2026/* --exclude /uploads/*.jpg",
  "--exclude .* --exclude .*.jpg",
  "--exclude uploads --exclude site/uploads",
  "--exclude *.log --exclude tmp --include a.log",
  "--exclude tmp/* --include *.jpg",
  "--exclude * --include */ --include *.jpg",
  "--exclude * --include /*.jpg",
  "--exclude * --include tmp --include tmp/**",
  "--exclude /* --include uploads",
])("%s gets no warning", async (line) => {
  expect(await mistakesOf(line)).toEqual([]);
});

test("an empty --exclude protects nothing", async () => {
  expect(await mistakesOf("--exclude ''")).toMatchObject([{ exposesFiles: true }]);
});

test("a valid pattern does not stop a backup whose source has the same name at another depth", async () => {
  expect(await mistakesOf("--exclude 2026/*", true)).toMatchObject([{ exposesFiles: false }]);
});
