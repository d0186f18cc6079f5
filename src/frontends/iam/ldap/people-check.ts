/**
 * One comparison of the stored people with the directory. Only a complete answer about a person changes their record, so a search
 * that fails or is truncated takes nothing away and gives nothing.
 */
import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import type { Runtime } from "../../../core/ports.ts";
import { unboundPolicies } from "../users/ldap-mappings.ts";
import { type FoundPerson, isEntryOf, isUpToDate, type PeopleEditor, personName } from "../users/ldap-people.ts";
import { type LdapMapping, type Person, SUSPENSION_REASONS, type Suspension } from "../users/model.ts";
import { DirectoryFailure } from "./connection.ts";
import { foundPerson } from "./directory.ts";
import type { PeopleWriter } from "./people-writer.ts";
import type { Account, Searches } from "./searches.ts";

/** People per search. This is far below the usual size limits. */
const BATCH_PEOPLE = 100;
const CONCURRENT_SEARCHES = 8;
/** Each write makes all gateways read the users again, so the findings of this long are stored together. */
const GATHER_MS = 5_000;

export class PeopleCheck {
  /** The searches that the directory has refused. The check goes on with the other people. */
  readonly refusals: DirectoryFailure[] = [];
  readonly #writer: PeopleWriter;
  readonly #log: Runtime["log"];
  readonly #clock: Runtime["clock"];
  readonly #isStopped: () => boolean;
  readonly #writes: Promise<unknown>[] = [];
  readonly #gathered: ((editor: PeopleEditor) => void)[] = [];
  #flushedMs: number;

  constructor(writer: PeopleWriter, { log, clock }: Pick<Runtime, "log" | "clock">, isStopped: () => boolean) {
    this.#writer = writer;
    this.#log = log;
    this.#clock = clock;
    this.#flushedMs = clock.monotonicMs();
    this.#isStopped = isStopped;
  }

  /** `people` must have been read before this call. Call `stored` afterwards, even if this fails. @throws DirectoryFailure */
  async run(searches: Searches, people: readonly Person[]): Promise<void> {
    const active: (readonly [Person, Account])[] = [];
    // A directory may answer an account that has lost its rights with empty results, and not with an error.
    await searches.requireBases("user");
    for (let at = 0; at < people.length && !this.#isStopped(); at += BATCH_PEOPLE)
      await this.#unlessRefused(async () =>
        active.push(...(await this.#activeAmong(searches, people.slice(at, at + BATCH_PEOPLE)))),
      );
    this.#flush();
    await searches.requireBases("group");
    await forEachConcurrently(active, CONCURRENT_SEARCHES, ([person, account]) =>
      this.#unlessRefused(async () => {
        if (!this.#isStopped()) this.#update(person, foundPerson(account, await searches.groupsOf(account)));
      }),
    );
  }

  /** Finds the IDs of the entries to which policies have been attached since the last check. @throws DirectoryFailure */
  async bind(searches: Searches, mappings: readonly LdapMapping[]): Promise<void> {
    const unbound = mappings.filter((mapping) => unboundPolicies(mapping).length > 0);
    await forEachConcurrently(unbound, CONCURRENT_SEARCHES, (mapping) =>
      this.#unlessRefused(async () => {
        const entryId = this.#isStopped() ? undefined : await searches.idAt(mapping);
        if (entryId !== undefined) this.#gathered.push((editor) => editor.bind(mapping, entryId));
      }),
    );
  }

  /** Resolves when all findings are stored. @throws as a put */
  async stored(): Promise<void> {
    this.#flush();
    await Promise.all(this.#writes);
  }

  /** Suspends those who have left, and returns the others. */
  async #activeAmong(searches: Searches, people: readonly Person[]): Promise<(readonly [Person, Account])[]> {
    const named = await searches.accountsNamed(people.map(({ loginName }) => loginName));
    const missing = people.filter((person) => !named.some((account) => isEntryOf(person, account)));
    const renamed = await this.#unlessRefused(() => searches.accountsOf(missing));
    const accounts = [...named, ...(renamed ?? [])];
    const active: (readonly [Person, Account])[] = [];
    for (const person of renamed === undefined ? people.filter((one) => !missing.includes(one)) : people)
      await this.#unlessRefused(async () => {
        const found = accounts.find((one) => isEntryOf(person, one));
        const account = found === undefined || keepsName(person, found) ? found : await searches.ifUnique(found);
        if (account === undefined || account.suspension !== undefined) this.#suspend(person, account?.suspension ?? "gone");
        else active.push([person, account]);
      });
    return active;
  }

  #suspend(person: Person, suspension: Suspension): void {
    if (person.suspension === suspension) return;
    const fields = { who: person.name, dn: person.dn, why: SUSPENSION_REASONS[suspension] };
    this.#log.info("the sessions and keys of a person are suspended", fields);
    this.#store(person, (editor, current) => editor.suspend(current, suspension));
  }

  #update(person: Person, found: FoundPerson): void {
    if (isUpToDate(person, found)) return;
    if (person.suspension !== undefined)
      this.#log.info("the keys of a person work again", { who: personName(found.loginName), dn: found.dn });
    this.#store(person, (editor, current) => editor.update(current, found));
  }

  /** If the record has changed since it was read, another gateway may have newer knowledge. The next check looks again. */
  #store(person: Person, edit: (editor: PeopleEditor, current: Person) => void): void {
    this.#gathered.push((editor) => {
      const current = editor.current(person);
      if (current?.updatedAtMs === person.updatedAtMs) edit(editor, current);
    });
  }

  #flush(): void {
    this.#flushedMs = this.#clock.monotonicMs();
    const edits = this.#gathered.splice(0);
    if (edits.length === 0) return;
    this.#writes.push(
      this.#writer.write((editor) => {
        for (const edit of edits) edit(editor);
      }),
    );
  }

  async #unlessRefused<Result>(search: () => Promise<Result>): Promise<Result | undefined> {
    if (this.#clock.monotonicMs() - this.#flushedMs > GATHER_MS) this.#flush();
    try {
      return await search();
    } catch (error) {
      if (!(error instanceof DirectoryFailure) || error.resultCode === undefined) throw error;
      this.refusals.push(error);
      return undefined;
    }
  }
}

/** Somebody who takes a name that is in use must not stop the keys of its holder. So only a new name has to be unique. */
function keepsName(person: Person, { suspension, names, loginName }: Account): boolean {
  return (
    suspension !== undefined || (person.suspension === undefined && names.length === 1 && person.name === personName(loginName))
  );
}
