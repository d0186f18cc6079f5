/** The SuperNode's view of the DataNodes: the map, and a session to each. */

import { deadline, retry } from "../../core/base/concurrency/retry.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { codeOf, ignoreFailure } from "../../core/base/errors.ts";
import type { NodeNumber } from "../../core/base/ids.ts";
import { checkedMap } from "../../core/cluster/levels/check-map.ts";
import { NO_ADDRESS } from "../../core/cluster/map/map.ts";
import type { ReportedTime } from "../../core/cluster/time/reported-time.ts";
import { QUORUM_TIMEOUT_MS, RECONNECT_BASE_MS } from "../../core/limits.ts";
import type { Credentials, Runtime, Session, SessionDialer } from "../../core/ports.ts";
import { mapCodec } from "../../core/wire/codec.ts";
import { type AnswerBody, type ClusterMap, type Node, NodeState, type RequestBody } from "../../core/wire/generated/messages.ts";

export interface Nodes {
  map(): ClusterMap;
  node(number: NodeNumber): Node | undefined;
  isUp(number: NodeNumber): boolean;
  /** True if the node is up and is not held back by flap damping. */
  isSteady(number: NodeNumber): boolean;
  /** True if the node does not answer this SuperNode now. Unlike the map, this is current even if no SuperNode leads. */
  isAway(number: NodeNumber): boolean;
  /** Like Session.call. @throws QdfsError NODE_UNREACHABLE, NODE_SILENT, OVERLOADED, or the node's answer */
  call(number: NodeNumber, configuration: number, body: RequestBody, timeoutMs: number): Promise<AnswerBody>;
  /** Like `call`, but waits briefly for a node that has just started, which counts as up before its session has reconnected. */
  callStarting(number: NodeNumber, body: RequestBody, timeoutMs: number): Promise<AnswerBody>;
  /** The map of this node, if it has a newer one. @throws QdfsError like `call`; BAD_REQUEST: it is not genuine */
  newerMap(number: NodeNumber, timeoutMs: number): Promise<ClusterMap | undefined>;
  /** Sends these nodes the new map at once. All others get it with their next heartbeat. */
  tell(numbers: readonly NodeNumber[]): Promise<void>;
}

/** How long a call waits for a node that is up but cannot be reached. */
const RECONNECT_TIMEOUT_MS = 300;

export class DialedNodes implements Nodes {
  readonly map: () => ClusterMap;
  readonly #dialer: SessionDialer;
  readonly #runtime: Pick<Runtime, "clock" | "timers" | "rest">;
  readonly #checkMap: Credentials["checkMap"] | undefined;
  readonly #time: ReportedTime | undefined;
  /** The incarnation that each DataNode had in the map when it last answered this process. */
  readonly #answeredAs = new Map<NodeNumber, string | undefined>();

  /** `checkMap` verifies the signature of a map; it is undefined in an open cluster. `time` is told the DataNodes' time. */
  constructor(
    map: () => ClusterMap,
    dialer: SessionDialer,
    runtime: Pick<Runtime, "clock" | "timers" | "rest">,
    checkMap?: Credentials["checkMap"],
    time?: ReportedTime,
  ) {
    this.#time = time;
    this.#checkMap = checkMap;
    this.map = map;
    this.#dialer = dialer;
    this.#runtime = runtime;
  }

  /** Until then, this SuperNode has only its own clock. */
  get haveReportedTime(): boolean {
    return this.#time?.isKnown ?? false;
  }

  node(number: NodeNumber): Node | undefined {
    return this.map().nodes.find((node) => node.number === number);
  }

  isUp(number: NodeNumber): boolean {
    return this.node(number)?.state === NodeState.UP;
  }

  isSteady(number: NodeNumber): boolean {
    return this.isUp(number) && this.node(number)?.held !== true;
  }

  isAway(number: NodeNumber): boolean {
    return this.#session(number).state !== "ready";
  }

  async call(number: NodeNumber, configuration: number, body: RequestBody, timeoutMs: number): Promise<AnswerBody> {
    const noteTime = this.#time?.expect(number, this.#runtime.rest.periodMs);
    const incarnation = this.node(number)?.run?.id;
    const answer = await this.#session(number).call(configuration, body, timeoutMs);
    this.#answeredAs.set(number, incarnation);
    // The first DataNode of a new cluster has only its own clock, which must not expire the token with which the others join.
    if (this.map().partitions.length > 0) noteTime?.(answer.changes?.timeMs, undefined, answer.changes?.heldMs);
    return answer;
  }

  async callStarting(number: NodeNumber, body: RequestBody, timeoutMs: number): Promise<AnswerBody> {
    const { clock, timers } = this.#runtime;
    const on = (error: unknown): boolean => codeOf(error) === "NODE_UNREACHABLE" && this.isUp(number);
    const policy = { limit: deadline(clock, RECONNECT_TIMEOUT_MS), on, between: () => sleep(timers, RECONNECT_BASE_MS) };
    // The session to a DataNode that was away may back off for longer than this call waits. A new one dials at once.
    const isFirstContact = this.isUp(number) && this.#answeredAs.get(number) !== this.node(number)?.run?.id;
    if (isFirstContact && this.#session(number).state === "unreachable") this.#session(number).close();
    return await retry(policy, () => this.call(number, 0, body, timeoutMs));
  }

  async newerMap(number: NodeNumber, timeoutMs: number): Promise<ClusterMap | undefined> {
    const { generation, version } = this.map();
    const answer = await this.call(number, 0, { map: { generation, version } }, timeoutMs);
    if (!answer.map?.map.length) return undefined;
    const map = mapCodec.decode(answer.map.map);
    this.#checkMap?.(map);
    return checkedMap(map);
  }

  async tell(numbers: readonly NodeNumber[]): Promise<void> {
    const map = this.map();
    const { generation, version } = map;
    const body = { map: { generation, version, map: mapCodec.encode(map) } };
    const sendMap = async (number: NodeNumber): Promise<void> => {
      await this.callStarting(number, body, QUORUM_TIMEOUT_MS).catch(ignoreFailure);
    };
    await Promise.all(numbers.map(sendMap));
  }

  #session(number: NodeNumber): Session {
    return this.#dialer.session(this.node(number)?.grpc ?? NO_ADDRESS, number);
  }
}
