/**
 * Clients that stay connected, whatever happens to the servers, and constantly write and read a few files. Versions only rise, so
 * answers are easy to check. A strong read shows at least the highest version that any client knew before the read began. A write
 * creates a higher version. A version has one content.
 */

import { type Client, connect } from "../../src/client/connect.ts";
import { codeOf } from "../../src/core/base/errors.ts";

const OPERATION_MS = 8_000;
/** Pause between a client's operations, which leaves processor time for the servers. */
const PAUSE_MS = 25;

interface Told {
  readonly version: number;
  readonly text: string;
}

export class RegisterLoad {
  readonly #clients: readonly Client[];
  readonly #paths: readonly string[];
  /** The highest version that any client knows, by path. */
  readonly #told = new Map<string, number>();
  /** The content of each version, by path and version. */
  readonly #texts = new Map<string, string>();
  readonly #running: Promise<void>[] = [];
  #begun = 0;
  #over = false;
  /** Wrong answers, one sentence each. */
  readonly wrong: string[] = [];
  writes = 0;
  reads = 0;

  static async begin(addresses: readonly string[], clients = 3, files = 4): Promise<RegisterLoad> {
    const timeoutMs = OPERATION_MS;
    const connected = await Promise.all(Array.from({ length: clients }, () => connect({ addresses, cacheDir: null, timeoutMs })));
    const load = new RegisterLoad(connected, files);
    await Promise.all(load.#paths.map((path, at) => load.#write(connected[at % clients] ?? connected[0], path)));
    // All clients connect to all replicas before anything happens.
    for (const client of connected) for (const path of load.#paths) for (let n = 0; n < 4; n += 1) await load.#read(client, path);
    connected.forEach((client, at) => void load.#running.push(load.#run(client, at)));
    return load;
  }

  private constructor(clients: readonly Client[], files: number) {
    this.#clients = clients;
    this.#paths = Array.from({ length: files }, (_, at) => `/load/${at}`);
  }

  /** Resolves when this many more writes have been acknowledged. */
  async moreWrites(count: number): Promise<void> {
    for (const until = this.writes + count; this.writes < until && !this.#over;) await Bun.sleep(20);
  }

  /**
   * Ends the load. Then every client reads every file once more, and one client reads all kept versions. No read may fail now.
   */
  async end(): Promise<void> {
    await this.#stop();
    for (const path of this.#paths) await this.#readVersions(path);
    for (const client of this.#clients) {
      for (const path of this.#paths) if (!(await this.#read(client, path))) this.wrong.push(`${path} cannot be read at the end`);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#stop();
    await Promise.all(this.#clients.map((client) => client.close()));
  }

  async #stop(): Promise<void> {
    this.#over = true;
    await Promise.all(this.#running);
  }

  async #run(client: Client, at: number): Promise<void> {
    for (let turn = at; !this.#over; turn += 1) {
      const path = this.#paths[turn % this.#paths.length] ?? "/load/0";
      await (turn % 3 === 0 ? this.#write(client, path) : this.#read(client, path));
      await Bun.sleep(PAUSE_MS);
    }
  }

  async #write(client: Client | undefined, path: string): Promise<void> {
    this.#begun += 1;
    const text = `${path} ${this.#begun}`;
    const least = this.#least(path) + 1;
    const version = await this.#unlessAway(path, async () => (await client?.put(path, new TextEncoder().encode(text)))?.version);
    if (version === undefined) return;
    this.writes += 1;
    this.#judge("written", path, least, { version, text });
  }

  /** False if it failed. */
  async #read(client: Client, path: string): Promise<boolean> {
    const least = this.#least(path);
    const told = await this.#unlessAway(path, async () => {
      const { version, bytes } = await client.read(path);
      return { version: version.version, text: new TextDecoder().decode(bytes) };
    });
    if (told === undefined) return false;
    this.reads += 1;
    this.#judge("read", path, least, told);
    return true;
  }

  /** Undefined if it failed, which may happen while servers are away. */
  async #unlessAway<Result>(path: string, run: () => Promise<Result>): Promise<Result | undefined> {
    try {
      return await run();
    } catch (error) {
      const code = codeOf(error);
      if (code === undefined) throw error;
      if (code === "NOT_FOUND") this.wrong.push(`${path} was not found, and nobody has deleted it`);
      return undefined;
    }
  }

  async #readVersions(path: string): Promise<void> {
    const [client] = this.#clients;
    if (client === undefined) return;
    for (const { version } of await client.versions(path)) {
      const { bytes } = await client.read(path, { version });
      this.#judge("read", path, version, { version, text: new TextDecoder().decode(bytes) });
    }
  }

  #least(path: string): number {
    return this.#told.get(path) ?? 0;
  }

  #judge(done: "read" | "written", path: string, least: number, { version, text }: Told): void {
    const name = `${path}@${version}`;
    if (version < least) this.wrong.push(`${name} was ${done} when it had to be version ${least} at least`);
    const before = this.#texts.get(name) ?? text;
    if (before !== text) this.wrong.push(`${name} is "${before}" and "${text}"`);
    this.#texts.set(name, text);
    this.#told.set(path, Math.max(version, this.#least(path)));
  }
}
