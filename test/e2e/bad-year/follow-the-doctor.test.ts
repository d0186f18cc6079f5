/**
 * Three machines with two disks each, 70 % full, go through a seeded series of failures. After each, the commands that
 * `qdfs doctor` prints must make the cluster healthy, and an S3 client must find all that it has stored.
 *
 * QDFS_EVENTS is the number of events, or their names with commas between them. QDFS_SEED repeats a run.
 */
import { expect, test } from "bun:test";
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import { PATIENCE_MS, until } from "../../support/harness.ts";
import { SEED } from "../../support/seed.ts";
import { CheckingClient } from "./checking-client.ts";
import { OF_ONE_MACHINE, OF_SEVERAL_MACHINES, REPLACE_AFTER_S, WITHOUT_WRITES } from "./events.ts";
import { note, Operator } from "./operator.ts";
import { Site, WITH_DISKS } from "./site.ts";

const EVENTS = { ...OF_ONE_MACHINE, ...OF_SEVERAL_MACHINES, ...WITHOUT_WRITES };
const WANTED = process.env.QDFS_EVENTS ?? "3";
const NAMED = /^\d+$/.test(WANTED) ? undefined : WANTED.split(",");
const COUNT = NAMED?.length ?? Number(WANTED);
const FULLNESS = 0.7;

const STORAGES = [
  { storage: "copies", flags: ["--storage", "copies"], replicas: 3, seed: SEED },
  { storage: "4+2", flags: [], replicas: 5, seed: SEED + 1 },
];

async function fill(site: Site, client: CheckingClient): Promise<void> {
  const fullness = async () => (await Promise.all(site.bays.map((bay) => bay.fullness()))).reduce((a, b) => a + b);
  while ((await fullness()) / site.bays.length < FULLNESS)
    await Promise.all([...site.bays, ...site.bays].map(({ host }) => client.put(host)));
}

test.if(WITH_DISKS).each(STORAGES)(
  "an operator who follows the doctor gets a cluster with $storage through a bad year",
  async ({ storage, flags, replicas, seed }) => {
    note(`the same events again: QDFS_SEED=${SEED} QDFS_EVENTS='${WANTED}'`);
    const random = seededRandom(seed);
    const pick = (items) => items[Math.floor(random.unit() * items.length)];
    const take = (items) => items.splice(items.indexOf(pick(items)), 1)[0];
    await using site = await Site.create(flags, { QDFS_REPLACE_AFTER: `${REPLACE_AFTER_S}s` });
    const [client, operator] = [new CheckingClient(site), new Operator(site, replicas)];
    const [first] = site.hosts;
    await operator.heals(first);
    await until(async () => (await first.machine.ok(["storage"])).includes(storage), `the cluster stores ${storage}`);
    await client.setUp(first);
    await fill(site, client);
    await operator.heals(first);

    // Every kind of event is drawn once before any is drawn again.
    const undrawn = [];
    for (let number = 1; number <= COUNT; number += 1) {
      if (undrawn.length === 0) undrawn.push(...Object.keys(EVENTS));
      const name = NAMED?.[number - 1] ?? take(undrawn);
      const hosts = [...site.hosts];
      const [victim, second, desk] = [take(hosts), take(hosts), take(hosts)];
      const bay = pick(victim.bays);
      note(`${storage}, event ${number} of ${COUNT}: ${name} (${victim.machine.name}, ${bay.name})`);
      const happen = () => EVENTS[name]({ site, client, operator, victim, bay, second, desk, pick });
      const errors = name in WITHOUT_WRITES ? await happen() : await client.writeDuring([second, desk], happen);
      if (name in OF_ONE_MACHINE) expect(errors).toEqual([]);
      await client.check(pick(site.hosts), number === COUNT ? 1 : undefined);
      expect(site.bays.flatMap((one) => one.strayFiles())).toEqual([]);
    }
  },
  (COUNT + 1) * PATIENCE_MS,
);
