/** Checks of the documents that need no cluster. The tests in test/e2e/manual run the commands in them. */
import { expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import { ALARM_KINDS } from "../src/core/cluster/health/alarm.ts";
import { diaryIn } from "./support/diary.ts";
import { untrueLines } from "./support/transcript.ts";

const ROOT = join(import.meta.dir, "..");
const COLUMNS_MAX = 130;

const read = (file: string) => readFileSync(join(ROOT, file), "utf8");
const find = (pattern: string) => [...new Bun.Glob(pattern).scanSync({ cwd: ROOT })].sort();
const DOCUMENTS = [
  "README.md",
  "ARCHITECTURE.md",
  "CONTRIBUTING.md",
  "SECURITY.md",
  ...find("docs/**/*.md"),
  "test/power/README.md",
];

/** Every match of the pattern's group, in any document, for which `isWrong` is true. */
function wrong(pattern: RegExp, isWrong: (found: string, document: string) => boolean): string[] {
  return DOCUMENTS.flatMap((document) =>
    [...read(document).matchAll(pattern)]
      .map((match) => match[1] ?? "")
      .filter((found) => isWrong(found, document))
      .map((found) => `${document}: ${found}`),
  );
}

/** The anchors that GitHub derives from a document's headings. */
function anchorsOf(document: string): readonly string[] {
  const headings = [...read(document).matchAll(/^#+ (.+)$/gm)].map((match) => match[1] ?? "");
  return headings.map((heading) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N}\s_-]/gu, "")
      .replaceAll(" ", "-"),
  );
}

function hasTarget(file: string, anchor: string | undefined): boolean {
  return existsSync(join(ROOT, file)) && (anchor === undefined || anchorsOf(file).includes(anchor));
}

test("every link has a target", () => {
  const isDead = (link: string, document: string): boolean => {
    if (/^https?:/.test(link)) return false;
    const [path = "", anchor] = link.split("#");
    const target = path === "" ? document : relative(ROOT, join(ROOT, dirname(document), path));
    return !hasTarget(target, anchor);
  };
  expect(wrong(/\]\(([^)\s]+)\)/g, isDead)).toEqual([]);
});

test("every page and heading that the product refers to exists", () => {
  const references = ["src", "deploy", "proto", "docs/monitoring"]
    .flatMap((folder) => find(`${folder}/**/*`))
    .flatMap((file) =>
      [...read(file).matchAll(/\b(docs\/[\w./-]+\.md)\b(?:#([\w-]+))?/g)].map(([, page = "", anchor]) => ({
        file,
        page,
        anchor,
      })),
    );
  expect(references).not.toBeEmpty();
  expect(references.filter(({ page, anchor }) => !hasTarget(page, anchor))).toEqual([]);
});

test("every file and script that a document names exists", () => {
  expect(wrong(/`((?:src|test|docs|proto)\/[\w./-]+)`/g, (file) => !existsSync(join(ROOT, file)))).toEqual([]);
  const { scripts } = JSON.parse(read("package.json"));
  expect(wrong(/npm run ([\w:-]+)/g, (script) => !(script in scripts))).toEqual([]);
  expect(read("README.md")).toContain("npm test"); // what .ci/run runs
});

test("the README's picture shows this version; `npm run picture` takes a new one", () => {
  expect(read("README.md")).toContain(`](docs/pictures/console-${JSON.parse(read("package.json")).version}.png)`);
});

test("no document keeps a diary", () => {
  // The descriptions of flags have dates as examples.
  const written = DOCUMENTS.filter((document) => document !== "docs/reference/commands.md");
  expect(written.flatMap((document) => diaryIn(read(document)).map((sign) => `${document}: ${sign}`))).toEqual([]);
});

test("dates of runs, commit ids and plans make a diary, but examples do not", () => {
  expect(diaryIn("It took 3 s (2026-12-24, `e6531bb`). More is planned.")).toEqual(["2026-12-24", "e6531bb", "is planned"]);
  expect(diaryIn("```text\n2026-12-24 e6531bb\n```\n5242880 bytes were defaced")).toEqual([]);
});

test("the index links to every page", () => {
  const index = read("docs/README.md");
  expect(find("docs/*/**/*.md").filter((page) => !index.includes(`](${relative("docs", page)})`))).toEqual([]);
});

test("the table of alarms has every kind", () => {
  const rows = read("docs/reference/monitoring.md")
    .match(/^\| `.*? \|/gm)
    ?.join("");
  expect(Object.keys(ALARM_KINDS).filter((kind) => !rows?.includes(`\`${kind}\``))).toEqual([]);
});

