import type { NodeNumber } from "../../base/ids.ts";
import { nodeOf } from "../../cluster/map.ts";
import type { Session, SessionDialer } from "../../ports.ts";
import type { AnswerBody, Configuration, RequestBody } from "../../wire/messages.ts";
import type { MapHolder } from "./map-holder.ts";

/** The DataNodes of the current map, by number. */
export class Peers {
  readonly #dialer: SessionDialer;
  readonly #holder: MapHolder;
  readonly #trace: string | undefined;

  /** `trace`: the `traceparent` that all requests carry; undefined: they are not traced. */
  constructor(dialer: SessionDialer, holder: MapHolder, trace?: string) {
    this.#dialer = dialer;
    this.#holder = holder;
    this.#trace = trace;
  }

  /** A view of this object whose requests carry the given trace context. */
  within(trace: string): Peers {
    return new Peers(this.#dialer, this.#holder, trace);
  }

  session(node: NodeNumber): Session {
    return this.#dialer.session(nodeOf(this.#holder.map, node).grpc, node);
  }

  /** One request to one node; rejects as Session.call does. */
  call(
    node: NodeNumber,
    configuration: Pick<Configuration, "number">,
    body: RequestBody,
    timeoutMs: number,
  ): Promise<AnswerBody> {
    const traced = this.#trace === undefined ? body : { ...body, trace: this.#trace };
    return this.session(node).call(configuration.number, traced, timeoutMs);
  }

  /** The node's HTTP address for chunk transfers, as HOST:PORT. */
  http(node: NodeNumber): string {
    return nodeOf(this.#holder.map, node).http;
  }
}
