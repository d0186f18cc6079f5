/**
 * `qdfs server DIR` and MinIO go through the same seeded series of harmless events. When the cause of an event is gone, qdfs must
 * answer as MinIO does, without any command.
 *
 * QDFS_EVENTS is the number of events, or their names with commas between them. QDFS_SEED repeats a run.
 */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import { run } from "../../../src/tools/run-command.ts";
import { builtBinary, PATIENCE_MS } from "../../support/harness.ts";
import { SEED } from "../../support/seed.ts";
import { TestNetwork } from "../machines.ts";
import { HARMLESS_EVENTS, STEP_BACK } from "./harmless-events.ts";
import { note } from "./operator.ts";
import { Owner } from "./owner.ts";
import { SingleServer } from "./single-server.ts";
import { Site, WITH_DISKS } from "./site.ts";

const WANTED = process.env.QDFS_EVENTS ?? String(Object.keys(HARMLESS_EVENTS).length);
const SERIES = /^\d+$/.test(WANTED) ? draw(Number(WANTED)) : WANTED.split(",");

/** Every kind of event is drawn once before any is drawn again. */
function draw(count: number): string[] {
  const [random, undrawn] = [seededRandom(SEED), []];
  return Array.from({ length: count }, () => {
    if (undrawn.length === 0) undrawn.push(...Object.keys(HARMLESS_EVENTS));
    return undrawn.splice(Math.floor(random.unit() * undrawn.length), 1)[0];
  });
}

/** The answers in which qdfs differs from MinIO on purpose, after these events. */
function exceptions(past: readonly string[]) {
  return {
    // MinIO answers 400, and Amazon 403.
    lockedDeletion: 403,
    // Dates do not follow a clock that steps back, because that would shorten new locks. A pause is longer than those steps.
    ...(past.lastIndexOf(STEP_BACK) > past.lastIndexOf("the VM pauses") && { isDatedInTheFuture: expect.any(Boolean) }),
  };
}

async function startStore(site: Site, kind: SingleServer["kind"], executable: string): Promise<Owner> {
  const owner = new Owner(new SingleServer(kind, await site.addHost(), executable));
  await owner.server.chown();
  owner.server.start();
  await owner.setUp();
  return owner;
}

test.if(WITH_DISKS)(
  "one machine gets through an ordinary year without any command",
  async () => {
    note(`the same events again: QDFS_SEED=${SEED} QDFS_EVENTS='${WANTED}'`);
    if (Bun.which("strace") === null) run(["flock", "/var/lib/apt", "sh", "-c", "apt-get update && apt-get install -y strace"]);
    const minio = join(run(["bash", join(import.meta.dir, "../../frontends/s3/minio/install.sh")]).trim(), "minio");
    await using site = new Site(await TestNetwork.create(0), [], {});
    const owners = [await startStore(site, "qdfs", builtBinary()), await startStore(site, "minio", minio)];
    const compare = async (past: readonly string[]) => {
      const [ours, reference] = await Promise.all(owners.map((owner) => owner.answers()));
      expect(reference).toMatchObject({
        puts: [200, 200],
        wrongObjects: [],
        validLink: 200,
        hasSessionAnHour: true,
        isLockedForADay: true,
      });
      expect(ours).toEqual({ ...reference, ...exceptions(past) });
    };

    await compare([]);
    for (const [index, name] of SERIES.entries()) {
      note(`event ${index + 1} of ${SERIES.length}: ${name}`);
      await Promise.all(owners.map((owner) => HARMLESS_EVENTS[name](owner.server, owner)));
      await compare(SERIES.slice(0, index + 1));
    }
  },
  (SERIES.length + 1) * PATIENCE_MS,
);
