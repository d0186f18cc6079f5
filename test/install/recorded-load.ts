/** S3 clients that keep writing and reading while a cluster changes, and record a history for the checker. */
import { expect } from "bun:test";
import type { RecordedOperation } from "../../src/verify/check/history.ts";
import { checkHistory } from "../../src/verify/check/linearizability.ts";
import { type Bucket, curl, eventually } from "./shell.ts";

const CLIENTS = 3;
const SHARED_FILES = 4;
const PAUSE_MS = 200;
const PAUSE_AFTER_FAILURE_MS = 2_000;
/** Every fourth object is too large to be stored with its head. */
const PADDING_BYTES = 300_000;

export class RecordedLoad {
  readonly history: RecordedOperation[] = [];
  readonly #run: (commands: string) => Promise<string>;
  readonly #places: () => Promise<readonly Bucket[]>;
  #count = 0;

  /** `run` runs commands where they reach the gateways. `places` returns an empty folder at each gateway that is ready. */
  constructor(run: (commands: string) => Promise<string>, places: () => Promise<readonly Bucket[]>) {
    this.#run = run;
    this.#places = places;
  }

  /** Resolves when some more puts have been acknowledged. */
  async untilMorePuts(): Promise<void> {
    const count = (): number => this.history.filter(({ kind, outcome }) => kind === "put" && outcome === "ok").length;
    const wanted = count() + 20;
    await eventually(async () => expect(count()).toBeGreaterThan(wanted));
  }

  /** Some files are written only once, so that no later put can hide the loss of an earlier one. */
  async during(change: () => Promise<void>): Promise<void> {
    let isDone = false;
    const work = async (client: number): Promise<void> => {
      while (!isDone) {
        const number = this.#count++;
        const path = number % 3 === 0 ? `/once-${number}` : `/shared-${Math.floor(number / 3) % SHARED_FILES}`;
        const isAnswered = number % 3 === 2 ? await this.#get(client, path) : await this.#put(client, path, number);
        await Bun.sleep(isAnswered ? PAUSE_MS : PAUSE_AFTER_FAILURE_MS);
      }
    };
    await Promise.all([change().finally(() => (isDone = true)), ...Array.from({ length: CLIENTS }, (_, client) => work(client))]);
  }

  /** Reads every file once more, and judges the whole history. */
  async check() {
    for (const path of new Set(this.history.map(({ path }) => path)))
      if (!(await this.#get(0, path))) throw new Error(`${path} cannot be read`);
    return checkHistory(this.history);
  }

  async #put(client: number, path: string, number: number): Promise<boolean> {
    const [valueId, callNs] = [`value-${number}`, Bun.nanoseconds()];
    const content = `{ echo ${valueId}; head -c ${number % 4 === 0 ? PADDING_BYTES : 0} /dev/zero; }`;
    const said = await this.#request((place) => `${content} | ${curl(place)} -X PUT --data-binary @- ${place.url}${path}`);
    const end = said === undefined ? { outcome: "unknown", returnNs: null } : { outcome: "ok", returnNs: Bun.nanoseconds() };
    this.history.push({ client, kind: "put", path, version: null, valueId, callNs, ...end });
    return said !== undefined;
  }

  async #get(client: number, path: string): Promise<boolean> {
    const callNs = Bun.nanoseconds();
    // curl exits with 22 after an error status.
    const said = await this.#request((place) => `${curl(place)} ${place.url}${path} | tr -d '\\0' || [ $? = 22 ]`);
    const valueId = said?.includes("<Code>NoSuchKey</Code>") ? null : /^value-\d+(?=\n$)/.exec(said ?? "")?.[0];
    if (valueId === undefined) return false;
    this.history.push({ client, kind: "get", path, version: null, valueId, callNs, returnNs: Bun.nanoseconds(), outcome: "ok" });
    return true;
  }

  /** Undefined: the request has failed, or no gateway is ready. */
  async #request(command: (place: Bucket) => string): Promise<string | undefined> {
    try {
      const places = await this.#places();
      return await this.#run(command(places[Math.floor(Math.random() * places.length)]));
    } catch {
      return undefined;
    }
  }
}
