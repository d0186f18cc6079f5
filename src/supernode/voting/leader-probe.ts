/**
 * Checks that a standby can call the leader (P26). Heartbeats do not show that: behind a firewall that blocks its inbound ports,
 * a leader still reaches everybody, but no DataNode and no command reaches it.
 */
import { memberWith, superNodeName } from "../../core/cluster/map/supernodes.ts";
import type { Runtime } from "../../core/ports.ts";
import type { Sender } from "../../core/wire/generated/messages.ts";
import type { KnownMap } from "../membership/known-map.ts";
import type { Peers } from "./peers.ts";

const PROBE_EVERY_MS = 2_000;
/** Probes are counted, and not seconds, so that a pause of this process is not held against the leader. */
const UNANSWERED_MAX = 3;

interface LeaderProbeParts {
  readonly runtime: Runtime;
  readonly known: KnownMap;
  readonly peers: Peers;
}

export class LeaderProbe {
  readonly #parts: LeaderProbeParts;
  #leader: { readonly diskId: string; probedMs: number; unanswered: number } | undefined;

  constructor(parts: LeaderProbeParts) {
    this.#parts = parts;
  }

  /** Called for each heartbeat. It sends a probe if one is due, and returns whether the leader counts as reachable. */
  check({ diskId, number, address }: Sender): boolean {
    const { runtime, known, peers } = this.#parts;
    const nowMs = runtime.clock.monotonicMs();
    if (this.#leader?.diskId !== diskId) this.#leader = { diskId, probedMs: nowMs, unanswered: 0 };
    const leader = this.#leader;
    const member = memberWith(known.map, diskId);
    if (member !== undefined && nowMs - leader.probedMs >= PROBE_EVERY_MS) {
      if (leader.unanswered === UNANSWERED_MAX)
        runtime.log.warn(`${superNodeName(number)} sends heartbeats, but cannot be reached. Check its firewall`, { address });
      leader.probedMs = nowMs;
      leader.unanswered += 1;
      // The probe is a pre-vote, which changes nothing.
      void peers
        .call({ ...member, address }, (other, sender) => other.vote({ sender, term: null }))
        .then((reply) => {
          if (reply !== undefined) leader.unanswered = 0;
        });
    }
    return leader.unanswered <= UNANSWERED_MAX;
  }
}
