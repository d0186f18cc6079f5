/** The pages under docs/reference are generated from the source. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { SERVERS, settingsOf } from "../src/cli/config/settings.ts";
import { VERBS } from "../src/cli/entry/verbs.ts";
import { syntaxOf } from "../src/cli/help/help.ts";
import { runnablesOf } from "../src/cli/parsing/subcommands.ts";
import { FINDING_KINDS } from "../src/core/doctor/kinds.ts";
import { DESCRIBED_VARIABLES } from "../src/tools/reference/environment.ts";
import { metricsIn } from "../src/tools/reference/metrics.ts";
import { referencePages } from "../src/tools/reference/pages.ts";
import { productSources } from "../src/tools/reference/sources.ts";
import { ROOT } from "../src/tools/repository.ts";

const read = (file: string) => readFileSync(join(ROOT, file), "utf8");
const pages = await referencePages();
const sources = productSources();
const found = (pattern: RegExp) => [...new Set(sources.flatMap(({ text }) => text.match(pattern) ?? []))];

test("the reference is current", () => {
  for (const [file, text] of pages) expect(read(file), `${file} is outdated: run \`npm run docs\``).toBe(text);
});

test("the reference has the flags of a command, and the variables of a server", () => {
  const page = pages.get("docs/reference/commands.md");
  expect(page).toMatch(/### qdfs put\n[^#]*\* `--if-absent`: /);
  expect(page).toMatch(/## Flags of clients\n[^#]*`login`[^#]*\* `--wait DURATION`: /);
  expect(page?.split("## Servers\n")[1]?.split("\n### ")[0]).toMatch(/`QDFS_BUCKETS`.*line:.*`--restored`/s);
});

test("a flag that servers share is described once, and the other servers refer to that", () => {
  const page = pages.get("docs/reference/commands.md") ?? "";
  expect(page.match(/^\* `--rebalance-rate /gm)).toHaveLength(1);
  const sectionsWith = (pattern: RegExp) =>
    page.split(/^#+ /m).flatMap((section) => (pattern.test(section) ? section.split("\n", 1) : []));
  expect(sectionsWith(/`--rebalance-rate/)).toEqual(["qdfs server", "qdfs datanode"]);
  expect(sectionsWith(/the\sflags\sof\s\[`server`\]/)).toEqual(["qdfs up"]);
});

test("the reference says which operations of S3 are served, which have a fixed answer, and which are refused", () => {
  const [, served, fixed, refused] = pages.get("docs/reference/s3-operations.md")?.split("\n## ") ?? [];
  expect(served).toMatch(/^\| PutObject \| `PUT \/bucket\/key` \| write options, checksums /m);
  expect(served).toMatch(/The write options are [^.]*`if-none-match`/);
  expect(fixed).toContain("GetBucketLogging");
  expect(fixed).not.toContain("GetBucketVersioning");
  expect(refused).toContain("SelectObjectContent");
  expect(refused).not.toMatch(/\bPutObject\b/);
});

test("every metric that the source, an alert or the dashboard names is in the reference, with its help", () => {
  const metrics = sources.flatMap(metricsIn);
  const monitoring = read("docs/monitoring/alerts.yml") + read("docs/monitoring/grafana.json");
  const named = [...found(/(?<=")qdfs_[a-z\d_]+(?=")/g), ...(monitoring.match(/\bqdfs_\w+/g) ?? [])];
  const known = metrics.flatMap(({ name, type }) =>
    type === "histogram" ? ["", "_bucket", "_sum", "_count"].map((suffix) => name + suffix) : name,
  );
  expect(named.filter((name) => !known.includes(name))).toEqual([]);
  expect(metrics.filter(({ help }) => help === "")).toEqual([]);
});

test("the table of findings has the kinds that backups store, and no kind that nothing reports", () => {
  const kinds = Object.keys(FINDING_KINDS);
  const stored = found(/(?<=(?:kind:|RULES_UNKNOWN =) ")backup-[a-z-]+/g);
  expect(stored).toContain("backup-damaged");
  expect(stored.filter((kind) => !kinds.includes(kind))).toEqual([]);
  const others = sources.filter(({ text }) => !text.includes("FINDING_KINDS"));
  const isNamed = (word: string) => others.some(({ text }) => text.includes(`"${word}"`) || text.includes(`  ${word}: `));
  // The kinds of a disk's faults are put together.
  expect(kinds.filter((kind) => !isNamed(kind) && !isNamed(kind.replace(/^disk-/, "")))).toEqual([]);
});

/** systemd sets them, or qdfs for its own processes, or qdfs writes them into a file of secrets. */
const NOT_FOR_USERS =
  `QDFS_PARENT QDFS_PARENT_SECRET QDFS_CHAOS_MOVED QDFS_CHILD_OF_BENCH QDFS_MOUNT_LOG PATH BUN_TMPDIR SQLITE_USE_URI
  QDFS_ADMIN_TOKEN QDFS_JOIN_TOKEN QDFS_RECOVERY_KEY QDFS_CONSOLE_LINK JOURNAL_STREAM
  QDFS_BACKUP_HEARTBEAT QDFS_PARENT_ANCHOR QDFS_OWN_CLUSTER QDFS_OWNER_ONLY QDFS_TEST_PARTITIONS`.split(/\s+/);

