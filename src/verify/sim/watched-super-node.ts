/** A SuperNode as its callers see it, with an observer that learns which DataNodes join and send heartbeats. */

import type { NodeNumber } from "../../core/base/ids.ts";
import type { Caller, Clock, Handlers } from "../../core/ports.ts";
import { forEachCall, type RequestOf } from "../../core/wire/calls.ts";
import type { ClusterMap } from "../../core/wire/generated/messages.ts";
import { SERVED_CALLS, type ServedCall, type SuperNodeCalls } from "../../supernode/front.ts";

/** Observes from outside the SuperNode whether DataNodes are present. */
export interface DetectionObserver {
  /** A SuperNode's process begins. Of earlier processes, it only knows the map. */
  begins(map: ClusterMap): void;
  /** A map has become durable. */
  mapped(map: ClusterMap): void;
  /** This incarnation of a DataNode was admitted, or has joined again. `atMs`: when it asked. */
  joined(node: NodeNumber, incarnation: string, atMs: number): void;
  /** This incarnation of a DataNode has said that it stops. */
  left(node: NodeNumber, incarnation: string): void;
  /** A heartbeat was answered. `atMs`: when it arrived. The answer may have waited for a map to be stored. */
  heard(node: NodeNumber, atMs: number): void;
}

export function watchedSuperNode(
  superNode: SuperNodeCalls,
  clock: Clock,
  observer: DetectionObserver,
  counts: () => boolean,
): SuperNodeCalls {
  const handlers: Handlers<ServedCall> = superNode;
  return {
    ...forEachCall(
      SERVED_CALLS,
      <Name extends ServedCall>(name: Name) =>
        (request: RequestOf<Name>, caller: Caller) =>
          handlers[name](request, caller),
    ),
    join: async (request, caller) => {
      const atMs = clock.monotonicMs();
      const reply = await superNode.join(request, caller);
      const member = reply.map.nodes.find(({ number }) => number === reply.number);
      const incarnation = request.runs.at(-1)?.id ?? "";
      const isAdmitted = !member?.entering && (member?.run?.id ?? "") === incarnation;
      if (counts() && isAdmitted) observer.joined(reply.number, incarnation, atMs);
      return reply;
    },
    heartbeat: async (request, caller) => {
      const atMs = clock.monotonicMs();
      if (request.leaving && counts()) observer.left(request.load.number, request.run);
      const reply = await superNode.heartbeat(request, caller);
      if (!request.leaving && counts()) observer.heard(request.load.number, atMs);
      return reply;
    },
    get leads() {
      return superNode.leads;
    },
    get map() {
      return superNode.map;
    },
    passOn: (request) => superNode.passOn(request),
    metrics: () => superNode.metrics(),
    untilAwake: () => superNode.untilAwake?.(),
    requireNotReplaced: () => superNode.requireNotReplaced(),
  };
}
