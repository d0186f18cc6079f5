/** Keeps track of whether a DataNode's database must be wiped after a purge, and runs the steps of pages/unused-bytes.ts. */
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { assert, isOperatingFailure, systemCode } from "../../../core/base/errors.ts";
import type { Log } from "../../../core/ports.ts";
import { syncDirectoryNow } from "../files/directory-sync.ts";
import type { SealingKey } from "../files/sealing-key.ts";
import { WipePass } from "../pages/unused-bytes.ts";
import type { Database, Statement } from "../sqlite/sqlite.ts";

/** How long one step reads pages. Requests wait meanwhile. */
const STEP_MS = 5;

export class DatabaseWipe {
  readonly #database: Database;
  readonly #key: SealingKey | undefined;
  readonly #log: Log | undefined;
  readonly #trees: Statement<[name: string, root: number]>;
  /** This file exists from the beginning of a purge until its wipe has ended. After a crash, the wipe begins again. */
  readonly #note: string;
  #runningPurges = 0;
  /** Whether a purge has ended since the latest pass began. */
  #isDue: boolean;
  #pass: WipePass | undefined;

  constructor(database: Database, key: SealingKey | undefined, log: Log | undefined) {
    this.#database = database;
    this.#key = key;
    this.#log = log;
    this.#trees = database.prepare("SELECT name, rootpage FROM sqlite_schema WHERE rootpage > 0");
    this.#note = `${database.path}-purged`;
    this.#isDue = existsSync(this.#note);
    // This costs no writes, and keeps the bytes of deleted rows out of the pages that other tables take over.
    database.setSecureDelete("FAST");
  }

  get isPurging(): boolean {
    return this.#runningPurges > 0;
  }

  get state(): "done" | "due" | "begun" {
    return this.#pass !== undefined ? "begun" : this.#isDue ? "due" : "done";
  }

  /** See NodeStore.wipeAfter. */
  announce(): () => void {
    this.#runningPurges += 1;
    this.#writeNote();
    return () => {
      this.#runningPurges -= 1;
      this.#isDue = true;
      this.#writeNote();
    };
  }

  /** On a full disk, this may succeed only after the purge. The wipe needs the note only if the process ends first. */
  #writeNote(): void {
    if (existsSync(this.#note)) return;
    try {
      writeFileSync(this.#note, "");
      syncDirectoryNow(dirname(this.#note));
    } catch (error) {
      if (systemCode(error) === "" && !isOperatingFailure(error)) throw error;
    }
  }

  /** The rows that the purges have removed must be deleted by now. */
  begin(): void {
    this.#isDue = false;
    this.#database.setSecureDelete("ON");
    this.#pass = new WipePass(this.#database, this.#key);
  }

  /** No transaction may run until the promise has resolved. `lastSequence` is that of the newest row. */
  async step(lastSequence: number): Promise<"advanced" | "left-damage"> {
    const [database, pass] = [this.#database, this.#pass];
    assert(pass !== undefined, "a wipe has begun");
    await database.applyLog();
    const trees = database
      .reading(() => this.#trees.rows())
      .map(([name, root]) => ({ name, root, lastRowId: name === "accepted" ? lastSequence : undefined }));
    try {
      const { changed, isDone } = pass.advance(trees, STEP_MS);
      await database.replacePages(changed, { isAtomic: this.#key !== undefined });
      if (!isDone) return "advanced";
      await database.emptyLog();
    } catch (error) {
      [this.#pass, this.#isDue] = [undefined, true]; // the pass is ahead of the file
      throw error;
    }
    this.#pass = undefined;
    database.setSecureDelete("FAST");
    if (pass.hasMetDamage)
      this.#log?.warn("damaged pages of the database were not wiped. Run `qdfs scrub`, and purge again", { path: database.path });
    if (!this.#isDue && !this.isPurging) rmSync(this.#note, { force: true });
    return pass.hasMetDamage ? "left-damage" : "advanced";
  }
}
