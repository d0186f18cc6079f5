/**
 * What a layout promises while as many disks are down as it allows (P73, P74). Listings are complete, settings are read although
 * they were being changed, and writes work if W replicas are left. Otherwise they are refused, and the old files stay readable.
 */

import type { Client } from "../../client/client.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { ignoreFailure, isOperatingFailure, messageOf } from "../../core/base/errors.ts";
import { mirrorName } from "../../core/base/register-name.ts";
import type { SimCluster } from "./cluster.ts";
import type { Faults } from "./faults.ts";
import { DIRECTORY, listAll } from "./operations.ts";
import type { Plan } from "./plan.ts";
import type { Recorder } from "./recorder.ts";
import type { Violations } from "./violation.ts";

/** Files that nobody writes when the disks fail, with their sizes in bytes. One is inline, and the other has chunks. */
const QUIET: ReadonlyMap<string, number> = new Map([
  ["/quiet/small", 20],
  ["/quiet/large", 512],
]);
const SETTING = mirrorName("/quiet");
/** By then, the replicas have stored their chosen marks. */
const MARKS_STORED_MS = 3_000;
/** By then, all servers have noticed the outage, and those that restart serve again. */
const NOTICED_MS = 6_000;
const CHANGE_PAUSE_MS = 30;
const TIMEOUT_MS = 60_000;

interface OutageCheckParts {
  readonly cluster: SimCluster;
  readonly plan: Plan;
  readonly faults: Faults;
  readonly recorder: Recorder;
  readonly violations: Violations;
}

export class OutageCheck {
  readonly #parts: OutageCheckParts;
  /** The number of acknowledged changes of the setting. Each stores its own number. */
  #changes = 0;

  /** Writes the quiet files, and begins to change the setting until the outage strikes. */
  constructor(parts: OutageCheckParts) {
    this.#parts = parts;
    this.#withClient("client-quiet", async (client) => {
      for (const [path, sizeBytes] of QUIET) await client.put(path, new Uint8Array(sizeBytes));
      await client.put(SETTING, Buffer.from("0"));
    });
    parts.cluster.runtime.advance(MARKS_STORED_MS);
    parts.cluster.startClient("client-setting", (client) => client && void this.#changeSetting(client).catch(ignoreFailure));
  }

  /** Call this before the faults end. It does nothing in a shortened run that lacks the outage. */
  check(): void {
    const { cluster, plan } = this.#parts;
    if (plan.faults.length === 0) return;
    cluster.runtime.advanceUntil(() => this.#hasStruck, TIMEOUT_MS);
    cluster.runtime.advance(NOTICED_MS);
    this.#withClient("client-outage", async (client) => {
      await this.#checkSetting(client);
      await this.#checkWrites(client);
      await this.#checkListing(client);
    });
  }

  get #hasStruck(): boolean {
    return this.#parts.faults.counts.has("outage");
  }

  get #canWrite(): boolean {
    const { r, w } = this.#parts.plan.shape;
    return r >= w;
  }

  async #changeSetting(client: Client): Promise<void> {
    const { cluster, plan } = this.#parts;
    while (plan.faults.length > 0 && !this.#hasStruck) {
      await client.put(SETTING, Buffer.from(`${this.#changes + 1}`));
      this.#changes += 1;
      await sleep(cluster.runtime.timers, CHANGE_PAUSE_MS);
    }
  }

  async #checkSetting(client: Client): Promise<void> {
    const acknowledged = this.#changes;
    const read = Number(Buffer.from((await client.read(SETTING)).bytes).toString());
    if (read < acknowledged) this.#found(`the setting has change ${read}, although ${acknowledged} was acknowledged`);
  }

  async #checkWrites(client: Client): Promise<void> {
    for (const [path, sizeBytes] of QUIET) {
      const put = client.put(path, new Uint8Array(sizeBytes).fill(1));
      await (this.#canWrite ? put : put.catch(ignoreFailure));
      const [first] = (await client.read(path)).bytes;
      if (first !== (this.#canWrite ? 1 : 0)) this.#found(`${path} has the wrong content after a put`);
    }
  }

  /** The checker of the history judges the entries. */
  async #checkListing(client: Client): Promise<void> {
    const { recorder } = this.#parts;
    const callNs = recorder.moment();
    const { entries, incomplete } = await listAll(client);
    recorder.listing({ client: 0, path: DIRECTORY, callNs, entries, complete: incomplete === "" });
    if (incomplete !== "") this.#found(`a listing is incomplete: ${incomplete}`);
    if (this.#canWrite) for (const { path } of entries) await client.versions(path);
  }

  #withClient(name: string, work: (client: Client) => Promise<void>): void {
    const { cluster, violations } = this.#parts;
    let isDone = false;
    const run = async (client: Client): Promise<void> => {
      try {
        await work(client);
      } catch (error) {
        if (isOperatingFailure(error)) this.#found(messageOf(error));
        else violations.found("bug", `${name} ended with ${messageOf(error)}`);
      }
      isDone = true;
    };
    cluster.startClient(name, (client) => client && void run(client));
    if (!cluster.runtime.advanceUntil(() => isDone, TIMEOUT_MS)) this.#found(`${name} has not finished`);
  }

  #found(what: string): void {
    this.#parts.violations.found("availability", `while the layout promises to serve, ${what}`);
  }
}
