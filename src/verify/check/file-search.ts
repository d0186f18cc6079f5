/**
 * Decides whether the operations on one file are linearizable (Herlihy and Wing 1990). They are if there is an order that
 * explains every answer and respects real time: an operation that returned before another was called comes first. The search is
 * that of Wing and Gong (1993) with the memoization of Lowe (2017): if a set of placed operations was tried once with some state
 * of the file, it is not tried again with this state.
 *
 * Three things make it fast here:
 * - An observation that fits is placed at once and stays. It changes nothing, and no unplaced operation had returned before it.
 *   So it would fit here whatever follows.
 * - Versions have no gaps. So after version v only the change that reported version v + 1 can follow, and not before all answers
 *   that belong to version v are placed (`claims.ts`). Without unknown outcomes, there is nothing to choose.
 * - Identical open changes are tried as one (`open-changes.ts`).
 */
import { Claims } from "./claims.ts";
import type { RecordedOperation } from "./history.ts";
import { agrees, answers, applyChange, ERASED, type FileState, NEVER_WRITTEN, roleOf, versionOf } from "./model.ts";
import { OpenChanges } from "./open-changes.ts";
import { UnplacedOperations } from "./unplaced.ts";

export interface SearchOptions {
  readonly keptVersions: number;
  readonly tombstonesErased: boolean;
  /** Maximum number of steps, not counting one per operation. Then the search gives up. */
  readonly stepsMax: number;
  /** Maximum size of the remembered keys, in characters. After that, the search continues but remembers no more. */
  readonly memoryMax: number;
}

export interface SearchResult {
  readonly found: "order" | "no order" | "gave up";
  /** Number of search steps, not counting one per operation. */
  readonly steps: number;
}

export function searchOrder(operations: readonly RecordedOperation[], options: SearchOptions): SearchResult {
  return new FileSearch(operations, options).run();
}

/** A possible next step and the state after it. With neither `required` nor `group`, a tombstone was erased. */
interface Choice {
  readonly state: FileState;
  readonly required?: number;
  readonly group?: number;
}

interface Fork {
  readonly choices: readonly Choice[];
  /** Length of the trail before the first choice. */
  readonly mark: number;
  tried: number;
}

/** While alternatives are left, a state is remembered once per this many versions, even if only one step is possible. */
const REMEMBER_EVERY = 8;

class FileSearch {
  readonly #options: SearchOptions;
  readonly #unplaced: UnplacedOperations;
  readonly #open: OpenChanges;
  /** Undefined if version numbers may restart or go back. */
  readonly #claims: Claims | undefined;
  readonly #erases: boolean;
  readonly #discards: boolean;
  /** Versions that are requested by number. Their contents affect what can follow. */
  readonly #askedFor: readonly number[];
  readonly #trail: Choice[] = [];
  readonly #forks: Fork[] = [];
  readonly #tried = new Set<string>();
  /** Steps that are not counted, because each operation must be placed once. */
  readonly #free: number;
  #memory = 0;
  #steps = 0;

