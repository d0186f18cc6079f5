/** The history that a SuperNode keeps: load over time, and the event log. */
import type { NodeNumber } from "../../core/base/ids.ts";
import { isGone } from "../../core/cluster/map/standing.ts";
import type { Runtime } from "../../core/ports.ts";
import { partitionStates } from "../../core/register/redundancy.ts";
import type { EventStore } from "../../core/supernode-ports.ts";
import type {
  EventsReply,
  EventsRequest,
  HeartbeatRequest,
  HistoryReply,
  HistoryRequest,
} from "../../core/wire/generated/messages.ts";
import { type ClusterMap, NodeState } from "../../core/wire/generated/messages.ts";
import type { EventLog } from "./event-log.ts";
import { LoadHistory } from "./load-history.ts";
import { NodeReports } from "./node-reports.ts";

const NOBODY: NodeNumber = 0;

/** What cannot be done with some files. */
type Outage = "written" | "read or written";

export class Monitoring {
  readonly events: EventLog;
  readonly #store: EventStore;
  readonly #hasLeft: (node: NodeNumber) => boolean;
  readonly #history: LoadHistory;
  readonly #reports: NodeReports;
  #outage: Outage | undefined;
  #hasServed: boolean;
  #isMoving = false;

  /** `map`: the first map of this process. `hasLeft`: whether a DataNode has announced its shutdown. */
  constructor(runtime: Runtime, store: EventStore, events: EventLog, map: ClusterMap, hasLeft: (node: NodeNumber) => boolean) {
    this.#hasLeft = hasLeft;
    this.#store = store;
    this.events = events;
    this.#history = new LoadHistory(runtime.clock);
    this.#reports = new NodeReports(runtime.clock, this.events);
    this.#outage = outageOf(map);
    this.#hasServed = this.#outage === undefined;
  }

  started(version: string): void {
    this.events.record("supernode-started", NOBODY, `the SuperNode has started (version ${version})`);
  }

  tookOver(name: string, version: string): void {
    this.events.record("supernode-leads", NOBODY, `${name} leads now (version ${version})`);
  }

  heard(heartbeat: HeartbeatRequest, { policy }: ClusterMap): void {
    this.#history.heard(heartbeat.load.number, heartbeat);
    this.#reports.heard(heartbeat.load.number, heartbeat, policy);
  }

  /** Called after a new map was committed. `isMoving` is true while changes of replicas or quorums are running or queued. */
  changed(map: ClusterMap, isMoving: boolean): void {
    const members = new Set(map.nodes.map(({ number }) => number));
    this.#history.keep(members);
    this.#reports.keep(members);
    const [before, outage] = [this.#outage, outageOf(map)];
    this.#outage = outage;
    if (outage !== before && outage === undefined)
      this.events.record("files-available", NOBODY, "all files can be read and written");
    // A cluster that is starting passes through these states, which is no news.
    if (outage !== undefined && outage !== before && this.#hasServed) this.#recordOutage(map, outage);
    this.#hasServed ||= outage === undefined;
    if (isMoving !== this.#isMoving && isMoving)
      this.events.record("rebalance-started", NOBODY, "partitions have started to move");
    if (isMoving !== this.#isMoving && !isMoving)
      this.events.record("rebalance-ended", NOBODY, "all partitions are where they belong");
    this.#isMoving = isMoving;
  }

  #recordOutage(map: ClusterMap, outage: Outage): void {
    const away = map.nodes.filter((node) => node.state !== NodeState.UP && !isGone(node));
    const what = `some files cannot be ${outage}`;
    if (away.length === 0) this.events.record("files-unavailable", NOBODY, `${what}: too few of their replicas have room`);
    else if (away.every(({ number }) => this.#hasLeft(number)))
      this.events.record("files-stopped", NOBODY, `${what}: DataNodes were stopped`);
    else this.events.record("files-unavailable", NOBODY, `${what}: too few of their replicas are up`);
  }

  history(request: HistoryRequest): HistoryReply {
    return this.#history.reply(request);
  }

  find(request: EventsRequest): EventsReply {
    return { events: this.#store.find(request) };
  }
}

function outageOf(map: ClusterMap): Outage | undefined {
  const { unwritable, unreadable } = partitionStates(map);
  if (map.partitions.length === 0 || unreadable > 0) return "read or written";
  return unwritable > 0 ? "written" : undefined;
}
