/** The one way to show what was read from the server, so that nothing unknown looks empty, and nothing stale looks current. */
import type { ComponentChildren } from "preact";
import { Failure } from "./notice.tsx";
import type { Reading } from "./server.ts";
import { timeOfDay } from "./times.ts";

interface LoadedProps<Answer> {
  readonly from: Reading<Answer>;
  /** What is going on until the first answer, as in "Counting". */
  readonly doing?: string;
  /** It is called only with an answer, so it alone may say that something is empty. It must not call hooks. */
  readonly children: (answer: Answer) => ComponentChildren;
}

/** Shows that an answer is loading, why there is none, or the answer. A stale one fades, as do its later siblings. */
export function Loaded<Answer>({ from: { answer, failure, stale, atMs }, doing = "Loading", children }: LoadedProps<Answer>) {
  const known = answer === undefined ? stale : answer;
  if (known === undefined) return failure === undefined ? <p class="soft loading">{doing} …</p> : <Failure>{failure}</Failure>;
  return (
    <>
      {failure !== undefined && (
        <p class="banner warning stale" role="status">
          <strong>{failure}</strong> The data shown is from {timeOfDay(atMs)}. Retrying.
        </p>
      )}
      {children(known)}
    </>
  );
}

/** For a part of a page that needs two answers. It is only as current as the worse of them. */
export function both<A, B>(a: Reading<A>, b: Reading<B>): Reading<readonly [A, B]> {
  const [first, second, failure] = [a.answer ?? a.stale, b.answer ?? b.stale, a.failure ?? b.failure];
  const pair = first === undefined || second === undefined ? undefined : ([first, second] as const);
  return { [failure === undefined ? "answer" : "stale"]: pair, failure, atMs: Math.min(a.atMs, b.atMs) };
}
