/** `npm run bench:consistency`: runs `qdfs bench --check` against qdfs and other stores, and writes the manual's table. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { formatCount } from "../../core/base/units.ts";
import { VERSION } from "../../core/base/version.ts";
import type { S3CheckResult } from "../../verify/s3/check.ts";
import { s3CheckLines } from "../../verify/s3/check-report.ts";
import { FEATURES, MIXED } from "../../verify/s3/features.ts";
import { TRIALS_MS_MAX } from "../../verify/s3/load.ts";
import { code, markdownTable, withPart } from "../markdown.ts";
import { BINARY, ROOT } from "../repository.ts";
import { runCommand } from "../run-command.ts";
import { executableOf, versionOf } from "./programs.ts";
import { ACCESS, BUCKET, openS3, type S3Client } from "./s3-client.ts";
import { inScratch, type Scratch } from "./scratch.ts";
import type { Store } from "./store.ts";
import { garage } from "./stores/garage.ts";
import { minio } from "./stores/minio.ts";
import { qdfsWithThreeGateways } from "./stores/qdfs.ts";
import { seaweedfs } from "./stores/seaweedfs.ts";

const PAGE = join(ROOT, "docs/reference/s3-check.md");
const FLAGS = ["--check", "--clients", "8", "--duration", "30s"];
/** The load, the final reads and the search for violations come in addition to the trials. */
const CHECK_MS = TRIALS_MS_MAX + 300_000;
/** What each store's own documentation says. The page names the sources. */
const PROMISES: ReadonlyMap<Store<S3Client>, string> = new Map([
  [qdfsWithThreeGateways, "linearizable, including conditions"],
  [minio, "read-after-write and list-after-write"],
  [seaweedfs, "atomic conditional writes"],
  [garage, "read-after-write; no conditional writes"],
]);

interface Observation {
  readonly store: Store<S3Client>;
  readonly version: string;
  readonly endpoints: number;
  readonly check: S3CheckResult;
}

function say(text: string): void {
  process.stderr.write(`${text}\n`);
}

async function observe({ cleanup, setupOf }: Scratch, store: Store<S3Client>): Promise<Observation> {
  const { name, program } = store;
  const executable = program === undefined ? BINARY : await executableOf(program, say);
  const version = program === undefined ? VERSION : await versionOf(program, executable);
  await using servers = cleanup.use(new AsyncDisposableStack());
  const setup = setupOf(name, executable, servers);
  const { client, otherAddresses = [] } = await store.start(setup);
  for (const address of otherAddresses) await openS3(address);
  const urls = [client.address, ...otherAddresses].map((address) => `http://${address}`);
  const target = ["--s3", `s3://${BUCKET}`, "--endpoint-url", urls.join(",")];
  const args = ["bench", ...target, ...FLAGS, "--json", "--history", join(setup.logDir, "history.ndjson")];
  const env = { HOME: setup.logDir, AWS_ACCESS_KEY_ID: ACCESS.accessKey, AWS_SECRET_ACCESS_KEY: ACCESS.secretKey };
  const { stdout, stderr } = await runCommand(BINARY, args, { env, timeoutMs: CHECK_MS });
  const { check }: Partial<Observation> = JSON.parse(stdout.toString().split("\n")[0] || "{}");
  if (check === undefined) throw new Error(`the check of ${name} has no result: ${stdout}${stderr}`);
  say([`${name} ${version}`, ...s3CheckLines(check), stderr].join("\n"));
  return { store, version, endpoints: urls.length, check };
}

function formatVerdict(check: S3CheckResult, name: string): string {
  const { verdict = "not run", reason } = check.features.find(({ feature }) => feature === name) ?? {};
  return verdict === "violated" && reason ? `${verdict}: ${reason}` : verdict;
}

function formatResults(observations: readonly Observation[]): readonly string[] {
  const row = (title: string, cell: (observation: Observation) => string) => [title, ...observations.map(cell)];
  const rows = [
    row("version", ({ version }) => version),
    row("servers", ({ store }) => store.servers),
    row("copies", ({ store }) => store.copies),
    row("endpoints", ({ endpoints }) => String(endpoints)),
    row("its own promise", ({ store }) => PROMISES.get(store) ?? ""),
    row("requests", ({ check }) => formatCount(check.requests)),
    row("unknown outcomes", ({ check }) => formatCount(check.unknownOutcomes)),
    ...[...FEATURES, MIXED].map(({ name, title }) => row(title, ({ check }) => formatVerdict(check, name))),
  ];
  const titles = row("store", ({ store }) => store.name);
  const command = `qdfs bench --s3 s3://${BUCKET} --endpoint-url URL,… ${FLAGS.join(" ")}`;
  return [`The command was ${code(command)}.`, "", ...markdownTable(titles, rows)];
}

await inScratch(async (scratch) => {
  const observations: Observation[] = [];
  for (const store of PROMISES.keys()) observations.push(await observe(scratch, store));
  writeFileSync(PAGE, withPart(readFileSync(PAGE, "utf8"), "results", formatResults(observations)));
});
