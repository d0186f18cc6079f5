/** Performs one step on a machine, and writes into the ledger what was asked and answered. */

import type { Client } from "../../../client/client.ts";
import { CLAIM_WATCHED_MS } from "../../../client/files/rename-steps.ts";
import { sleep } from "../../../core/base/concurrency/sleep.ts";
import { assert, codeOf } from "../../../core/base/errors.ts";
import { type Errno, MountError } from "../../../frontends/mount/errors.ts";
import type { Descriptor } from "../kernel/descriptor.ts";
import { type ModelKernel, rethrowBug } from "../kernel/kernel.ts";
import { Program } from "../kernel/program.ts";
import { DIRECTORY } from "../operations.ts";
import type { Change, Ledger } from "./ledger.ts";
import type { Machine } from "./machine.ts";
import { childOf, lineOf, type Step, textOf } from "./steps.ts";

type Ending = Exclude<Change["outcome"], "unknown">;

const ABSENT = { absent: true } as const;

/** A write has failed, so the file has only a part of what its program meant to write. */
export class BrokenOffWrite {
  readonly error: MountError;

  constructor(error: MountError) {
    this.error = error;
  }
}

abstract class Performance {
  protected readonly step: Step;
  protected readonly machine: Machine;
  protected readonly ledger: Ledger;

  constructor(step: Step, machine: Machine, ledger: Ledger) {
    this.step = step;
    this.machine = machine;
    this.ledger = ledger;
  }

  /** Resolves with a few words for the trace. Rejects with any failure that is not an answer to the step. */
  abstract run(): Promise<string>;

  protected begin(
    kind: Change["kind"],
    more: Partial<Pick<Change, "step" | "name" | "text" | "precondition" | "base" | "callNs">> = {},
  ): Change {
    const { step, machine, ledger } = this;
    return ledger.begin({ step, host: machine.host.name, kind, name: step.name, text: undefined, ...more });
  }

  /** Records the outcome of a change from the result of its call. `answers` maps the expected errors to outcomes. */
  protected async settle(
    change: Change,
    call: Promise<unknown>,
    answers: Readonly<Record<string, Ending>> = {},
  ): Promise<Ending> {
    const ending = await this.answer(call, answers);
    this.ledger.end(change, ending);
    return ending;
  }

  protected async answer(call: Promise<unknown>, answers: Readonly<Record<string, Ending>>): Promise<Ending> {
    try {
      await call;
      return "ok";
    } catch (error) {
      const ending = answers[error instanceof MountError ? error.errno : (codeOf(error) ?? "")];
      if (ending === undefined) throw error;
      return ending;
    } finally {
      await this.machine.alive();
    }
  }

  protected async reading(read: () => Promise<Uint8Array>): Promise<string> {
    const { step, machine, ledger } = this;
    const [callNs, { notices }] = [ledger.moment(), machine];
    let text: string | undefined;
    const call = read().then((bytes) => {
      text = Buffer.from(bytes).toString("latin1");
    });
    await this.answer(call, { ENOENT: "not-found", NOT_FOUND: "not-found" });
    const hasFollowed = machine.notices !== notices;
    ledger.readings.push({ step, host: machine.host.name, text, hasFollowed, callNs, returnNs: ledger.moment() });
    return text === undefined
      ? "nothing"
      : `${text.length} bytes, ${JSON.stringify(text.slice(0, 12))}…${JSON.stringify(text.slice(-12))}`;
  }
}

/** Performs a step through the client library. Steps that only mounts can do are replaced by reads. */
export class PlainPerformance extends Performance {
  readonly #client: Client;

  constructor(step: Step, machine: Machine, ledger: Ledger, client: Client) {
    super(step, machine, ledger);
    this.#client = client;
  }

  async run(): Promise<string> {
    const client = this.#client;
    const { kind, name, index, sizeBytes } = this.step;
    const path = `${DIRECTORY}/${name}`;
    switch (kind) {
      case "write":
      case "save": {
        const text = textOf(index, sizeBytes);
        return await this.settle(this.begin("put", { text }), client.put(path, Buffer.from(text)));
      }
      case "lock":
      case "lock-by-rename": {
        const change = this.begin("put", { precondition: ABSENT });
        return await this.settle(change, client.put(path, Buffer.alloc(0), { ifAbsent: true }), { ALREADY_EXISTS: "exists" });
      }
      case "unlink":
      case "unlock":
        return await this.settle(this.begin("rm"), client.remove(path), { NOT_FOUND: "not-found" });
      case "mkdir":
      case "rmdir":
      case "take":
        return "left out";
      default:
        return await this.reading(async () => (await client.read(path)).bytes);
    }
  }
}

