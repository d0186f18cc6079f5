/** The browser's side of the web console's API. */
import { useEffect, useState } from "preact/hooks";
import type { ErrorCode } from "../../../../core/base/errors.ts";
import { CHANGE_ID_HEADER, LATE_ANSWER_HEADER } from "../../models/model.ts";

/** The server refused, or the cluster could not do it. The message is for people. */
export class Refusal extends Error {
  /** The name of the form field whose value was refused. */
  readonly field: string | undefined;
  /** One sentence that replaces a technical message at first sight. */
  readonly summary: string | undefined;

  constructor(message: string, field?: string, summary?: string) {
    super(message);
    this.field = field;
    this.summary = summary;
  }
}

/** The user must sign in with the access key first. */
class NeedsKey extends Refusal {}

/** The thing does not exist, or the user may not see it. Asking again soon would not help. */
export class FinalRefusal extends Refusal {}

/** A change may have been made, or not. It must not be reported as failed. */
export class UnknownOutcome extends Refusal {}

const FINAL_CODES: readonly ErrorCode[] = ["ACCESS_DENIED", "NOT_ALLOWED", "NOT_FOUND", "BAD_USAGE", "BAD_PATH", "BAD_QUORUM"];

interface ErrorAnswer {
  readonly code: ErrorCode;
  readonly message: string;
  readonly details?: { readonly needsKey?: boolean; readonly field?: string; readonly summary?: string };
}

export function refusalIn({ code, message, details }: ErrorAnswer): Refusal {
  if (code === "OUTCOME_UNKNOWN") return new UnknownOutcome(message, details?.field, details?.summary);
  const Kind = details?.needsKey ? NeedsKey : FINAL_CODES.includes(code) ? FinalRefusal : Refusal;
  return new Kind(message, details?.field, details?.summary);
}

export type Query = Readonly<Record<string, string | number>> | readonly (readonly [name: string, value: string])[];

/** The URL of an API call. It is relative, because a reverse proxy may serve the web console under a sub-path. */
export function addressOf(call: string, query: Query = {}): string {
  const pairs: readonly (readonly [string, string | number])[] = Symbol.iterator in query ? query : Object.entries(query);
  return `api/${call}?${new URLSearchParams(pairs.map(([name, value]) => [name, String(value)]))}`;
}

let signedIn = Promise.withResolvers<void>();

/** Repeats the reads that were refused because the session had ended. */
export function resumeReads(): void {
  signedIn.resolve();
  signedIn = Promise.withResolvers();
}

/** Makes an API call. If the session has ended, a read waits for the next sign-in. @throws as `askOnce` */
export async function ask<Answer>(call: string, query?: Query, options: RequestInit = {}): Promise<Answer> {
  try {
    return await askOnce(call, query, options);
  } catch (error) {
    if (!(error instanceof NeedsKey) || options.method !== undefined) throw error;
    await signedIn.promise;
    return await askOnce(call, query, options);
  }
}

/** @throws Refusal; TypeError: the server does not answer */
export async function askOnce<Answer>(call: string, query?: Query, options: RequestInit = {}): Promise<Answer> {
  const headers = new Headers(options.headers);
  // A late answer cannot set a cookie.
  if (!call.startsWith("sign-")) headers.set(LATE_ANSWER_HEADER, "1");
  const response = await fetch(addressOf(call, query), { ...options, headers });
  const json = await response.json();
  const { ok, answer } = response.headers.has(LATE_ANSWER_HEADER) ? json : { ok: response.ok, answer: json };
  if (!ok) throw refusalIn(answer);
  return answer;
}

/** The pauses before a change is sent again, if it gets no answer. */
const RESEND_PAUSES_MS = [200, 1_000, 2_000];

/** All attempts to make one change. They share an ID, by which the server makes it only once (requests/repeats.ts). */
export class Change {
  readonly #id = Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) => byte.toString(16).padStart(2, "0")).join("");
  /** True from an attempt with an unknown outcome until the server answers another one. */
  isInDoubt = false;
  /** Whether the last answer followed such an attempt. */
  wasInDoubt = false;

