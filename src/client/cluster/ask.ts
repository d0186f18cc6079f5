import { codeOf, isOperatingFailure, messageOf, QdfsError } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { READ_HEDGE_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import type { ReadPace } from "../../core/register/reader.ts";
import { EventQueue } from "../../core/routing/event-queue.ts";

export interface HedgedRequest<Answer> {
  /** The nodes to ask, best first. */
  readonly order: readonly NodeNumber[];
  /**
   * If a node has not answered after this many ms, the next one is asked, too. A ReadPace decides that for reads, and is told how
   * long each answer takes.
   */
  readonly hedge: number | ReadPace;
  readonly budgetMs: number;
  readonly runtime: Runtime;
  /** Rejects if this node's answer is of no use. */
  ask(node: NodeNumber, timeoutMs: number): Promise<Answer>;
  /** How an error message begins. */
  readonly what: string;
}

type Event<Answer> = { readonly node: NodeNumber } & ({ readonly answer: Answer } | { readonly error: unknown });

/**
 * Asks nodes in turn and returns the first useful answer. The next node is asked when one fails or is slow. Only for requests
 * that may safely be repeated.
 *
 * @throws QdfsError with the common code if all nodes fail with the same one. Otherwise QUORUM_UNAVAILABLE with every cause: as
 * long as a node has not answered, nothing proves CORRUPT or NOT_FOUND.
 */
export async function askWithHedging<Answer>(
  asking: HedgedRequest<Answer>,
): Promise<{ readonly node: NodeNumber; readonly answer: Answer }> {
  const { order, hedge, budgetMs, runtime } = asking;
  const { clock } = runtime;
  const pace = typeof hedge === "number" ? undefined : hedge;
  const hedgeMs = typeof hedge === "number" ? hedge : hedge.hedgeMs;
  const events = new EventQueue<Event<Answer>>(runtime.timers);
  const deadlineMs = clock.monotonicMs() + budgetMs;
  const askedAtMs = new Map<NodeNumber, number>();
  const waitedMs = (node: NodeNumber) => clock.monotonicMs() - (askedAtMs.get(node) ?? deadlineMs);
  const causes = new Map<NodeNumber, unknown>();
  let next = 0;
  let waitMs = hedgeMs;
  const askNext = () => {
    const node = order[next];
    if (node === undefined) return;
    next += 1;
    askedAtMs.set(node, clock.monotonicMs());
    const timeoutMs = Math.max(1, Math.ceil(deadlineMs - clock.monotonicMs()));
    asking.ask(node, timeoutMs).then(
      (answer) => {
        pace?.answered(node, waitedMs(node));
        events.push({ node, answer });
      },
      (error: unknown) => events.push({ node, error }),
    );
  };
  const mayGoOn = (): boolean => {
    if (pace === undefined) return true;
    const late = order.slice(0, next).filter((node) => !causes.has(node));
    for (const node of late) pace.overdue(node, waitedMs(node));
    return pace.mayReplace(late);
  };
  askNext();
  while (causes.size < order.length) {
    const leftMs = deadlineMs - clock.monotonicMs();
    if (leftMs <= 0) break;
    const event = await events.next(next < order.length ? Math.min(waitMs, leftMs) : leftMs);
    if (event === undefined) {
      waitMs = Math.max(hedgeMs, READ_HEDGE_MS);
      if (next < order.length && mayGoOn()) askNext();
    } else if ("answer" in event) return event;
    else {
      if (!isOperatingFailure(event.error)) throw event.error;
      causes.set(event.node, event.error);
      askNext();
    }
  }
  throw failure(asking, causes);
}

function failure<Answer>({ order, what }: HedgedRequest<Answer>, causes: ReadonlyMap<NodeNumber, unknown>): QdfsError {
  const codes = new Set([...causes.values()].map(codeOf));
  const [code] = codes;
  const shown = order.map((node) => `${nodeName(node)}: ${causes.has(node) ? messageOf(causes.get(node)) : "no answer yet"}`);
  const unanimous = codes.size === 1 && causes.size === order.length && code !== undefined;
  const lone = code === "NODE_UNREACHABLE" || code === "NODE_SILENT";
  return new QdfsError(
    unanimous && !lone ? code : "QUORUM_UNAVAILABLE",
    `${what} failed: no replica has sent a useful answer (${shown.join("; ")})`,
    {
      need: 1,
      of: order.length,
      got: 0,
      causes: shown,
    },
  );
}
