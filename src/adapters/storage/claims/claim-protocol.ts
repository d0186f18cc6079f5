/**
 * Decides which process may write in a directory whose locks may not reach other machines.
 *
 * A newcomer writes its name into `request`. A living owner copies that name into `answer`, and the newcomer gives up. Without an
 * answer, the newcomer writes its name into `owner`. An owner never writes that field again, so one that was paused cannot
 * take the claim back. Each side reads after it has written, so at least one of two racing processes sees the other.
 */

/** The owner may write for this long after it has begun a successful `defend`. */
export const CLAIM_VALID_MS = 1_000;
/** The owner looks for requests this often. */
export const CLAIM_WATCH_MS = 3_000;
/** A newcomer waits this long for an answer. */
export const CLAIM_WAIT_MS = 10_000;
/** After a race, a newcomer waits this long, so that the other process has noticed its loss. */
const RACE_WAIT_MS = CLAIM_WAIT_MS / 2;
const POLL_MS = 250;

export type ClaimField = "owner" | "answer" | "request";
export type ClaimFields = Readonly<Record<ClaimField, string>>;

/** Reads and writes reach the volume before they return. */
export interface ClaimStore {
  read(): ClaimFields;
  write(field: ClaimField, text: string): void;
}

export interface Newcomer {
  /** No other process ever has this name. */
  readonly name: string;
  /** Whether the process of this name is known to have ended. */
  hasEnded(owner: string): boolean;
  sleep(ms: number): void;
}

/** "seized" means that the former owner may still be alive. */
export type ClaimOutcome = { readonly kind: "free" | "seized" } | { readonly kind: "refused"; readonly by: string };

const releaseOf = (name: string): string => `released ${name}`;

/** Undefined if the directory was never claimed, or has been released. */
export function holderIn({ owner, answer }: ClaimFields): string | undefined {
  return owner === "" || answer === releaseOf(owner) ? undefined : owner;
}

export function acquire(store: ClaimStore, { name, hasEnded, sleep }: Newcomer): ClaimOutcome {
  store.write("request", name);
  let seen = store.read();
  const former = seen.owner;
  const isFree = (): boolean => holderIn(seen) === undefined || hasEnded(former);
  // Only the sleeps count as waiting, because the owner cannot answer while the volume stalls.
  for (let waitedMs = 0; ; waitedMs += POLL_MS) {
    if (seen.owner !== former || seen.answer === name) return { kind: "refused", by: seen.owner };
    if (seen.request !== name) return { kind: "refused", by: seen.request };
    if (isFree() || waitedMs >= CLAIM_WAIT_MS) break;
    sleep(POLL_MS);
    seen = store.read();
  }
  store.write("owner", name);
  const after = store.read();
  const hasRaced = after.request !== name || after.answer === name;
  if (hasRaced) sleep(RACE_WAIT_MS);
  const owner = defend(store, name);
  if (owner !== name) return { kind: "refused", by: owner };
  return { kind: isFree() && !hasRaced ? "free" : "seized" };
}

/** Returns the owner. If that is `name`, no newcomer takes over within CLAIM_VALID_MS. This writes only to answer a request. */
export function defend(store: ClaimStore, name: string): string {
  const { owner, answer, request } = store.read();
  if (owner !== name || answer === request || answer === releaseOf(name)) return owner;
  store.write("answer", request);
  return store.read().owner;
}

/** Lets the next process start without a wait. */
export function release(store: ClaimStore, name: string): void {
  if (store.read().owner === name) store.write("answer", releaseOf(name));
}
