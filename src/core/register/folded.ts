/**
 * Phase 1 folded into the accept (P24). The coordinator is a replica of the file and knows that its own accepted value, at ballot
 * m, is chosen. An absent file counts as chosen. The coordinator promises its next ballot b to itself and sends the accept of b
 * at once, marked "base m". A replica takes a marked accept only if it would promise b and has accepted nothing above m. The
 * coordinator's own replica accepts only after another one has. So a put takes one round trip and one fsync.
 *
 * Why this is a complete phase 1 for R <= 2. The coordinator has promised b and holds m. The first replica that took the marked
 * accept promised b with it, and held nothing above m before. These are R promises. The highest accepted ballot that they show is
 * m, whose value is chosen, and the proposed value was built on it (P6). Every other replica that accepts b promises it first, as
 * always. A replica that holds something above m refuses, which costs one phase 1 at a new ballot.
 *
 * The coordinator's own copy must come second. Suppose it came first, and the coordinator crashed right after. One replica would
 * hold b, built on m, while another may hold a chosen value between m and b. A later phase 1 that meets both would take b for the
 * newest, and the chosen value would be lost.
 *
 * R must be 2. With R = 3, a replica could take b although the third promise would have shown a newer value. With R = 1 there is
 * nothing to fold, because the coordinator's own promise is a complete phase 1. While the configuration is joint, phase 1 is done
 * in full.
 */
import type { NodeNumber } from "../base/ids.ts";
import type { Configuration } from "../wire/generated/messages.ts";

export function mayFold({ sets }: Configuration, self: NodeNumber): boolean {
  const [set] = sets;
  return sets.length === 1 && set !== undefined && set.r === 2 && set.nodes.includes(self);
}
