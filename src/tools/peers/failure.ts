/** A single writer while a storage node fails. */
import { SIZE_BYTES_USUAL } from "./flags.ts";
import { contentOf } from "./load.ts";
import type { StorageNode, Store } from "./system.ts";

export type Fault = "killed" | "frozen";

const CONTENT = contentOf(SIZE_BYTES_USUAL);
const BEFORE_MS = 500;
/** The node has rejoined after this time. */
const AFTER_MS = 2000;
/** A put without an answer is sent again after this time, so that its time limit does not matter. The first answer counts. */
const AGAIN_MS = 200;
const PUT_MS = 60_000;

/**
 * Puts one object after the other. Resolves with the longest time between two acknowledged puts after the fault began. Rejects if
 * puts still fail when the node is back.
 */
export async function longestWaitMs(store: Store, node: StorageNode, fault: Fault, awayMs: number): Promise<number> {
  let [longestMs, lastMs, done] = [0, performance.now(), false];
  const write = async () => {
    for (let index = 0; !done; index++) {
      await putAtLast(store, `${fault}/${lastMs}/${index}`);
      const nowMs = performance.now();
      longestMs = Math.max(longestMs, nowMs - lastMs);
      lastMs = nowMs;
    }
  };
  const writing = write();
  const fail = async () => {
    await Bun.sleep(BEFORE_MS);
    longestMs = 0;
    node.signal(fault === "killed" ? "SIGKILL" : "SIGSTOP");
    await Bun.sleep(awayMs);
    if (fault === "killed") await node.restart();
    else node.signal("SIGCONT");
    await Bun.sleep(AFTER_MS);
    done = true;
  };
  await Promise.all([writing, fail()]);
  return longestMs;
}

function putAtLast(store: Store, key: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const stop = () => {
      clearInterval(again);
      clearTimeout(late);
    };
    const attempt = () => {
      const acknowledged = () => {
        stop();
        resolve();
      };
      store.put(key, CONTENT).then(acknowledged, () => {}); // another attempt follows
    };
    const again = setInterval(attempt, AGAIN_MS);
    const late = setTimeout(() => {
      stop();
      reject(new Error(`no put succeeded for ${PUT_MS / 1000} s`));
    }, PUT_MS);
    attempt();
  });
}
