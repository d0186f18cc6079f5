/** The disks of one machine go away, come back and are replaced while clients work. QDFS_SEED chooses the order. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { bytesOf, scratch, until } from "../../support/harness.ts";
import { SEED } from "../../support/seed.ts";
import { BUCKET, statusOf, untilSettled } from "../machine-objects.ts";
import { untilSuggested } from "../machine-runbooks.ts";
import { TestNetwork, WITH_MACHINES } from "../machines.ts";
import { recordRequests } from "../s3-history.ts";
import { SeveralDisks } from "./several-disks.ts";

useFewPartitions();

const TRASH = [900, 70_000, 300_000, 5_000_000].map((size, at) => ({
  path: `/${BUCKET}/deleted-${at}`,
  body: bytesOf(size, at),
}));
/** Short enough that a fourth disk takes over the share of an absent one. */
const FLAGS = ["--replace-after", "10s"];
/** With the default quorum, four disks have no spare one. */
const WITH_SPARE = ["--quorum", "majority,n=3"];

for (const count of [2, 4])
  test.if(WITH_MACHINES)(
    `${count} disks fail in turn, keep one history and the trash, and grow (QDFS_SEED=${SEED})`,
    async () => {
      await using network = await TestNetwork.create(3);
      const store = await SeveralDisks.mount(network, count);
      const { machine, s3, objects } = store;
      await store.create(...FLAGS, ...(count === 4 ? WITH_SPARE : []));
      for (const { path, body } of TRASH)
        expect([(await s3.send("PUT", path, { body })).status, (await s3.send("DELETE", path)).status]).toEqual([200, 204]);

      // Requests wait during a boot, because each unanswered one multiplies the work of the checker.
      let booted: Promise<unknown> = Promise.resolve();
      const reboot = () => {
        booted = store.boot(...FLAGS);
        return booted;
      };
      const send = async (method, path, options): Promise<Response> => {
        try {
          const response = await s3.send(method, path, { ...options, keepalive: false });
          return new Response(await response.text(), response);
        } catch {
          return new Response("", { status: 500 });
        }
      };
      const ended = new AbortController();
      using _ = { [Symbol.dispose]: () => ended.abort() };
      const pace = { signal: ended.signal, pause: () => Bun.sleep(400).then(() => booted) };
      const recording = recordRequests([{ send }], BUCKET, Number.POSITIVE_INFINITY, pace);

      const expectWritable = async (): Promise<void> => {
        const put = () => statusOf(s3.presign("PUT", `/${BUCKET}/probe`), { method: "PUT", body: bytesOf(300_000, 1) });
        await until(async () => (await put()) === 200, "the store takes writes");
        for (const sizeBytes of [900, 300_000]) expect(await objects.putIfRoom(machine, 1, sizeBytes)).toBe(true);
      };
      const expectService = async (): Promise<void> => {
        await store.expectReadable();
        if (count > 2) await expectWritable();
        else expect((await send("PUT", `/${BUCKET}/refused`, { body: "x" })).status).toBeGreaterThanOrEqual(500);
      };

      // Every disk goes away once. The first disk and one other are replaced.
      const random = seededRandom(SEED + count);
      const absences = Array.from({ length: count }, (_, at) => ({ disk: at + 1, isLost: false }));
      const losses = [1, 2 + Math.floor(random.unit() * (count - 1))].map((disk) => ({ disk, isLost: true }));
      const events = [...absences, ...losses].map((event) => ({ ...event, order: random.unit() }));
      for (const { disk, isLost } of events.sort((a, b) => a.order - b.order)) {
        const name = await store.nodeOn(disk);
        await store.takeAway(disk);
        await expectService();
        if (!isLost || random.unit() < 0.5) await reboot().then(expectService);
        if (isLost) {
          await store.insertNew(disk);
          await untilSuggested(machine, `qdfs replace ${name}`);
          await machine.ok(["replace", name]);
        } else await store.bringBack(disk);
        if (random.unit() < 0.3) await reboot();
        await store.untilWhole(Math.min(count, 3));
        await expectWritable();
        // With one of two disks, a key is readable only once that disk has stored that its last write is complete.
        await Bun.sleep(2_000);
      }

      ended.abort();
      const history = await recording;
      expect(history.filter(({ kind, outcome }) => kind === "put" && outcome === "ok").length).toBeGreaterThan(20);
      using dir = scratch();
      await Bun.write(join(dir.path, "history"), history.map((operation) => `${JSON.stringify(operation)}\n`).join(""));
      await machine.ok(["check", join(dir.path, "history")]);
      for (const { path, body } of TRASH) {
        await machine.ok(["restore", path]);
        expect(Buffer.from(await (await s3.send("GET", path)).arrayBuffer()).equals(body)).toBe(true);
      }

      await machine.stop();
      const list = [`http://node1${network.mount}/data{1...${count}}`, `http://node{2...3}${network.mount}/data1`];
      await network.startAll([...list, "--cluster-secret-file", network.secretFile]);
      const { quorum, supernodes } = await untilSettled(machine, count + 2);
      expect(quorum).toMatchObject({ n: 3, w: 2, r: 2 });
      expect(supernodes.map(({ grpc }) => grpc).sort()).toEqual(["node1:7000", "node2:7000", "node3:7000"]);
      await machine.crash();
      await objects.compare(network.machines[2]);
    },
  );