  constructor(operations: readonly RecordedOperation[], options: SearchOptions) {
    this.#options = options;
    const roles = operations.map(roleOf);
    const open = operations.filter((_, index) => roles[index] === "open");
    this.#unplaced = new UnplacedOperations(
      operations.filter((_, index) => roles[index] === "change" || roles[index] === "observation"),
    );
    const required = this.#unplaced.operations;
    this.#erases = options.tombstonesErased && operations.some(({ kind }) => kind === "rm");
    this.#discards = operations.some(({ kind }) => kind === "discard");
    this.#claims = this.#erases || this.#discards ? undefined : new Claims(required, open);
    this.#open = new OpenChanges(open, valuesRead(operations), this.#claims);
    this.#free = operations.length;
    this.#askedFor = [...new Set(operations.flatMap(({ of }) => (of === undefined ? [] : [of])))].sort((a, b) => a - b);
  }

  run(): SearchResult {
    const result = (found: SearchResult["found"]) => ({ found, steps: Math.max(0, this.#steps - this.#free) });
    if (this.#claims?.contradictory) return result("no order");
    let state = NEVER_WRITTEN;
    for (;;) {
      this.#placeObservations(state);
      if (this.#unplaced.count === 0) return result("order");
      if (this.#steps > this.#free + this.#options.stepsMax) return result("gave up");
      const choices = this.#choices(state);
      const mark = this.#trail.length;
      if (choices.length > 0 && !this.#seen(state, choices)) this.#forks.push({ choices, mark, tried: 0 });
      const next = this.#nextChoice();
      if (next === undefined) return result("no order");
      this.#follow(next);
      state = next.state;
    }
  }

  #placeObservations(state: FileState): void {
    const { operations } = this.#unplaced;
    for (let index = this.#unplaced.first(); index !== undefined; index = this.#unplaced.after(index)) {
      const operation = operations[index];
      if (operation === undefined || roleOf(operation) !== "observation") continue;
      if (agrees(state, operation, this.#options.keptVersions)) this.#follow({ state, required: index });
    }
  }

  #choices(state: FileState): readonly Choice[] {
    const version = state.last + 1;
    if (this.#claims !== undefined) {
      if (this.#claims.owedAt(state.version) > 0) return [];
      const maker = this.#claims.makerOf(version);
      if (maker !== undefined) return this.#unplaced.mayBePlaced(maker) ? this.#done(state, maker) : [];
    }
    const choices: Choice[] = [];
    for (let index = this.#unplaced.first(); index !== undefined; index = this.#unplaced.after(index)) {
      choices.push(...this.#done(state, index));
    }
    const horizonNs = this.#unplaced.horizonNs();
    for (const group of this.#open.groupsFor(version)) {
      const operation = this.#open.candidate(group, horizonNs);
      if (operation === undefined || this.#claims?.allows(version, operation) === false) continue;
      const after = applyChange(state, operation);
      if (after !== undefined) choices.push({ state: after, group });
    }
    const isEmpty = state.version === 0 && state.last > 0; // all versions were discarded
    if ((this.#erases && !state.live && state.version > 0) || isEmpty) choices.push({ state: ERASED });
    return choices;
  }

  /** The state after this change, if it is possible in `state` and explains the answer. */
  #done(state: FileState, index: number): readonly Choice[] {
    const operation = this.#unplaced.operations[index];
    if (operation === undefined || roleOf(operation) !== "change") return [];
    const after = applyChange(state, operation);
    return after !== undefined && answers(after, operation) ? [{ state: after, required: index }] : [];
  }

  /** Goes back to the last fork and returns its next untried choice. */
  #nextChoice(): Choice | undefined {
    const fork = this.#forks.at(-1);
    if (fork === undefined) return undefined;
    this.#goBack(fork.mark);
    const choice = fork.choices[fork.tried++];
    if (fork.tried === fork.choices.length) this.#forks.pop();
    return choice;
  }

  #follow(choice: Choice): void {
    this.#steps++;
    this.#trail.push(choice);
    if (choice.group !== undefined) this.#open.take(choice.group);
    if (choice.required === undefined) return;
    this.#unplaced.place(choice.required);
    const operation = this.#unplaced.operations[choice.required];
    if (operation !== undefined) this.#claims?.placed(operation);
  }

  #goBack(mark: number): void {
    while (this.#trail.length > mark) {
      const choice = this.#trail.pop();
      if (choice?.group !== undefined) this.#open.putBack(choice.group);
      if (choice?.required === undefined) continue;
      this.#unplaced.unplace(choice.required);
      const operation = this.#unplaced.operations[choice.required];
      if (operation !== undefined) this.#claims?.unplaced(operation);
    }
  }

  /** True if this was tried before, without success. Otherwise remembers it, if it may occur again. */
  #seen(state: FileState, choices: readonly Choice[]): boolean {
    const mayComeAgain = choices.length > 1 || (this.#forks.length > 0 && state.version % REMEMBER_EVERY === 0);
    if (!mayComeAgain) return false;
    const key = `${this.#unplaced.key()}|${this.#open.key()}|${this.#stateKey(state)}`;
    if (this.#tried.has(key)) return true;
    if (this.#memory + key.length <= this.#options.memoryMax) {
      this.#memory += key.length;
      this.#tried.add(key);
    }
    return false;
  }

  #stateKey(state: FileState): string {
    if (this.#discards) return JSON.stringify(state); // any version may become current again
    const past = this.#askedFor.map((version) => {
      const then = versionOf(state, version);
      return then === undefined ? "" : `${then.live} ${then.valueId}`;
    });
    return JSON.stringify([state.version, state.live, state.valueId, ...past]);
  }
}

function valuesRead(operations: readonly RecordedOperation[]): ReadonlySet<string> {
  const values = new Set<string>();
  for (const { kind, valueId } of operations) if (kind !== "put" && valueId !== null) values.add(valueId);
  return values;
}