test("every variable that the source names is in the reference, or belongs to a flag", async () => {
  const servers = await Promise.all(VERBS.filter(({ name }) => SERVERS.includes(name)).map(runnablesOf));
  const settings = servers.flat().flatMap(({ command }) => settingsOf(command));
  const ofFlags = settings.filter(({ isOneStart }) => !isOneStart).map(({ variable }) => variable);
  const reference = [...pages.values()].join("\n");
  const names = found(/\b(?:QDFS|MINIO|AWS|OTEL)_[A-Z\d_]*[A-Z\d]\b|(?<=\benv(?:ironment)?\.)[A-Z][A-Z\d_]+\b/g);
  const others = [...NOT_FOR_USERS, ...ofFlags, ...found(/(?<=\bconst )[A-Z][A-Z\d_]+/g)];
  const missing = names.filter((name) => !others.includes(name) && !reference.includes(`\`${name}\``));
  expect(missing, "describe them in src/tools/reference/environment.ts").toEqual([]);
});

test("the reference has no variable that the source does not name", () => {
  const stems = DESCRIBED_VARIABLES.map((name) => name.replace(/_FILE$/, "").replace(/(?<=TOKEN_|SECRET_)NAME$/, ""));
  expect(stems.filter((stem) => !sources.some(({ text }) => text.includes(stem)))).toEqual([]);
});

test("every command that a document shows exists, and has the flags that it is given there", async () => {
  const flagsOf = new Map<string, string[]>();
  for (const verb of VERBS) {
    const names = (await runnablesOf(verb))
      .flatMap((one) => syntaxOf(one).flags)
      .flatMap(({ name }) => name.match(/--[\w-]+/g) ?? []);
    flagsOf.set(verb.name, [...names, "--help"]);
  }
  const documents = [
    "{README,ARCHITECTURE,CONTRIBUTING,SECURITY}.md",
    "docs/{start,guides,operations,reference,internals}/**/*.md",
  ].flatMap((pattern) => [...new Bun.Glob(pattern).scanSync({ cwd: ROOT })]);
  const shown = documents.flatMap((file) =>
    [...read(file).matchAll(/`qdfs ([a-z][\w-]*)([^`|;]*)`/g)].map(([, verb = "", rest = ""]) => ({ file, verb, rest })),
  );
  expect(shown.length).toBeGreaterThan(100);
  // formats.md has the texts with which files begin.
  const wrong = shown
    .filter(({ file }) => file !== "docs/internals/formats.md")
    .filter(
      ({ verb, rest }) => !flagsOf.has(verb) || rest.match(/--[\w-]+/g)?.some((flag) => !flagsOf.get(verb)?.includes(flag)),
    );
  expect(wrong).toEqual([]);
});
