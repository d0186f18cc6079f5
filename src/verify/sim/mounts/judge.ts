/**
 * Checks the guarantees of a mount. Opens and closes, exclusive creations, removals and renames go to the linearizability checker
 * as gets, puts and removals of registers. Everything else is checked here. As on a local disk, a program may see what another
 * program on the same mount is still writing, so such a read is checked less strictly.
 */
import type { Violations } from "../violation.ts";
import type { Change, Ledger, ObservedListing, ObservedRead } from "./ledger.ts";
import { filesOfJob, LOG, type Step, TABLE } from "./steps.ts";

type Span = Pick<Change, "callNs" | "returnNs">;

export class Judge {
  readonly #ledger: Ledger;
  readonly #violations: Violations;
  /** The content of every file when all is over. */
  readonly #files: ReadonlyMap<string, string>;
  readonly #changes: ReadonlyMap<string, readonly Change[]>;

  constructor(ledger: Ledger, violations: Violations, files: ReadonlyMap<string, string>) {
    this.#ledger = ledger;
    this.#violations = violations;
    this.#files = files;
    this.#changes = Map.groupBy(ledger.changes, ({ name }) => name);
  }

  /** `keepsVersions`: a file that is replaced stays as an earlier version. */
  check(keepsVersions: boolean): void {
    const { changes, readings, listings } = this.#ledger;
    for (const change of changes) if (change.name !== LOG) this.#record(change);
    for (const reading of readings) {
      if (reading.step.name === LOG) this.#checkLogReading(reading);
      else this.#checkReading(reading);
    }
    for (const listing of listings) this.#checkListing(listing);
    const wrong = validateLog(this.#files.get(LOG) ?? "", this.#of(LOG));
    if (wrong !== undefined) this.#violations.found("append", wrong);
    this.#checkTable();
    this.#checkConflicts(keepsVersions);
    this.#checkJobs();
  }

  #of(name: string): readonly Change[] {
    return this.#changes.get(name) ?? [];
  }

