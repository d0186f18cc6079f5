/**
 * Keeps the newest report of a gateway's ports open at one SuperNode, which answers it when the first trace begins or the last
 * one ends. So the gateway learns of traces at once, and needs no calls of its own to ask for them.
 */

import type { GatewayCalls } from "../../client/admin/gateway-calls.ts";
import { backoffMs } from "../../core/base/concurrency/backoff.ts";
import { Pauses } from "../../core/base/concurrency/sleep.ts";
import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { codeOf, ignoreFailure, isOperatingFailure, messageOf } from "../../core/base/errors.ts";
import { REPORT_WAIT_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import type { GatewayPort, ReportingGateway } from "../../core/wire/generated/messages.ts";
import type { TraceTarget } from "./trace/feed.ts";

const RETRY_MS = 100;
const RETRY_MS_MAX = 5_000;
const LAST_REPORT_MS = 500;

export interface LinkParts {
  readonly runtime: Pick<Runtime, "timers" | "random" | "log">;
  readonly calls: Pick<GatewayCalls, "reportToAny" | "at">;
  readonly gateway: ReportingGateway;
  /** Is called after the first attempt to report, and with each change. Undefined: there are no traces. */
  onTraces(target: TraceTarget | undefined): void;
}

export class SuperNodeLink {
  readonly #parts: LinkParts;
  readonly #pauses: Pauses;
  #ports: readonly GatewayPort[] = [];
  #replace = (): void => {};
  /** The SuperNode that has answered last. Undefined after a failure. */
  #address: string | undefined;
  /** The SuperNode that has traces, or "" for none. Undefined before the first attempt has ended. */
  #tracedAt: string | undefined;
  #isStopped = false;

  constructor(parts: LinkParts) {
    this.#parts = parts;
    this.#pauses = new Pauses(parts.runtime.timers);
    void this.#run();
  }

  report(ports: readonly GatewayPort[]): void {
    this.#ports = ports;
    this.#replace();
  }

  /** Tells the SuperNode that traces need not wait for this gateway any more. */
  async stop(): Promise<void> {
    const { runtime, calls, gateway } = this.#parts;
    this.#isStopped = true;
    this.#replace();
    this.#pauses.end();
    if (this.#address === undefined) return;
    const told = calls.at(this.#address).reportPorts({ ports: [], gateway, isLast: true });
    await withTimeout(runtime.timers, LAST_REPORT_MS, told.catch(ignoreFailure));
  }

  async #run(): Promise<void> {
    const { random, log } = this.#parts.runtime;
    for (let failures = 0; !this.#isStopped;) {
      try {
        if (this.#address === undefined) await this.#reportToAny();
        else {
          await this.#reportAndWait(this.#address);
          failures = 0;
        }
      } catch (error) {
        if (!isOperatingFailure(error)) throw error;
        if (this.#isStopped) return;
        log.debug("the gateway's ports were not reported", { why: messageOf(error) });
        this.#address = undefined;
        this.#noteTraces(this.#tracedAt ?? "");
        const isRefused = codeOf(error) === "ACCESS_DENIED" && failures > 2;
        await this.#pauses.for(isRefused ? REPORT_WAIT_MS : backoffMs(random, RETRY_MS, failures++, RETRY_MS_MAX));
      }
    }
  }

  async #reportToAny(): Promise<void> {
    const { calls, gateway } = this.#parts;
    const { address, isTraced } = await calls.reportToAny({ ports: this.#ports, gateway });
    this.#address = address;
    this.#noteTraces(isTraced ? address : "");
  }

  async #reportAndWait(address: string): Promise<void> {
    const { calls, gateway } = this.#parts;
    const replaced = new Promise<undefined>((resolve) => {
      this.#replace = () => resolve(undefined);
    });
    const request = { ports: this.#ports, gateway, waits: true, isTraced: this.#tracedAt === address };
    const reply = await Promise.race([calls.at(address).reportPorts(request), replaced]);
    if (reply !== undefined) this.#noteTraces(reply.isTraced ? address : "");
  }

  #noteTraces(superNode: string): void {
    if (superNode === this.#tracedAt || this.#isStopped) return;
    this.#tracedAt = superNode;
    const { id, name } = this.#parts.gateway;
    this.#parts.onTraces(superNode === "" ? undefined : { superNode, id, name });
  }
}
