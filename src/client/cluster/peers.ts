import type { NodeNumber } from "../../core/base/ids.ts";
import { nodeOf } from "../../core/cluster/map/map.ts";
import type { Session, SessionDialer } from "../../core/ports.ts";
import type { AnswerBody, Configuration, RequestBody } from "../../core/wire/generated/messages.ts";
import type { MapHolder } from "./map-holder.ts";

export type AnswerObserver = (node: NodeNumber, answer: AnswerBody) => void;

/** The DataNodes of the current map, by number. */
export class Peers {
  readonly #dialer: SessionDialer;
  readonly #holder: MapHolder;
  readonly #trace: string | undefined;
  readonly #observer: AnswerObserver | undefined;

  /** `trace`: the `traceparent` that all requests carry; undefined: they are not traced. */
  constructor(dialer: SessionDialer, holder: MapHolder, trace?: string, observer?: AnswerObserver) {
    this.#dialer = dialer;
    this.#holder = holder;
    this.#trace = trace;
    this.#observer = observer;
  }

  /** A view of this object whose requests carry the given trace context. */
  within(trace: string): Peers {
    return new Peers(this.#dialer, this.#holder, trace, this.#observer);
  }

  /** A view of this object that shows every answer to `observer`. Answers to changes then name the replicas that accepted. */
  observed(observer: AnswerObserver): Peers {
    return new Peers(this.#dialer, this.#holder, this.#trace, observer);
  }

  session(node: NodeNumber): Session {
    const { grpc } = nodeOf(this.#holder.map, node);
    const session = this.#dialer.session(grpc, node);
    if (session.state !== "ready") this.#holder.suspect(grpc);
    return session;
  }

  /** One request to one node; rejects as Session.call does. */
  call(
    node: NodeNumber,
    configuration: Pick<Configuration, "number">,
    body: RequestBody,
    timeoutMs: number,
  ): Promise<AnswerBody> {
    const traced = this.#trace === undefined ? body : { ...body, trace: this.#trace };
    const session = this.session(node);
    const observer = this.#observer;
    if (observer === undefined) return session.call(configuration.number, traced, timeoutMs);
    const asked = traced.mutate ? { ...traced, mutate: { ...traced.mutate, nameNodes: true } } : traced;
    return session.call(configuration.number, asked, timeoutMs).then((answer) => {
      observer(node, answer);
      return answer;
    });
  }

  /** The node's HTTP address for chunk transfers, as HOST:PORT. */
  http(node: NodeNumber): string {
    return nodeOf(this.#holder.map, node).http;
  }
}
