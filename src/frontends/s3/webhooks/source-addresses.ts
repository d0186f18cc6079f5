/**
 * The addresses of the clients that have made the latest changes through this port, for notifications. Notifications come from
 * stored versions, and a version does not store the address, because everybody who may read the object would see it.
 */
import { isIP } from "node:net";
import { BoundedCache } from "../../../core/base/memory/bounded-cache.ts";

const CHANGES_MAX = 20_000;

type Forward = (operation: string, address: string) => void;

export class SourceAddresses {
  readonly #byOperation = new BoundedCache<string, { readonly address: string }>(CHANGES_MAX);
  readonly #forward: Forward | undefined;

  /** Only the first gateway of a port notifies webhooks, so the others `forward` their addresses to it. */
  constructor(forward: Forward | undefined) {
    this.#forward = forward;
  }

  /** `operation`: the ID of the operation that has created a version. */
  add(operation: string, address: string): void {
    if (isIP(address) === 0) return;
    if (this.#forward === undefined) this.#byOperation.set(operation, { address });
    else this.#forward(operation, address);
  }

  of(operation: string): string | undefined {
    return this.#byOperation.get(operation)?.address;
  }
}