export class MountedPerformance extends Performance {
  readonly #kernel: ModelKernel;
  readonly #program: Program;

  constructor(step: Step, machine: Machine, ledger: Ledger, kernel: ModelKernel) {
    super(step, machine, ledger);
    this.#kernel = kernel;
    this.#program = new Program(kernel, { pid: step.client });
  }

  async run(): Promise<string> {
    const { machine, step } = this;
    const program = this.#program;
    const { kind, name, choice } = step;
    const remove = (call: () => Promise<void>) => this.settle(this.begin("rm"), call(), { ENOENT: "not-found" });
    const create = (call: () => Promise<void>) =>
      this.settle(this.begin("put", { precondition: ABSENT }), call(), { EEXIST: "exists" });
    switch (kind) {
      case "write":
        return await machine.locked(name, () => this.#write());
      case "save":
        return await machine.locked(name, () => this.#save(true));
      case "unlink":
        return await machine.locked(name, () => remove(() => program.unlink(name)));
      case "patch":
        return await machine.locked(name, () => this.#patch());
      case "append":
        return await this.#append();
      case "read":
        return await this.reading(() => this.#read());
      case "lock":
        return await create(async () => await (await program.open(name, "wx")).close());
      case "lock-by-rename":
        return await this.#save(false);
      case "unlock":
        return await remove(() => program.unlink(name));
      case "mkdir":
        return await create(() => program.mkdir(name));
      case "rmdir":
        return await remove(() => program.rmdir(name));
      case "take":
        return await this.#take();
      case "list":
        return await this.#list();
      case "stat":
        return await this.answer(program.stat(name), { ENOENT: "not-found" });
      case "chmod":
        // ESTALE: the file was replaced during both tries.
        return await this.answer(program.setAttributes(name, { mode: choice < 0.5 ? 0o600 : 0o644 }), {
          ENOENT: "not-found",
          ESTALE: "failed",
        });
      case "forget":
        this.#kernel.dropCaches();
        return "ok";
    }
  }

  #hold(): Promise<void> {
    const { holdMs } = this.step;
    return holdMs === 0 ? Promise.resolve() : sleep(this.machine.proc.timers, holdMs);
  }

  /** Some readers keep the file open for a while. */
  #read(): Promise<Buffer> {
    return this.#program.withFile(this.step.name, "r", async (file) => {
      const content = await file.readAll();
      await this.#hold();
      return content;
    });
  }

