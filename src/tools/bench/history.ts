/**
 * `npm run bench:history -- [--objects N] [--versions N] [--seconds N] [--rounds N] [--baseline EXECUTABLE]` measures what
 * `--keep` and views cost, through S3 on one DataNode. `--baseline` also compares an ordinary bucket with another release.
 */
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { formatCount } from "../../core/base/units.ts";
import { freePort } from "../free-port.ts";
import { LocalCluster } from "../local-cluster.ts";
import { markdownTable } from "../markdown.ts";
import { BINARY } from "../repository.ts";
import { Daemon } from "./daemon.ts";
import { drive, median } from "./load.ts";
import { ACCESS, BUCKET, openS3 } from "./s3-client.ts";
import { inScratch } from "./scratch.ts";
import type { Setup } from "./store.ts";

const IN_FLIGHT = 16;
const CHANGED_EVERY = 100;
const [OLD, NEW] = ["o".repeat(1_024), "n".repeat(1_024)];

const { values: flags } = parseArgs({
  options: {
    objects: { type: "string", default: "100000" },
    versions: { type: "string", default: "100000" },
    seconds: { type: "string", default: "3" },
    rounds: { type: "string", default: "3" },
    baseline: { type: "string" },
  },
});
const [OBJECTS, VERSIONS, SECONDS, ROUNDS] = [countOf("objects"), countOf("versions"), countOf("seconds"), countOf("rounds")];

interface Site {
  readonly servers: LocalCluster;
  bucket(name: string): Bun.S3Client;
}

type Row = readonly string[];

function countOf(name: "objects" | "versions" | "seconds" | "rounds"): number {
  if (!/^[1-9]\d*$/.test(flags[name])) throw new Error(`--${name} takes a whole number above 0`);
  return Number(flags[name]);
}

async function start(setup: Setup): Promise<Site> {
  const { executable: binary, dataDir, cleanup } = setup;
  const directories = { superDataDir: join(dataDir, "super"), dataDirs: [join(dataDir, "dn1")] };
  const servers = cleanup.use(await LocalCluster.start({ binary, nodes: 1, quorum: "n=1,w=1,r=1", ...directories }));
  const { accessKey: accessKeyId, secretKey: secretAccessKey, region } = ACCESS;
  const keys = { QDFS_S3_ACCESS_KEY: accessKeyId, QDFS_S3_SECRET_KEY: secretAccessKey };
  const port = await freePort();
  new Daemon(setup, "gateway", ["s3", "--port", String(port)], { ...servers.env, ...keys });
  const endpoint = `http://${(await openS3(`127.0.0.1:${port}`)).address}`;
  return { servers, bucket: (bucket) => new Bun.S3Client({ endpoint, accessKeyId, secretAccessKey, region, bucket }) };
}

/** Measures both sides in turns, so that a slow period of the machine affects both. */
async function compare<Side>(
  title: string,
  sides: readonly [measured: Side, reference: Side],
  inFlight: number,
  operation: (side: Side) => Promise<unknown>,
): Promise<Row> {
  process.stderr.write(`${title}\n`);
  const rateOf = async (side: Side): Promise<number> => {
    await operation(side);
    const { perSec, failed } = await drive(inFlight, 1_000 * SECONDS, () => operation(side));
    if (failed > 0) throw new Error(`${title}: ${failed} operations have failed`);
    return perSec;
  };
  for (const side of sides) await rateOf(side); // to warm up
  const rates: (readonly [number, number])[] = [];
  while (rates.length < ROUNDS) rates.push([await rateOf(sides[0]), await rateOf(sides[1])]);
  const [measured, reference] = [median(rates.map(([rate]) => rate)), median(rates.map(([, rate]) => rate))];
  const format = (rate: number): string => (rate < 100 ? rate.toFixed(2) : formatCount(Math.round(rate)));
  return [title, format(measured), format(reference), (measured / reference).toFixed(2)];
}

async function repeat(count: number, work: (index: number) => Promise<unknown>): Promise<void> {
  await forEachConcurrently(Array(count).keys(), 4 * IN_FLIGHT, async (index) => void (await work(index)));
}

async function keepingBucket({ servers, bucket }: Site, name: string): Promise<Bun.S3Client> {
  await servers.ok(["bucket", "create", name, "--keep", "30d"]);
  return bucket(name);
}

async function listAll(bucket: Bun.S3Client): Promise<void> {
  let page = await bucket.list();
  let count = page.keyCount ?? 0;
  while (page.isTruncated) {
    page = await bucket.list({ continuationToken: page.nextContinuationToken });
    count += page.keyCount ?? 0;
  }
  if (count !== OBJECTS) throw new Error(`a listing has ${count} of ${OBJECTS} objects`);
}

async function measureView(site: Site): Promise<readonly Row[]> {
  const live = await keepingBucket(site, "objects");
  const keyOf = (index: number): string => `folder-${Math.floor(index / 1_000)}/${index}`;
  await repeat(OBJECTS, (index) => live.write(keyOf(index), OLD));
  const { stdout } = await site.servers.ok(["bucket", "at", "objects", "now"]);
  const view = site.bucket(stdout.toString().trim());
  await repeat(Math.ceil(OBJECTS / CHANGED_EVERY), (index) => live.write(keyOf(index * CHANGED_EVERY), NEW));
  const get = async (bucket: Bun.S3Client): Promise<void> => {
    const index = Math.floor(Math.random() * OBJECTS);
    const expected = bucket === live && index % CHANGED_EVERY === 0 ? NEW : OLD;
    if ((await bucket.file(keyOf(index)).text()) !== expected) throw new Error(`${keyOf(index)} has the wrong content`);
  };
  return [
    await compare(`listings of all ${formatCount(OBJECTS)} objects: view, live`, [view, live], 1, listAll),
    await compare("listings of the top folders: view, live", [view, live], 1, (bucket) => bucket.list({ delimiter: "/" })),
    await compare("gets: view, live", [view, live], IN_FLIGHT, get),
  ];
}

async function measureHotKey(site: Site): Promise<readonly Row[]> {
  const bucket = await keepingBucket(site, "versions");
  await repeat(VERSIONS, () => bucket.write("hot", OLD));
  await bucket.write("new", OLD);
  const sides = `a key with ${formatCount(VERSIONS)} versions, a new key`;
  return [
    await compare(`gets: ${sides}`, ["hot", "new"], IN_FLIGHT, (key) => bucket.file(key).text()),
    await compare(`puts: ${sides}`, [() => "hot", () => crypto.randomUUID()], 1, (key: () => string) => bucket.write(key(), OLD)),
  ];
}

async function measureOrdinary(site: Site, baseline: Site): Promise<readonly Row[]> {
  const sides = [site.bucket(BUCKET), baseline.bucket(BUCKET)] as const;
  return [
    await compare("puts without --keep: this build, baseline", sides, IN_FLIGHT, (one) => one.write(crypto.randomUUID(), OLD)),
    await compare("gets without --keep: this build, baseline", sides, IN_FLIGHT, (one) => one.file("first").text()),
  ];
}

await inScratch(async ({ cleanup, setupOf }) => {
  const site = await start(setupOf("qdfs", BINARY, cleanup));
  const rows: Row[] = [];
  if (flags.baseline !== undefined) {
    await using servers = cleanup.use(new AsyncDisposableStack());
    rows.push(...(await measureOrdinary(site, await start(setupOf("baseline", resolve(flags.baseline), servers)))));
  }
  rows.push(...(await measureView(site)), ...(await measureHotKey(site)));
  process.stdout.write(`${markdownTable(["operations per second", "first", "second", "ratio"], rows).join("\n")}\n`);
});
