/** `qdfs server` notifies each kind of real broker, through an outage of the broker and through its own crashes. */
import { beforeAll, expect, test } from "bun:test";
import { copyFileSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { AMQP } from "../../../src/tools/brokers/amqp.ts";
import {
  type Broker,
  type BrokerKind,
  type EventRecord,
  keyOf,
  rulesFor,
  targetVariables,
} from "../../../src/tools/brokers/broker.ts";
import { KAFKA } from "../../../src/tools/brokers/kafka.ts";
import { BROKER_KINDS } from "../../../src/tools/brokers/kinds.ts";
import { makeCertificate } from "../../../src/tools/brokers/server-process.ts";
import { hasBroker } from "../../support/brokers.ts";
import { builtBinary, until } from "../../support/harness.ts";
import { launch } from "../../support/qdfs-server.ts";
import { S3Caller } from "../../support/s3-caller.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const newDir = temporaryDirs();
/** These names have a meaning in SQL, in subjects, in topics or in JSON. */
const ODD_KEYS = ["a b+c%41 ü€😀", "x'); DROP TABLE events; --", '*.>/#/+ "\\u0000"', `${"long/".repeat(200)}name`];
/** A backlog needs many objects, because the cluster keeps only the last ten changes of each for a target that is away. */
const KEYS = [...ODD_KEYS, ...Array.from({ length: 36 }, (_, index) => `plain/${index}`)];
/** Every broker's password begins with this, however it is escaped. */
const SECRET = "broker-secret";
const POLL_MS = 200;

/** Changes objects, and compares what the broker gets with these changes. Each put has a size of its own. */
class Changes {
  readonly #kind: BrokerKind;
  readonly #broker: Broker;
  readonly #made = new Map<string, string[]>(KEYS.map((key) => [key, []]));
  readonly #records: EventRecord[] = [];

  constructor(kind: BrokerKind, broker: Broker) {
    this.#kind = kind;
    this.#broker = broker;
  }

  /** Changes each object this often. Every fourth change is a deletion. */
  async make(s3: S3Caller, count: number): Promise<void> {
    const change = async ([key, made]: [string, string[]]) => {
      const path = `/photos/${key.split("/").map(encodeURIComponent).join("/")}`;
      for (let done = 0; done < count; done++) {
        const size = made.length + 1;
        const answer = await (size % 4 === 0 ? s3.send("DELETE", path) : s3.send("PUT", path, { body: "x".repeat(size) }));
        expect(answer.ok, await answer.text()).toBe(true);
        made.push(size % 4 === 0 ? "s3:ObjectRemoved:Delete" : `s3:ObjectCreated:Put ${size}`);
      }
    };
    await Promise.all([...this.#made].map(change));
  }

  async expectAllArrive(): Promise<void> {
    const count = [...this.#made.values()].flat().length;
    const haveArrived = async () => {
      await Bun.sleep(POLL_MS);
      this.#records.push(...(await this.#broker.take()).map(this.#kind.recordOf));
      return new Set(this.#records.map(({ s3: { object } }) => `${object.sequencer} ${object.key}`)).size >= count;
    };
    await until(haveArrived, `${count} events have arrived`);
    expect(new Map(KEYS.map((key) => [key, this.#firstArrivals(key)]))).toEqual(this.#made);
    expect(new Set(this.#records.map(({ eventSource, s3 }) => `${eventSource} ${s3.bucket.name}`))).toEqual(
      new Set(["minio:s3 photos"]),
    );
  }

  /** A repetition has the same sequencer as the original. */
  #firstArrivals(key: string): string[] {
    const own = this.#records.filter((record) => keyOf(record) === key);
    const distinct = new Map(own.map((record) => [record.s3.object.sequencer, record]));
    return [...distinct.values()].map(({ eventName, s3 }) => `${eventName} ${s3.object.size ?? ""}`.trim());
  }
}

async function startStore(root: string, kind: BrokerKind, broker: Broker, flags: readonly string[] = []) {
  const server = await launch(root, flags, builtBinary(), targetVariables(kind, "PRIMARY", broker.settings));
  await server.ready;
  return { ...server, s3: new S3Caller(server) };
}

async function addBucket(s3: S3Caller, kind: BrokerKind): Promise<void> {
  expect((await s3.send("PUT", "/photos")).status).toBe(200);
  const answer = await s3.send("PUT", "/photos?notification", { body: rulesFor(kind, "PRIMARY") });
  expect(answer.status, await answer.text()).toBe(200);
}

const available = BROKER_KINDS.filter(hasBroker);

beforeAll(async () => {
  for (const kind of available) await kind.install();
});

// After each crash, the next gateway waits for the lease of the last one. So the tests overlap, except where a start of the
// broker takes much CPU time.
for (const kind of BROKER_KINDS) {
  const title = `${kind.title} gets every event in each object's order, despite an outage and two crashes of qdfs`;
  ([KAFKA, AMQP].includes(kind) ? test : test.concurrent).if(available.includes(kind))(title, async () => {
    await using broker = await kind.start(newDir());
    const [root, changes] = [newDir(), new Changes(kind, broker)];

    await using first = await startStore(root, kind, broker);
    await addBucket(first.s3, kind);
    await changes.make(first.s3, 4);
    await changes.expectAllArrive();

    // The broker goes away while events flow, and comes back to the same gateway.
    await Promise.all([changes.make(first.s3, 4), broker.stop()]);
    await changes.make(first.s3, 1);
    await first.says("notifications are waiting");
    await broker.resume();
    await changes.expectAllArrive();

    // qdfs crashes with events that it cannot have sent, and starts while the broker is still away.
    await broker.stop();
    await changes.make(first.s3, 7);
    await first.kill();
    await using second = await startStore(root, kind, broker);
    await changes.make(second.s3, 1);
    await broker.resume();
    await changes.expectAllArrive();

    // It crashes again right after a burst, whose position it has not stored yet.
    await changes.make(second.s3, 3);
    await second.kill();
    await using third = await startStore(root, kind, broker);
    await changes.make(third.s3, 1);
    await changes.expectAllArrive();

    expect([first, second, third].map((server) => server.log() + JSON.stringify(server.rows)).join()).not.toContain(SECRET);
  });
}

for (const kind of BROKER_KINDS) {
  test.if(available.includes(kind))(
    `${kind.title} gets events over TLS, but only once its authority is in certs/CAs`,
    async () => {
      const [root, certificates, certificate] = [newDir(), newDir(), makeCertificate(newDir())];
      await using broker = await kind.start(newDir(), certificate);
      const changes = new Changes(kind, broker);
      {
        await using wary = await startStore(root, kind, broker, ["--certs-dir", certificates]);
        await addBucket(wary.s3, kind);
        await changes.make(wary.s3, 1);
        await wary.says("notifications are waiting");
        expect(wary.log()).toMatch(/self.signed certificate/i);
        expect(wary.log()).not.toContain(SECRET);
        expect(await broker.take()).toEqual([]);
      }
      mkdirSync(join(certificates, "CAs"));
      copyFileSync(certificate.certFile, join(certificates, "CAs/broker.crt"));
      await using _trusting = await startStore(root, kind, broker, ["--certs-dir", certificates]);
      await changes.expectAllArrive();
    },
  );
}