test("every file that a comment names exists, at the path as it is written", () => {
  const files = Map.groupBy(["*.*", "{src,test,docs,proto}/**/*.*"].flatMap(find), (file) => basename(file));
  // A path may leave out folders at its beginning, or be relative to the comment's file.
  const exists = (path: string, from: string): boolean =>
    files.get(basename(path))?.some((file) => `/${file}`.endsWith(`/${path}`) || file === join(dirname(from), path)) ?? false;
  const dead = find("{src,test}/**/*.{ts,tsx}").flatMap((file) =>
    [...read(file).matchAll(/^\s*(?:\/\*\*|\*|\/\/).*$/gm)].flatMap(([comment]) =>
      (comment.match(/[\w./-]+\.(?:tsx?|md|qnt|proto)\b/g) ?? [])
        .filter((path) => !exists(path, file))
        .map((path) => `${file}: ${path}`),
    ),
  );
  expect(dead).toEqual([]);
});

test("the lines of documents fit on a screen", () => {
  // Tables, code and the targets of links cannot be wrapped.
  const text = (document: string) => read(document).replaceAll(/^ *```.*?^ *```$/gms, "");
  const long = DOCUMENTS.flatMap((document) =>
    text(document)
      .split("\n")
      .filter((line) => !line.startsWith("|") && [...line.replaceAll(/\]\([^)]*\)/g, "]")].length > COLUMNS_MAX)
      .map((line) => `${document}: ${line}`),
  );
  expect(long).toEqual([]);
});

test("the lines of comments fit on a screen", () => {
  const isComment = (line: string): boolean => /^\s*(?:\/\/|\/?\*)/.test(line);
  const long = ["{src,test}/**/*.{ts,tsx,mjs,css}", "proto/**/*.proto"].flatMap(find).flatMap((file) =>
    read(file)
      .split("\n")
      .filter((line) => isComment(line) && [...line].length > COLUMNS_MAX)
      .map((line) => `${file}: ${line}`),
  );
  expect(long).toEqual([]);
});

test("every command that people are told to type is run by a test", () => {
  const typing = ["test/e2e/**/{keycloak,reverse-proxy}.test.ts", "test/e2e/manual/*.test.ts", "test/install/*.test.ts"]
    .flatMap(find)
    .map(read)
    .join("\n");
  const isTyped = (document: string) => typing.includes(`"${document}"`);
  const untyped = DOCUMENTS.filter((document) => /^```sh/m.test(read(document)) && !isTyped(document));
  expect(untyped).toEqual(["test/power/README.md"]); // these run tests
  expect(wrong(/^```(sh)$/gm, (_, document) => !untyped.includes(document))).toEqual([]);
});

test("every transcript belongs to a block of commands", () => {
  expect(wrong(/^```text (\S+)$/gm, (name, document) => !read(document).includes(`\`\`\`sh ${name}\n`))).toEqual([]);
});

test("a transcript may differ from the output in its figures, but not in its words", () => {
  const output = "dn-1  up    1 file, 1 copy, 12 B in 3 ms\nsaved as 0a1b2c3d4e to /tmp/x\n";
  expect(untrueLines("dn-2 up 1,204 files, 3 copies, 1.5 GiB in 2 min\n…\nsaved as ffee00ddcc to …\n", output)).toEqual([]);
  const untrue = ["dn-1 down …", "saved as 0a1b2c3d4e", "saved as .* to …"];
  expect(untrueLines(untrue.join("\n"), output)).toEqual(untrue);
});

test.each([
  ["2 files restored", "0 files restored"],
  ["0 failed", "10 failed"],
  ["0 failed", "0.5 failed"],
  ["1,000 files", "0 files"],
  ["put … 0", "put 3.5 10"],
  ["exit code 5", "exit code 0"],
])("the transcript `%s` does not match `%s`", (transcript, output) => {
  expect(untrueLines(transcript, output)).toEqual([transcript]);
});

test.each([
  ["0 files, 0 B in 12 ms", "0 files, 7 B in 0 ms"],
  ["put 391 52.54 0.33 1.25", "put 39.10 525 0.00 0"],
  ["0dc17ffc at 09:00:31.082Z", "00000000 at 00:15:00.000Z"],
])("the transcript `%s` matches `%s`, since measurements, IDs and times are not counts", (transcript, output) => {
  expect(untrueLines(transcript, output)).toEqual([]);
});

test("every function of the library has an example", () => {
  const client = /^export interface FileClient {$.*?^}$/ms.exec(read("src/client/types.ts"))?.[0] ?? "";
  const functions = [...client.matchAll(/^ *(\w+)\(/gm)].map(([, name]) => name);
  expect(functions).toContain("put");
  const examples = [...read("docs/guides/library.md").matchAll(/^```ts$.*?^```$/gms)].join("\n");
  expect(functions.filter((name) => !examples.includes(`client.${name}(`))).toEqual([]);
});

test("no command for new users ends in a comment, which an interactive zsh would pass as arguments", () => {
  const isForNewUsers = (document: string): boolean => document === "README.md" || document.startsWith("docs/start/");
  const hasComment = (commands: string): boolean => /^[^#\n]*\S +# /m.test(commands);
  expect(wrong(/^```sh.*\n([\s\S]*?)^```/gm, (commands, page) => isForNewUsers(page) && hasComment(commands))).toEqual([]);
});
