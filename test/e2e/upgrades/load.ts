/** S3 clients that write and read through several gateways, whatever their release, and record a history of it. */
import { expect } from "bun:test";
import type { RecordedOperation } from "../../../src/verify/check/history.ts";
import { checkHistory } from "../../../src/verify/check/linearizability.ts";
import { bytesOf, until } from "../../support/harness.ts";
import type { S3Caller } from "../../support/s3-caller.ts";
import { BUCKET } from "../machine-objects.ts";

const SHARED_KEYS = 12;
const PAUSE_MS = 200;
const LONG_PAUSE_MS = 2_000;
const REQUEST_MS = 5_000;

/** Every fifth value needs a chunk. */
const contentOf = (value: number): Buffer => Buffer.concat([Buffer.from(`${value} `), bytesOf(value % 5 ? 900 : 300_000, value)]);

function valueIn(bytes: Buffer): string {
  const value = Number.parseInt(bytes.toString("latin1", 0, 16), 10);
  return value > 0 && contentOf(value).equals(bytes) ? `${value}` : "damaged content";
}

export class Load implements AsyncDisposable {
  readonly #history: RecordedOperation[] = [];
  readonly #clients: Promise<void>[];
  #values = 0;
  #isSlow = false;
  #isOver = false;

  /** Each gateway gets a client. It overwrites and reads shared keys, and writes keys of its own that nothing overwrites. */
  constructor(gateways: readonly S3Caller[]) {
    this.#clients = gateways.map(async (gateway, client) => {
      for (let turn = 0; !this.#isOver; turn += 1) {
        const key = turn % 4 === 0 ? `own-${client}-${turn}` : `shared-${Math.floor(Math.random() * SHARED_KEYS)}`;
        const isDone = await this.#request(gateway, client, turn % 2 === 0 ? "put" : "get", key);
        await Bun.sleep(this.#isSlow ? LONG_PAUSE_MS : (isDone ? 1 : 5) * PAUSE_MS);
      }
    });
  }

  async #request(gateway: S3Caller, client: number, kind: "put" | "get", key: string, timeoutMs = REQUEST_MS): Promise<boolean> {
    const [path, callNs, value] = [`/${BUCKET}/${key}`, Bun.nanoseconds(), ++this.#values];
    const options = {
      body: kind === "put" ? contentOf(value) : undefined,
      keepalive: false,
      signal: AbortSignal.timeout(timeoutMs),
    };
    const answer = await gateway
      .send(kind.toUpperCase(), path, options)
      .then(async (response) => ({ status: response.status, bytes: Buffer.from(await response.arrayBuffer()) }))
      .catch(() => undefined);
    const isDone = answer?.status === 200 || (kind === "get" && answer?.status === 404);
    // No error is taken as proof that a put has had no effect.
    const ending = isDone ? { outcome: "ok", returnNs: Bun.nanoseconds() } : { outcome: "unknown", returnNs: null };
    const valueId = kind === "put" ? `${value}` : answer?.status === 200 ? valueIn(answer.bytes) : null;
    if (isDone || kind === "put") this.#history.push({ client, kind, path, version: null, valueId, callNs, ...ending });
    return isDone;
  }

  /** Waits until so many further puts have ended, or have been acknowledged. */
  async untilPuts(count: number, how: "ended" | "acknowledged"): Promise<void> {
    const { length } = this.#history;
    const counts = ({ kind, outcome }: RecordedOperation) => kind === "put" && (how === "ended" || outcome === "ok");
    await until(() => this.#history.slice(length).filter(counts).length >= count, `${count} puts have ${how}`);
  }

  /** Waits while the clients go on at a slower pace. */
  async slowly(durationMs: number): Promise<void> {
    this.#isSlow = true;
    await Bun.sleep(durationMs);
    this.#isSlow = false;
  }

  /** Ends the load, and reads every key once more. So a lost write makes the history violate linearizability, too. */
  async check(gateway: S3Caller): Promise<void> {
    await this[Symbol.asyncDispose]();
    for (const path of new Set(this.#history.map(({ path }) => path)))
      expect(await this.#request(gateway, 0, "get", path.slice(BUCKET.length + 2), 12 * REQUEST_MS), path).toBe(true);
    expect(checkHistory(this.#history)).toMatchObject({ verdict: "ok", violations: [] });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#clients);
  }
}
