/** How soon and how fast events reach each kind of broker, beside MinIO with its strongest setting. */
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { medianOf } from "../../../core/base/metrics/median.ts";
import { type Broker, type BrokerKind, keyOf, rulesFor, targetVariables } from "../../brokers/broker.ts";
import { BROKER_KINDS } from "../../brokers/kinds.ts";
import { BINARY } from "../../repository.ts";
import { Figures, inTurns } from "../figures.ts";
import { executableOf } from "../programs.ts";
import { BUCKET, PREFIX, type S3Client } from "../s3-client.ts";
import { type Section, say } from "../section.ts";
import { eventually, type Setup } from "../store.ts";
import { MINIO, startMinio, WITHOUT_SCANNER } from "../stores/minio.ts";
import { startOneServer } from "../stores/qdfs.ts";

const SINGLE_PUTS = 15;
/** No further single put begins after this time, because MinIO reads its queue on disk only every few seconds. */
const SINGLE_PUTS_MS = 4_000;
/** The store is idle for this long before each single put. */
const IDLE_MS = 100;
const WARM_UP_PUTS = 100;
const PUTS_IN_FLIGHT = 16;
/** MinIO's queue on disk can be slow, so a burst is ended after this time, and its rate is that of the events until then. */
const BURST_MS = 8_000;
const FIRST_EVENT_MS = 60_000;
/** Only with a queue on disk does MinIO keep the events of an outage. Without one, it is faster. */
const STORES = ["qdfs", "MinIO", "MinIO without a queue"] as const;

export const events: Section<"rounds" | "objects"> = {
  summary: "the delay and the rate of events for each kind of broker, beside MinIO",
  defaults: { rounds: 1, objects: 3_000 },
  programs: [MINIO],
  async measure({ setupOf, cleanup }, { rounds, objects }) {
    const [delays, rates] = [new Figures(), new Figures()];
    const minio = await executableOf(MINIO, say);
    for (const kind of BROKER_KINDS) {
      await kind.install();
      await using brokers = cleanup.use(new AsyncDisposableStack());
      const broker = brokers.use(await kind.start(setupOf(kind.arnKind, "", brokers).dataDir));
      for (let round = 0; round < rounds; round++)
        for (const store of inTurns(STORES, round)) {
          say(`round ${round + 1} of ${rounds}: ${store} notifies ${kind.title}`);
          await using own = cleanup.use(new AsyncDisposableStack());
          const setup = setupOf(store, store === "qdfs" ? BINARY : minio, own);
          own.defer(() => rmSync(setup.dataDir, { recursive: true, force: true }));
          const puts = new Puts(await start(store, setup, kind, broker), kind, broker);
          await puts.timed(WARM_UP_PUTS, 10, FIRST_EVENT_MS);
          delays.note(`${kind.title}, ms`, store, await puts.delayMs());
          const { arrived, tookMs } = await puts.timed(objects, 10, BURST_MS);
          rates.note(`${kind.title}, events/s`, store, (1_000 * arrived) / tookMs);
        }
    }
    return [delays.table(), rates.table()];
  },
};

async function start(store: (typeof STORES)[number], setup: Setup, kind: BrokerKind, broker: Broker): Promise<S3Client> {
  const queue = join(setup.dataDir, "queue");
  mkdirSync(queue);
  const variables = targetVariables(kind, "APP", { ...broker.settings, ...(store === "MinIO" && { QUEUE_DIR: queue }) });
  const { client } = await (store === "qdfs"
    ? startOneServer(setup, [], 0, { variables })
    : startMinio(setup, 1, { ...WITHOUT_SCANNER, ...variables }));
  // MinIO without a queue refuses the rule until it has connected to the broker.
  await eventually(() => client.send("PUT", `/${BUCKET}?notification=`, { body: rulesFor(kind, "APP") }));
  return client;
}

/** Puts new objects, and waits for their events. */
class Puts {
  readonly #client: S3Client;
  readonly #kind: BrokerKind;
  readonly #broker: Broker;

  constructor(client: S3Client, kind: BrokerKind, broker: Broker) {
    this.#client = client;
    this.#kind = kind;
    this.#broker = broker;
  }

  /** The median time from the start of a put until the consumer has its event. */
  async delayMs(): Promise<number> {
    const timesMs: number[] = [];
    for (const endMs = performance.now() + SINGLE_PUTS_MS; timesMs.length < SINGLE_PUTS && performance.now() < endMs;) {
      await Bun.sleep(IDLE_MS);
      timesMs.push((await this.timed(1, 1, FIRST_EVENT_MS)).tookMs);
    }
    return medianOf(timesMs);
  }

  /** Ends when the consumer has all events, or at the limit. A repeated event does not count. */
  async timed(count: number, pollMs: number, limitMs: number): Promise<{ arrived: number; tookMs: number }> {
    const [folder, arrived, beganMs] = [crypto.randomUUID(), new Set<string>(), performance.now()];
    const isLate = (): boolean => performance.now() - beganMs > limitMs;
    const consume = async (): Promise<number> => {
      for (; ; await Bun.sleep(pollMs)) {
        for (const message of await this.#broker.take()) {
          const key = keyOf(this.#kind.recordOf(message));
          if (key.startsWith(PREFIX + folder)) arrived.add(key);
        }
        if (arrived.size === count || isLate()) return performance.now() - beganMs;
      }
    };
    const putting = forEachConcurrently(Array(count).keys(), PUTS_IN_FLIGHT, async (index) => {
      if (!isLate()) await this.#client.put(`${folder}/${index}`, new Uint8Array(1));
    });
    const [tookMs] = await Promise.all([consume(), putting]);
    if (arrived.size === 0) throw new Error(`no event has reached ${this.#kind.title} within ${limitMs / 1_000} s`);
    return { arrived: arrived.size, tookMs };
  }
}