  #record({ step, kind, name, text, precondition, outcome, callNs, returnNs }: Change): void {
    const isRefused = outcome === "exists" || outcome === "not-found" || outcome === "version-differs";
    this.#ledger.record({
      client: step.client,
      kind,
      path: name,
      version: null,
      valueId: text === undefined ? null : `v${step.index}`,
      callNs,
      returnNs: outcome === "unknown" ? null : returnNs,
      outcome: outcome === "ok" || outcome === "unknown" ? outcome : "fail",
      ...(precondition && { precondition }),
      ...(isRefused && { refusal: outcome }),
    });
  }

  /** The changes that programs on the same mount were making during a reading. */
  #beside(reading: ObservedRead): readonly Change[] {
    const isBeside = (change: Change): boolean => change.host === reading.host && change.step !== reading.step;
    return this.#of(reading.step.name).filter((change) => isBeside(change) && isOpenFile(change) && overlap(change, reading));
  }

  /** A read must return the content of exactly one close, never a mixture. */
  #checkReading(reading: ObservedRead): void {
    const { step, text, hasFollowed, callNs, returnNs } = reading;
    const beside = this.#beside(reading);
    const writer = this.#of(step.name).find((change) => text !== undefined && change.text === text);
    if (text !== undefined && (writer === undefined || beside.includes(writer))) {
      const words = (): string => `${describe(step)} read ${JSON.stringify(text)}, which nobody has written`;
      this.#violations.check(hasFollowed || beside.length > 0, "content", words);
      return;
    }
    const valueId = writer === undefined ? null : `v${writer.step.index}`;
    const { client, name: path } = step;
    this.#ledger.record({ client, kind: "get", path, version: null, valueId, callNs, returnNs, outcome: "ok" });
  }

  #checkLogReading(reading: ObservedRead): void {
    const { step, text = "", hasFollowed, callNs } = reading;
    const missed = this.#of(LOG).find((one) => one.outcome === "ok" && one.returnNs < callNs && !text.includes(one.text ?? ""));
    if (missed !== undefined)
      this.#violations.found("append", `${describe(step)} lacks the line of ${describe(missed.step)}, which was closed before`);
    if (this.#beside(reading).length > 0) return;
    const isWhole = hasFollowed || text === "" || text.endsWith("\n");
    const words = (): string => `${describe(step)} read ${JSON.stringify(text)}, which are not the first lines of the log`;
    this.#violations.check(isWhole && (this.#files.get(LOG) ?? "").startsWith(text), "append", words);
  }

  /** An in-place change whose close has returned must never be overwritten by a change that did not see it. */
  #checkTable(): void {
    const byText = new Map(this.#of(TABLE).map((change) => [change.text, change]));
    const line = new Set<Change>();
    for (let one = byText.get(this.#files.get(TABLE)); one !== undefined; one = byText.get(one.base)) line.add(one);
    const lost = this.#of(TABLE).find((change) => change.outcome === "ok" && !line.has(change));
    if (lost !== undefined) this.#violations.found("content", `the table has lost the change of ${describe(lost.step)}`);
  }

  #checkConflicts(keepsVersions: boolean): void {
    const aside = new Set<Change>();
    for (const [name, text] of this.#files) {
      const of = /^(.*)\.conflict-/.exec(name)?.[1];
      if (of === undefined) continue;
      const writer = this.#of(of).find((change) => change.text === text);
      if (writer?.outcome === "conflict" || writer?.outcome === "unknown") aside.add(writer);
      else this.#violations.found("conflict", `${name} is not the file of a writer that has lost: ${JSON.stringify(text)}`);
    }
    for (const change of this.#ledger.changes.filter(({ outcome }) => outcome === "conflict")) {
      const check = (holds: boolean, what: string): void =>
        this.#violations.check(holds, "conflict", () => `${describe(change.step)} got ESTALE, ${what}`);
      const hasRival = this.#of(change.name).some((other) => other !== change && overlap(other, change));
      check(aside.has(change), "and no conflict file has its content");
      check(hasRival, "although nobody else was writing");
      check(change.name === TABLE || !keepsVersions, "although the other file could have stayed as an earlier version");
    }
  }

  /** A rename that returned must have moved everything. An interrupted rename may leave both names, but never neither. */
  #checkJobs(): void {
    const takes = this.#ledger.changes.filter(({ step, kind }) => step.kind === "take" && kind === "put");
    for (const [job, all] of Map.groupBy(takes, ({ step }) => step.name)) {
      const winner = all.find(({ outcome }) => outcome === "ok");
      const places = winner === undefined ? [job, ...all.map(({ name }) => name)] : [winner.name];
      for (const [rest, text] of filesOfJob(job)) {
        const isKept = places.some((place) => this.#files.get(place + rest) === text);
        this.#violations.check(isKept, "rename", () => `${job}${rest} is not whole in ${places.join(" or ")}`);
      }
    }
  }

  /** A listing need not show one moment. But it has every name that existed throughout, and none that was missing throughout. */
  #checkListing(listing: ObservedListing): void {
    const { step, names } = listing;
    const found = (what: string): void => this.#violations.found("listing", `${describe(step)} ${what}`);
    if (new Set(names).size < names.length) found(`has a name twice: ${names.join(" ")}`);
    for (const name of new Set([...this.#changes.keys(), ...names])) {
      if (name.includes(".conflict-")) continue;
      const begun = this.#of(name).filter(({ callNs }) => callNs < listing.returnNs);
      // A file that is being written is listed on its own mount, whatever becomes of it.
      const possible = begun.filter(({ outcome }) => outcome === "ok" || outcome === "unknown" || outcome === "conflict");
      const [puts, removals] = [possible.filter(({ kind }) => kind === "put"), possible.filter(({ kind }) => kind === "rm")];
      const isAfterAll = (one: Change, others: readonly Change[]): boolean =>
        one.outcome === "ok" && one.returnNs < listing.callNs && others.every(({ returnNs }) => returnNs < one.callNs);
      if (!names.includes(name) && puts.some((put) => isAfterAll(put, removals))) found(`lacks ${name}`);
      if (names.includes(name) && (puts.length === 0 || removals.some((removal) => isAfterAll(removal, puts))))
        found(`has ${name}, which does not exist`);
    }
  }
}

/**
 * Every appended line must be complete and appear once. A line whose close returned must be present, after the lines whose closes
 * returned earlier.
 */
function validateLog(log: string, appends: readonly Change[]): string | undefined {
  const placed: Change[] = [];
  for (const line of log.match(/[^\n]*\n|[^\n]+/g) ?? []) {
    const append = appends.find(({ text }) => text === line);
    if (append === undefined) return `the log has the line ${JSON.stringify(line)}, which nobody has written`;
    if (placed.includes(append)) return `the line of ${describe(append.step)} is in the log twice`;
    const later = placed.find(({ callNs }) => append.returnNs < callNs);
    if (later !== undefined) return `the line of ${describe(later.step)} comes before that of ${describe(append.step)}`;
    placed.push(append);
  }
  const lost = appends.find((append) => append.outcome === "ok" && !placed.includes(append));
  return lost && `the line of ${describe(lost.step)} is not in the log`;
}

function overlap(a: Span, b: Span): boolean {
  return a.callNs < b.returnNs && b.callNs < a.returnNs;
}

/** Whether the change writes to the file under its final name, rather than renaming another file. */
function isOpenFile({ step: { kind } }: Change): boolean {
  return kind === "write" || kind === "patch" || kind === "append";
}

export function describe({ index, kind, name }: Step): string {
  return `operation ${index} (${kind} ${name})`;
}