  /** `attempt` must send the headers. Any error but a Refusal means that it got no answer. @throws Refusal, UnknownOutcome */
  async send<Answer>(attempt: (headers: Readonly<Record<string, string>>) => Promise<Answer>): Promise<Answer> {
    for (const pauseMs of [...RESEND_PAUSES_MS, undefined]) {
      this.wasInDoubt = this.isInDoubt;
      try {
        const answer = await attempt({ [CHANGE_ID_HEADER]: this.#id });
        this.isInDoubt = false;
        return answer;
      } catch (error) {
        if (error instanceof Refusal) throw this.#refused(error);
      }
      this.isInDoubt = true;
      if (pauseMs !== undefined) await new Promise((resolve) => setTimeout(resolve, pauseMs));
    }
    throw new UnknownOutcome("The server did not answer, so this may or may not have succeeded. It is safe to try again.");
  }

  /** A server that has not seen the earlier attempt may refuse this one just because the earlier one has succeeded. */
  #refused(refusal: Refusal): Refusal {
    this.isInDoubt = refusal instanceof UnknownOutcome;
    return this.wasInDoubt && !this.isInDoubt ? new UnknownOutcome(afterDoubt(refusal.message), refusal.field) : refusal;
  }
}

export function afterDoubt(reason: string): string {
  return `An earlier attempt may have succeeded. Its repetition was refused: ${reason}`;
}

let last: { readonly request: string; readonly change: Change } | undefined;

/** If the outcome of the last change is unknown, the same request is another attempt at it. */
function changeFor(request: string): Change {
  if (last?.request !== request || !last.change.isInDoubt) last = { request, change: new Change() };
  return last.change;
}

/** Makes an API call that changes something. `body` is sent as JSON. @throws Refusal, UnknownOutcome */
export function post<Answer>(call: string, query: Query, body: object = {}, own?: Change): Promise<Answer> {
  const json = JSON.stringify(body);
  const change = own ?? changeFor(addressOf(call, query) + json);
  return change.send((headers) => askOnce(call, query, { method: "POST", body: json, headers }));
}

/** Why something failed, for people. */
export function reasonOf(error: unknown): string {
  return error instanceof Refusal ? error.message : "This server does not answer.";
}

/** What is known of something on the server. `Loaded` shows each state. With no field but `atMs`, it is still loading. */
export interface Reading<Answer> {
  /** Only a current answer is here. */
  readonly answer?: Answer | undefined;
  /** Why there is no current answer. */
  readonly failure?: string | undefined;
  /** The last answer, after a failure that may pass. */
  readonly stale?: Answer | undefined;
  /** When the last answer came, ms since 1970. */
  readonly atMs: number;
}

export interface QueryState<Answer> extends Reading<Answer> {
  readonly needsKey?: boolean;
  /** Asks again now. */
  readonly again: () => void;
}

/** What remains of a reading after a failed request. */
export function afterFailure<Answer>({ answer, stale = answer, atMs }: Reading<Answer>, error: unknown): Reading<Answer> {
  return { failure: reasonOf(error), stale: error instanceof FinalRefusal ? undefined : stale, atMs };
}

const RETRY_MS = 5_000;
/** A server that hangs causes no error, so a polled answer also becomes stale when the next one takes this long. */
const OVERDUE_MS = 10_000;

/**
 * A hook that fetches data when the component mounts, whenever `key` changes, and again after a failure that may pass. With
 * `everyMs`, it also polls at that interval after each answer, while the browser tab is visible. The server logs each refusal, so
 * after the end of the session it waits for a sign-in, or for the user to return from another tab in which it may have signed in.
 */
export function useAnswer<Answer>(key: string, question: () => Promise<Answer>, everyMs?: number): QueryState<Answer> {
  const [told, tell] = useState<Reading<Answer> & { readonly key: string; readonly needsKey?: boolean }>({ key, atMs: 0 });
  const [times, setTimes] = useState(0);
  const again = (): void => setTimes((before) => before + 1);
  useEffect(() => {
    const ended = new AbortController();
    const { signal } = ended;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const after = (ms: number | undefined, action: () => void): void => {
      clearTimeout(timer);
      if (ms !== undefined) timer = setTimeout(action, ms);
    };
    const poll = (): void => (document.hidden ? document.addEventListener("visibilitychange", again, { signal }) : again());
    const show = (error: unknown): void =>
      tell((before) => ({
        ...afterFailure(before.key === key ? before : { atMs: 0 }, error),
        key,
        needsKey: error instanceof NeedsKey,
      }));
    if (told.key === key && told.answer !== undefined && everyMs !== undefined)
      after(OVERDUE_MS, () => show(new Refusal("This server has not answered yet.")));
    question().then(
      (answer) => {
        if (signal.aborted) return;
        tell({ key, answer, atMs: Date.now() });
        after(everyMs, poll);
      },
      (error: unknown) => {
        if (signal.aborted) return;
        show(error);
        if (!(error instanceof NeedsKey))
          return after(error instanceof FinalRefusal ? everyMs : Math.min(everyMs ?? RETRY_MS, RETRY_MS), poll);
        clearTimeout(timer);
        addEventListener("focus", again, { signal });
        void signedIn.promise.then(() => signal.aborted || again());
      },
    );
    return () => {
      ended.abort();
      clearTimeout(timer);
    };
  }, [key, times]);
  return { ...(told.key === key ? told : { atMs: 0 }), again };
}
