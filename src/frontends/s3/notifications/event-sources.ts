/**
 * The clients that have made the latest changes through this port, for webhooks. Notifications come from stored versions, and a
 * version does not store its writer's address, because everybody who may read the object would see it.
 */
import { isIP } from "node:net";
import { BoundedCache } from "../../../core/base/memory/bounded-cache.ts";
import type { Authorizer } from "../../iam/authorize.ts";

const CHANGES_MAX = 20_000;
const TEXT_LENGTH_MAX = 256;

export interface EventSource {
  readonly address: string;
  readonly userAgent: string;
  /** The gateway's URL as the client sees it. */
  readonly origin: string;
}

type Forward = (operation: string, source: EventSource) => void;

export function sourceOf(call: Readonly<{ authorizer: Authorizer; origin: string }>): EventSource {
  const { address, httpHeaders } = call.authorizer.context;
  const userAgent = shortened(httpHeaders.get("user-agent") ?? "");
  return { address: isIP(address) === 0 ? "" : address, userAgent, origin: shortened(call.origin) };
}

/** The text is copied, because a slice would keep all of it in memory. */
function shortened(text: string): string {
  return text.length <= TEXT_LENGTH_MAX ? text : Buffer.from(text.slice(0, TEXT_LENGTH_MAX)).toString();
}

export class EventSources {
  readonly #byOperation = new BoundedCache<string, EventSource>(CHANGES_MAX);
  readonly #forward: Forward | undefined;

  /** Only the first gateway of a port notifies webhooks, so the others `forward` their sources to it. */
  constructor(forward: Forward | undefined) {
    this.#forward = forward;
  }

  /** `operation`: the ID of the operation that has created a version. */
  add(operation: string, source: EventSource): void {
    if (this.#forward === undefined) this.#byOperation.set(operation, source);
    else this.#forward(operation, source);
  }

  of(operation: string): EventSource | undefined {
    return this.#byOperation.get(operation);
  }
}
