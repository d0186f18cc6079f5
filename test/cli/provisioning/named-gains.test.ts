/**
 * After each step of a random history, real requests are sent with every secret that has ever existed. Whatever newly succeeds
 * must have been named by that step, and after an unchanged restart nothing may. QDFS_FUZZ_SEED selects other histories.
 */
import { expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { IF_CHANGED } from "../../../src/host/provisioning/run.ts";
import { installClients } from "../../frontends/s3/clients/install.ts";
import { LONG } from "../../support/long.ts";
import { ALL_BUCKETS, ChangedStore, KEYS_OF_OBJECTS } from "./changed-store.ts";

const FIRST_SEED = Number(process.env.QDFS_FUZZ_SEED ?? 1);
const SEEDS = Array.from({ length: 8 }, (_, index) => FIRST_SEED + index);
const STEPS = 30;

/** For each request that succeeds, the words that a line must have in order to name it. */
type Successes = ReadonlyMap<string, { readonly request: string; readonly words: readonly string[] }>;

const requestsIn = (bucket: string) => [
  ["GET", `/${bucket}`, bucket, "list"],
  ...KEYS_OF_OBJECTS.flatMap((key) => [
    ["GET", `/${bucket}/${key}`, bucket, "read"],
    ["PUT", `/${bucket}/${key}`, bucket, "write"],
    ["DELETE", `/${bucket}/${key}.missing`, bucket, "delete"],
  ]),
];

/** Only buckets with data count. The caches are dropped first, so no step has to wait for them. */
async function sendRequests(world: ChangedStore): Promise<Successes> {
  const { s3, status, client } = world.store;
  await client.dropCachedSettings();
  const requests = [["GET", "/minio/admin/v3/groups", "administrative"]];
  for (const bucket of ALL_BUCKETS) {
    const { length } = await world.listObjects(bucket);
    if (length === 0) continue;
    if (length < KEYS_OF_OBJECTS.length) await world.fill(bucket);
    requests.push(...requestsIn(bucket));
  }
  const successes = new Map();
  for (const key of [undefined, ...world.secrets.values()]) {
    if (/InvalidAccessKeyId|SignatureDoesNotMatch/.test(await (await s3.as(key).send("GET", "/flag?location")).text())) continue;
    await Promise.all(
      requests.map(async ([method, path, ...words]) => {
        const [request, code] = [`${method} ${path}`, await status(key, method, path)];
        expect(code, request).toBeOneOf([200, 204, 403]);
        if (code !== 403)
          successes.set(`${key?.secretKey ?? "anonymous"}: ${request}`, {
            request,
            words: [key?.accessKey ?? "everybody", ...words],
          });
      }),
    );
  }
  return successes;
}

const gainsIn = (said: readonly string[]) => said.filter((line) => / gains? (public |access to|administrative)/.test(line));

async function startHistory(seed: number) {
  const stack = new AsyncDisposableStack();
  const dir = stack.adopt(mkdtempSync(join(tmpdir(), "qdfs-gains-")), (path) => rmSync(path, { recursive: true }));
  const world = stack.use(new ChangedStore(seed, dir));
  const pick = <Item>(...items: Item[]): Item => world.file.pick(items);
  const counts = { named: 0, mc: 0 };
  let successes: Successes = new Map();

  const findNewSuccesses = async () => {
    const before = successes;
    successes = await sendRequests(world);
    return [...successes].filter(([id]) => !before.has(id));
  };
  const expectNamed = async (said: readonly string[]) => {
    const lines = gainsIn(said).map((line) => line.split(/[ ,:]+/));
    // What is public is not repeated for each key.
    const gained = (await findNewSuccesses()).filter(
      ([id, { request }]) => id.startsWith("anonymous") || !successes.has(`anonymous: ${request}`),
    );
    const unnamed = gained.filter(([, { words }]) => !lines.some((line) => words.every((word) => line.includes(word))));
    expect(
      unnamed.map(([id]) => id),
      world.history.join("\n"),
    ).toEqual([]);
    counts.named += gained.length;
  };
  const expectNamedTwice = async (run: (dryRun: boolean) => Promise<readonly string[]>) => {
    const [planned, said] = [await run(true), await run(false)];
    expect(gainsIn(planned), world.history.join("\n")).toEqual(gainsIn(said));
    await expectNamed(said);
  };
  const restartUnchanged = async () => {
    if (world.isEditPending) return await expectNamed(await world.restart());
    const said = await world.restart();
    expect([...(await findNewSuccesses()).map(([id]) => id), ...gainsIn(said)], world.history.join("\n")).toEqual([]);
  };
  const runCommand = (declared, server = pick(undefined, IF_CHANGED), folder = pick("server", "laptop", "laptop")) =>
    expectNamedTwice((dryRun) => world.runCommand(declared, folder, { server, dryRun }));
  const restore = (options: object, backup = world.pickBackup()) =>
    expectNamedTwice((dryRun) => world.restore(backup, { ...options, dryRun }));
  const restorePart = (bucket = pick(...ALL_BUCKETS)) =>
    restore({
      path: `/${bucket}${pick("", "/a", "/dir")}`,
      users: pick(undefined, undefined, true),
      acceptWiderAccess: pick(true, true, false),
    });

  const steps = {
    restartWithEdit: async () => await expectNamed(await world.restart(world.edit())),
    restartWithOlderFile: async () => await expectNamed(await world.restart(world.pickOlderFile())),
    applyEdit: () => runCommand(world.edit()),
    applyOlderFile: () => runCommand(world.pickOlderFile()),
    async changeByHand() {
      for (let count = pick(2, 3, 4); count > 0; count--) await world.changeByHand();
      await findNewSuccesses();
    },
    async changeWithMc() {
      for (let count = 0; count < 2; count++) counts.mc += Number(await world.changeWithMc());
      await findNewSuccesses();
    },
    save: () => world.save(),
    importUsers: (backup = world.pickBackup()) => expectNamedTwice((dryRun) => world.importUsers(backup, dryRun)),
    restorePart,
    async restoreIntoNewBucket(bucket = pick(...ALL_BUCKETS)) {
      await world.recreateBucket(bucket);
      await findNewSuccesses();
      await restorePart(bucket);
    },
    async loseMachine() {
      await expectNamed(await world.replaceMachine());
      if (pick(true, false, false)) await restorePart();
      await restore({ acceptWiderAccess: pick(true, true, false) });
    },
  };
  await world.replaceMachine();
  await Promise.all(ALL_BUCKETS.map((bucket) => world.fill(bucket)));
  await world.save();
  await findNewSuccesses();
  return {
    world,
    findNewSuccesses,
    expectNamed,
    steps,
    restartUnchanged,
    pick,
    counts,
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}

test.if(LONG)("a restart undoes no change by hand, and the command names what it gives back", async () => {
  await using history = await startHistory(1);
  const { world, counts } = history;
  await world.revokeEverything();
  await history.findNewSuccesses();
  await history.restartUnchanged();
  await history.expectNamed(await world.runCommand(world.pickOlderFile(), "laptop", { dryRun: false }));
  expect(counts.named).toBeGreaterThan(0);
});

test.if(LONG).each(SEEDS)("every step names its gains, and an unchanged restart has none (QDFS_FUZZ_SEED=%d)", async (seed) => {
  if (Bun.which("mc") === null) await installClients();
  await using history = await startHistory(seed);
  const { steps, pick, counts } = history;
  for (let count = 0; count < STEPS || counts.mc === 0; count++) {
    expect(count, "no command of mc succeeds").toBeLessThan(4 * STEPS);
    await pick(...Object.values(steps), steps.changeByHand, steps.restartWithEdit)();
    if (pick(true, false)) await history.restartUnchanged();
  }
  expect(counts.named).toBeGreaterThan(0);
});
