/** Measures how long the failure of a node holds up a writer. */
import { valuesOf } from "./load.ts";
import { type Client, eventually, type StorageNode } from "./store.ts";

export const FAULTS = ["killed", "frozen"] as const;
export type Fault = (typeof FAULTS)[number];

const BEFORE_FAULT_MS = 300;
/** Time for the node to join again. */
const AFTER_FAULT_MS = 1000;
/**
 * An unanswered put is sent again after this time, so that the client's timeout does not affect the result. The first answer
 * counts.
 */
const AGAIN_MS = 200;

/** Puts one object after the other. Resolves with the longest time without an acknowledged put while the node is away. */
export async function longestWaitMs(client: Client, node: StorageNode, fault: Fault, awayMs: number): Promise<number> {
  const values = valuesOf(4096);
  const acknowledgedMs: number[] = [];
  let done = false;
  const write = async () => {
    for (let index = 0; !done; index++) {
      const acknowledged = Promise.withResolvers<boolean>();
      const bytes = values.next();
      const attempt = () => {
        if (done) acknowledged.resolve(false);
        else
          client.put(`${fault}/${index}`, bytes).then(
            () => acknowledged.resolve(true),
            () => {},
          );
      };
      const again = setInterval(attempt, AGAIN_MS);
      attempt();
      if (await acknowledged.promise) acknowledgedMs.push(performance.now());
      clearInterval(again);
    }
  };
  await eventually(() => client.put(`${fault}/first`, values.next()));
  const writing = write();
  await Bun.sleep(BEFORE_FAULT_MS);
  node.signal(fault === "killed" ? "SIGKILL" : "SIGSTOP");
  const fromMs = performance.now();
  await Bun.sleep(awayMs);
  done = true;
  if (fault === "killed") await node.restart();
  else node.signal("SIGCONT");
  await Promise.all([writing, Bun.sleep(AFTER_FAULT_MS)]);
  return longestGapMs(acknowledgedMs, fromMs, fromMs + awayMs);
}

/** The longest stretch between `fromMs` and `toMs` that has none of the sorted times. */
export function longestGapMs(timesMs: readonly number[], fromMs: number, toMs: number): number {
  const ends = [...timesMs.filter((ms) => ms > fromMs && ms < toMs), toMs];
  return ends.reduce((longest, ms, index) => Math.max(longest, ms - (ends[index - 1] ?? fromMs)), 0);
}
