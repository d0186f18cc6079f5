/** Sends requests that only a SuperNode can answer: listings, usage, status. Tries the known addresses, skipping DataNodes. */
import { otherCluster } from "../../access/token.ts";
import { backoffMs } from "../../base/backoff.ts";
import { codeOf, type ErrorCode, messageOf, QdfsError } from "../../base/errors.ts";
import { sleep } from "../../base/sleep.ts";
import { RETRY_BASE_MS, RETRY_MAX_MS } from "../../limits.ts";
import type { Runtime, SuperNodeApi } from "../../ports.ts";
import type { ControlServers } from "./control-servers.ts";
import { EventQueue } from "./event-queue.ts";
import type { MapHolder } from "./map-holder.ts";

/** How long a client that has the map looks for a SuperNode. A live one answers a listing within LISTING_WAIT_MS. */
export const REACH_SUPERNODE_MS = 4_300;

type Told<Answer> = { readonly answer: Answer } | { readonly error: unknown };

/** Errors that mean "not a SuperNode, or not one that is serving": try the next address. */
const PASSED_OVER: ReadonlySet<ErrorCode> = new Set([
  "CLUSTER_UNREACHABLE",
  "CLUSTER_WAITING",
  "NOT_ALLOWED",
  "SHUTTING_DOWN",
  "SUPERSEDED",
  "WRONG_CLUSTER",
]);

/** Errors of a server that is starting, or that is going to start again. */
const PASSING: ReadonlySet<ErrorCode> = new Set(["CLUSTER_WAITING", "SHUTTING_DOWN"]);

/**
 * A SuperNode that serves gives the counts (`need`) when it refuses for lack of DataNodes. That is a real answer. One that does
 * not serve yet gives none.
 */
function isDecision(error: unknown): boolean {
  return error instanceof QdfsError && error.code === "CLUSTER_WAITING" && error.details.need !== undefined;
}

export class SuperNodes {
  readonly #holder: MapHolder;
  readonly #servers: ControlServers;
  readonly #runtime: Runtime;
  readonly #absentMs: number;

  /** `absentMs`: how long to try again while no SuperNode runs, because one may be about to start. */
  constructor(holder: MapHolder, servers: ControlServers, runtime: Runtime, absentMs = REACH_SUPERNODE_MS) {
    this.#holder = holder;
    this.#servers = servers;
    this.#runtime = runtime;
    this.#absentMs = absentMs;
  }

  /**
   * The first answer. Tries all addresses again and again for `reachMs`, because a SuperNode may just be starting.
   * @throws QdfsError CLUSTER_UNREACHABLE if no SuperNode answers in time; ACCESS_DENIED if one has other keys than our cluster;
   * or the error that a SuperNode answered
   */
  async call<Answer>(
    ask: (server: SuperNodeApi) => Promise<Answer>,
    reachMs = Math.max(REACH_SUPERNODE_MS, this.#absentMs),
  ): Promise<Answer> {
    const { clock, timers, random } = this.#runtime;
    const beganMs = clock.monotonicMs();
    const deadlineMs = beganMs + reachMs;
    for (let tries = 0; ; tries += 1) {
      const causes: string[] = [];
      let isAbsent = true;
      let untrusted: string | undefined;
      for (const address of this.#holder.superNodeAddresses()) {
        const told = await this.#told(address, ask, deadlineMs - clock.monotonicMs());
        if (told === undefined) {
          causes.push(`${address} does not answer`);
          break;
        }
        if ("answer" in told) return told.answer;
        const code = codeOf(told.error);
        if (code === undefined || !PASSED_OVER.has(code) || isDecision(told.error)) throw told.error;
        isAbsent &&= !PASSING.has(code);
        if (told.error instanceof QdfsError && told.error.details.isUntrusted) untrusted = address;
        causes.push(code === "NOT_ALLOWED" ? `${address} is a DataNode` : messageOf(told.error));
      }
      const endMs = isAbsent ? Math.min(deadlineMs, beganMs + this.#absentMs) : deadlineMs;
      if (clock.monotonicMs() + RETRY_MAX_MS > endMs) {
        if (untrusted !== undefined) throw otherCluster(untrusted);
        throw new QdfsError(
          "CLUSTER_UNREACHABLE",
          `no SuperNode answers (${causes.join("; ")}). Listings and status need one, reads and writes do not`,
          { causes },
        );
      }
      void this.#holder.refresh(); // a recovered SuperNode may have another address, which the DataNodes know
      await sleep(timers, backoffMs(random, RETRY_BASE_MS, tries, RETRY_MAX_MS));
    }
  }

  /** The answer or error of the server at an address, or undefined if none comes within `patienceMs`. */
  async #told<Answer>(
    address: string,
    ask: (server: SuperNodeApi) => Promise<Answer>,
    patienceMs: number,
  ): Promise<Told<Answer> | undefined> {
    const events = new EventQueue<Told<Answer>>(this.#runtime.timers);
    ask(this.#servers.at(address)).then(
      (answer) => events.push({ answer }),
      (error: unknown) => events.push({ error }),
    );
    return await events.next(Math.max(0, patienceMs));
  }
}