  /** Writes, waits and closes. Sometimes it syncs first. */
  async #finish(file: Descriptor, write: () => Promise<void>): Promise<void> {
    await write().catch((error) => {
      throw new BrokenOffWrite(rethrowBug(error));
    });
    await this.#hold();
    const failure = this.step.index % 5 === 0 ? await file.sync().catch(rethrowBug) : undefined;
    await file.close();
    if (failure !== undefined) throw failure;
  }

  /**
   * Opens the file, and lets a child process write to it and exit. Its close makes a version, which the parent's own replaces.
   * Undefined: the child has lost a conflict, and the file is closed.
   */
  async #openWithChild(how: "w" | "a", content: (writer: number, sizeBytes: number) => string): Promise<Descriptor | undefined> {
    const step = childOf(this.step);
    const text = content(step.index, step.sizeBytes);
    const change = this.begin("put", { step, text });
    const file = await this.#program.open(step.name, how);
    const inherited = file.fork(step.client);
    let ending: Ending | undefined;
    try {
      ending = await this.settle(
        change,
        this.#finish(inherited, () => inherited.write(text)),
        how === "w" ? { ESTALE: "conflict" } : {},
      );
    } catch (error) {
      if (!(error instanceof BrokenOffWrite)) await file.close().catch(rethrowBug);
      throw error;
    }
    if (ending === "ok") return file;
    await file.close().catch(rethrowBug);
    return undefined;
  }

  /**
   * Writes a file in two pieces, possibly out of order. Sometimes it begins as a shell does for `> file`, or with a child
   * process.
   */
  async #write(): Promise<Ending> {
    const { name, index, sizeBytes, choice } = this.step;
    const text = textOf(index, sizeBytes);
    const change = this.begin("put", { text });
    const hasChild = index % 7 < 2;
    const file = await (hasChild ? this.#openWithChild("w", textOf) : this.#program.open(name, "w"));
    if (file === undefined) {
      this.ledger.end(change, "failed");
      return "conflict";
    }
    const cut = Math.floor(choice * sizeBytes);
    const pieces = [() => file.write(text.slice(0, cut), 0), () => file.write(text.slice(cut), cut)];
    const write = async (): Promise<void> => {
      if (hasChild) await file.truncate(0);
      if (index % 3 === 0) await file.dup().close();
      // A program that is started meanwhile closes the descriptor, and has written nothing.
      if (index % 3 === 1) await file.fork(childOf(this.step).client).close();
      for (const piece of index % 4 === 0 ? pieces.toReversed() : pieces) await piece();
    };
    return await this.settle(change, this.#finish(file, write), { ESTALE: "conflict" });
  }

  async #append(): Promise<Ending> {
    const { name, index, sizeBytes } = this.step;
    const text = lineOf(index, sizeBytes);
    const change = this.begin("put", { text });
    const file = await (index % 7 < 2 ? this.#openWithChild("a", lineOf) : this.#program.open(name, "a"));
    assert(file !== undefined, "an append has no conflicts");
    return await this.settle(
      change,
      this.#finish(file, () => file.write(text)),
    );
  }

  /** Reads the file, perhaps changes its size, and writes somewhere in it or beyond its end. */
  async #patch(): Promise<Ending> {
    const { step, ledger, machine } = this;
    const { name, index, sizeBytes, choice } = step;
    const callNs = ledger.moment();
    const file = await this.#program.open(name, "r+");
    const read = await file.readAll().catch(async (error) => {
      await file.close();
      throw error;
    });
    const base = read.toString("latin1");
    ledger.readings.push({ step, host: machine.host.name, text: base, hasFollowed: false, callNs, returnNs: ledger.moment() });
    const keptBytes = index % 4 === 0 ? sizeBytes : base.length;
    const offset = Math.floor(choice * (keptBytes + 40));
    const piece = `[${textOf(index, sizeBytes / 2)}]`;
    const kept = base.slice(0, keptBytes).padEnd(keptBytes, "\0");
    const text = kept.slice(0, offset).padEnd(offset, "\0") + piece + kept.slice(offset + piece.length);
    const write = async (): Promise<void> => {
      if (keptBytes !== base.length) await file.truncate(keptBytes);
      await file.write(piece, offset);
    };
    return await this.settle(this.begin("put", { text, base, callNs }), this.#finish(file, write), { ESTALE: "conflict" });
  }

  /** Writes a temporary file, and renames it. */
  async #save(mayReplace: boolean): Promise<Ending> {
    const { index, sizeBytes } = this.step;
    const [temporary, text] = [`temporary-${index}`, textOf(index, sizeBytes)];
    const made = this.begin("put", { name: temporary });
    const file = await this.#program.open(temporary, "wx");
    await this.settle(
      made,
      this.#finish(file, () => file.write(text)),
    );
    return await this.#rename(temporary, this.begin("put", mayReplace ? { text } : { precondition: ABSENT }));
  }

  #take(): Promise<Ending> {
    const { name, index } = this.step;
    return this.#rename(name, this.begin("put", { name: `${name}-taken-${index}` }));
  }

  async #rename(from: string, put: Change): Promise<Ending> {
    const { ledger, step } = this;
    const { clock } = this.machine.proc;
    const startedMs = clock.monotonicMs();
    const removal = this.begin("rm", { name: from });
    const answers: Partial<Record<Errno, Ending>> =
      step.kind === "take" ? { ENOENT: "not-found" } : put.precondition ? { EEXIST: "exists" } : {};
    const ending = await this.answer(this.#program.rename(from, put.name, put.precondition === undefined), answers);
    // Other mounts consider a mover dead if it is delayed for this long. The move may then leave a second copy (P47).
    if (step.kind === "take" && clock.monotonicMs() - startedMs >= CLAIM_WATCHED_MS) return ending;
    ledger.end(removal, ending === "exists" ? "failed" : ending);
    ledger.end(put, ending === "not-found" ? "failed" : ending);
    return ending;
  }

  async #list(): Promise<string> {
    const { step, ledger } = this;
    const callNs = ledger.moment();
    const names = await this.#program.readdir();
    ledger.listings.push({ step, names, callNs, returnNs: ledger.moment() });
    return names.join(" ");
  }
}
