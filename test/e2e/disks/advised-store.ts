/** A store on a machine of its own, whose owner types the lines that `qdfs doctor` prints. */
import { expect } from "bun:test";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { DoctorFinding } from "../../../src/core/doctor/finding.ts";
import { bytesOf, until } from "../../support/harness.ts";
import { type SpawnedServer, spawnServer } from "../../support/spawn-server.ts";
import { ROOT_ENV, type TestMachine, TestNetwork } from "../machines.ts";

/** With so many files, every disk has some. */
const FILES = 24;

export class AdvisedStore implements AsyncDisposable {
  readonly machine: TestMachine;
  /** What the owner puts in place of the placeholders. */
  readonly words: Record<string, string> = {};
  /** The commands that run the store, in the order of their start. */
  commands: string[] = [];
  readonly #network: TestNetwork;
  readonly #running: SpawnedServer[] = [];
  #token = "";

  private constructor(network: TestNetwork) {
    this.#network = network;
    this.machine = network.machines[0];
  }

  /** Runs the script `before`, starts the commands, and stores files. Paths are relative to the machine's disks. */
  static async create(commands: readonly string[], before = "true"): Promise<AdvisedStore> {
    await using onFailure = new AsyncDisposableStack();
    const store = onFailure.use(new AdvisedStore(await TestNetwork.create(1)));
    const files = join(store.machine.disks, "files");
    mkdirSync(files);
    for (let number = 1; number <= FILES; number += 1)
      writeFileSync(join(files, `file-${number}`), bytesOf(number % 3 === 0 ? 300_000 : 900, number));
    await store.shell(before);
    await store.restart(commands);
    await store.shell("qdfs put -r files /files");
    onFailure.move();
    return store;
  }

  shell(script: string): Promise<string> {
    return this.machine.shell(`${this.#prelude()}${this.#token}qdfs() { ${this.machine.binary} "$@"; }; ${script}`);
  }

  async restart(commands: readonly string[] = this.commands): Promise<void> {
    await this.stop();
    this.commands = [];
    for (const command of commands) await this.start(command);
  }

  async start(command: string): Promise<void> {
    const flags = /^qdfs (server|up) /.test(command) ? "--gateways 1 --no-console --json" : "--json";
    const script = `${this.#prelude()}exec ${command.replace(/^qdfs/, this.machine.binary)} ${flags}`;
    const server = spawnServer<string>([...this.machine.entering, "sh", "-ec", script], {
      env: { PATH: process.env.PATH, ...this.machine.variables, ...ROOT_ENV },
      name: command,
    });
    this.commands.push(command);
    this.#running.push(server);
    const ready = await server.ready;
    if (command.includes("--secure")) this.#token ||= `export QDFS_SUPERNODE=${/qdfs1-[^"]+/.exec(ready)?.[0]}; `;
  }

  async stop(): Promise<void> {
    for (const server of this.#running.splice(0).reverse()) await server[Symbol.asyncDispose]();
  }

  /** Waits for a finding, and types its lines with these beginnings. A line that starts the store becomes its usual command. */
  async follow(kind: string, beginnings: readonly string[]): Promise<void> {
    const linesIn = (findings: readonly DoctorFinding[]) =>
      beginnings.map((start) => findings.find((one) => one.kind === kind)?.fix.find((line) => line.startsWith(start)));
    const findings = await this.#until(`${kind} suggests ${beginnings}`, (all) => linesIn(all).every(Boolean));
    for (const line of linesIn(findings)) await this.type(line);
  }

  async type(line: string): Promise<void> {
    const command = line.split("   # ")[0].replaceAll(/(?<= )[A-Z_]+\d?\b/g, (word) => this.words[word] ?? word);
    // The owner has mounted the new disks. A relative path that does not exist would be refused as a mistyped word.
    for (const disk of command.match(/NEW_DIR\d?/g) ?? []) await this.shell(`mkdir -p ${disk}`);
    if (/^qdfs (server|up) /.test(command)) await this.restart([command]);
    else if (command.startsWith("qdfs datanode ")) await this.start(command);
    else await this.shell(command);
  }

  /** The findings go away, and stay away after a restart. Every file is then intact, and new ones can be stored. */
  async expectCured(...kinds: readonly string[]): Promise<void> {
    const isCured = (findings: readonly DoctorFinding[]) =>
      findings.every(({ kind, severity }) => !kinds.includes(kind) && (severity === "note" || kind === "disk-filling"));
    await this.#until(`${kinds} is gone`, isCured);
    await this.untilBalanced();
    await this.restart();
    await this.#until(`${kinds} is gone after a restart`, isCured);
    expect(await this.shell("rm -rf back; qdfs get -r /files back >&2; diff -r files back")).toBe("");
    await this.shell("qdfs put -r files /more-$$");
  }

  async untilBalanced(): Promise<void> {
    const isBalanced = async () => JSON.parse((await this.shell("qdfs status --json || true")) || "{}").rebalance === null;
    await until(isBalanced, "no data moves any more");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
    await this.#network[Symbol.asyncDispose]();
  }

  #prelude(): string {
    return `cd ${this.#network.mount}; export HOME=$PWD; `;
  }

  async #until(what: string, holds: (findings: readonly DoctorFinding[]) => boolean): Promise<readonly DoctorFinding[]> {
    let last = "";
    const look = async () => {
      last = await this.shell("qdfs doctor --json || true");
      if (process.env.QDFS_SHOW_LOGS) process.stderr.write(`${this.commands[0]}: ${what}? ${last}`);
      const { findings } = JSON.parse(last || "{}");
      return findings !== undefined && holds(findings) && findings;
    };
    return await until(look, what).catch((error) => {
      throw new Error(`${error}\n${last}`);
    });
  }
}
