/** A SuperNode as its callers see it, with an observer that learns which DataNodes join and send heartbeats. */
import type { NodeNumber } from "../../base/ids.ts";
import type { Caller, Clock } from "../../ports.ts";
import type { SuperNodeCalls } from "../../supernode/front.ts";
import type { ClusterMap } from "../../wire/messages.ts";

/** Observes from outside the SuperNode whether DataNodes are present. */
export interface DetectionObserver {
  /** A SuperNode's process begins. Of earlier processes, it only knows the map. */
  begins(map: ClusterMap): void;
  /** A map has become durable. */
  mapped(map: ClusterMap): void;
  /** This run of a DataNode was admitted, or has joined again. `atMs`: when it asked. */
  joined(node: NodeNumber, run: string, atMs: number): void;
  /** This run of a DataNode has said that it stops. */
  left(node: NodeNumber, run: string): void;
  /** A heartbeat was answered. `atMs`: when it arrived. The answer may have waited for a map to be stored. */
  heard(node: NodeNumber, atMs: number): void;
}

export function watchedSuperNode(
  superNode: SuperNodeCalls,
  clock: Clock,
  observer: DetectionObserver,
  counts: () => boolean,
): SuperNodeCalls {
  return {
    getMap: () => superNode.getMap(),
    join: async (request, caller?: Caller) => {
      const atMs = clock.monotonicMs();
      const reply = await superNode.join(request, caller);
      const member = reply.map.nodes.find(({ number }) => number === reply.number);
      const run = request.runs.at(-1)?.id ?? "";
      const isAdmitted = !member?.entering && (member?.run?.id ?? "") === run;
      if (counts() && isAdmitted) observer.joined(reply.number, run, atMs);
      return reply;
    },
    heartbeat: async (request, caller?: Caller) => {
      const atMs = clock.monotonicMs();
      if (request.leaving && counts()) observer.left(request.load.number, request.run);
      const reply = await superNode.heartbeat(request, caller);
      if (!request.leaving && counts()) observer.heard(request.load.number, atMs);
      return reply;
    },
    list: (request) => superNode.list(request),
    names: (request) => superNode.names(request),
    watch: (request) => superNode.watch(request),
    usage: (request) => superNode.usage(request),
    status: (request) => superNode.status(request),
    history: (request) => superNode.history(request),
    events: (request) => superNode.events(request),
    leave: (request) => superNode.leave(request),
    setQuorum: (request) => superNode.setQuorum(request),
    backup: () => superNode.backup(),
    enroll: (request) => superNode.enroll(request),
    addAccount: (request) => superNode.addAccount(request),
    removeAccount: (request) => superNode.removeAccount(request),
    signingKeys: (request) => superNode.signingKeys(request),
    setSecurity: (request) => superNode.setSecurity(request),
    raiseStoreLevel: (request) => superNode.raiseStoreLevel(request),
    requireEncryption: (request) => superNode.requireEncryption(request),
    metrics: () => superNode.metrics(),
    requireInPlace: () => superNode.requireInPlace(),
  };
}
