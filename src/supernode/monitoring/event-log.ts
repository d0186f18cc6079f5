/** Writes what happens to the cluster into the log of the process and into a table, which `qdfs events` shows. */
import { isOperatingFailure, messageOf } from "../../core/base/errors.ts";
import type { NodeNumber } from "../../core/base/ids.ts";
import { EVENT_KINDS, type EventKind } from "../../core/cluster/health/event.ts";
import type { Runtime } from "../../core/ports.ts";
import type { EventStore } from "../../core/supernode-ports.ts";

export class EventLog {
  readonly #runtime: Runtime;
  readonly #store: EventStore;

  constructor(runtime: Runtime, store: EventStore) {
    this.#runtime = runtime;
    this.#store = store;
  }

  /** `node`: 0 if the event is not about a particular DataNode. `fields` are only logged. */
  record(kind: EventKind, node: NodeNumber, words: string, fields?: Readonly<Record<string, unknown>>): void {
    const { log, clock } = this.#runtime;
    const severity = EVENT_KINDS[kind];
    if (severity === "note") log.info(words, fields);
    else log.warn(words, fields);
    this.#store.add({ atMs: clock.wallMs(), kind, node, words, severity }).catch((error: unknown) => {
      if (!isOperatingFailure(error)) throw error;
      log.warn("an event could not be stored", { kind, why: messageOf(error) });
    });
  }
}
