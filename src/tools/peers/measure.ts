/** Measures all systems in one run. In each round they take turns, so a drift of the machine affects all alike. */
import type { Lab } from "../limits/lab.ts";
import { proportionalMib, writtenBytes } from "../limits/processes.ts";
import { type Fault, longestWaitMs } from "./failure.ts";
import type { Flags } from "./flags.ts";
import { contentOf, drive } from "./load.ts";
import { type Cell, type Kind, mediansOf, type Result, type Sample, type SystemFacts } from "./result.ts";
import { eventually, type RunningSystem, type Store, WAYS } from "./system.ts";

export interface Competitor extends Pick<SystemFacts, "name" | "version" | "copies" | "flushes"> {
  readonly running: RunningSystem;
}

const KINDS: readonly Kind[] = ["put", "get"];
const IN_FLIGHT = [1, 32, 256];
/** Objects that the gets read. */
const OBJECTS = 500;
const FILL_IN_FLIGHT = 32;
const IDLE_MS = 2000;
const FAULTS: readonly Fault[] = ["killed", "frozen"];
/** The longest wait over all repeats is reported. */
const REPEATS = 2;
/** Only Linux reports how much a process has written and how much memory it uses. */
const KNOWS_PROCESSES = process.platform === "linux";

type Measured = Pick<Result, "systems" | "loads">;

export async function measure(
  lab: Lab,
  competitors: readonly Competitor[],
  { rounds, sizeBytes, durationMs, awayMs }: Flags,
  say: (text: string) => void,
): Promise<Measured> {
  const content = contentOf(sizeBytes);
  await Bun.sleep(IDLE_MS);
  const idle = competitors.map(memoryMib);
  say("filling");
  for (const { running } of competitors) for (const store of Object.values(running.stores)) await fill(store, content);
  const samples: Sample[] = [];
  for (let round = 0; round <= rounds; round++) {
    say(round === 0 ? "warming up" : `round ${round} of ${rounds}`);
    const measured = await measureRound(round % 2 === 0 ? competitors : competitors.toReversed(), content, durationMs);
    if (round > 0) samples.push(...measured);
  }
  const loaded = competitors.map(memoryMib);
  const systems: SystemFacts[] = [];
  for (const [index, { running, ...facts }] of competitors.entries()) {
    if (running.failing !== undefined) say(`killing and freezing nodes of ${facts.name}`);
    const waitsMs = await longestWaitsMs(lab, running, awayMs);
    systems.push({ ...facts, idleMib: idle[index] ?? null, loadedMib: loaded[index] ?? null, longestWaitMs: waitsMs });
  }
  const order = (sample: Cell) => competitors.findIndex(({ name }) => name === sample.system);
  return { systems, loads: mediansOf(samples).toSorted((a, b) => order(a) - order(b)) };
}

async function fill(store: Store, content: Uint8Array): Promise<void> {
  let next = 0;
  const loop = async () => {
    while (next < OBJECTS) {
      const key = `get/${next++}`;
      await eventually(() => store.put(key, content)); // SeaweedFS refuses some puts while it makes its first volumes
    }
  };
  await Promise.all(Array.from({ length: FILL_IN_FLIGHT }, loop));
}

let keys = 0;

/** Each put makes a new object. Each get reads one of OBJECTS. */
function operationOf(store: Store, kind: Kind, content: Uint8Array): () => Promise<unknown> {
  if (kind === "put") return () => store.put(`put/${keys++}`, content);
  return async () => {
    const { byteLength } = await store.get(`get/${keys++ % OBJECTS}`);
    if (byteLength !== content.length) throw new Error(`got ${byteLength} bytes`);
  };
}

async function measureRound(
  competitors: readonly Competitor[],
  content: Uint8Array,
  durationMs: number,
): Promise<readonly Sample[]> {
  const samples: Sample[] = [];
  for (const way of WAYS) {
    for (const kind of KINDS) {
      for (const inFlight of IN_FLIGHT) {
        for (const { name, running } of competitors) {
          const store = running.stores[way];
          if (store === undefined) continue;
          const before = writtenBy(running);
          const { count, ...rate } = await drive(inFlight, durationMs, operationOf(store, kind, content));
          const written = KNOWS_PROCESSES ? (writtenBy(running) - before) / count : null;
          samples.push({ system: name, way, kind, inFlight, ...rate, writtenBytes: written });
        }
      }
    }
  }
  return samples;
}

function writtenBy({ pids }: RunningSystem): number {
  return KNOWS_PROCESSES ? pids.reduce((sum, pid) => sum + writtenBytes(pid), 0) : 0;
}

function memoryMib({ running }: Competitor): number | null {
  return KNOWS_PROCESSES ? running.pids.reduce((sum, pid) => sum + proportionalMib(pid), 0) : null;
}

async function longestWaitsMs(lab: Lab, { failing }: RunningSystem, awayMs: number): Promise<SystemFacts["longestWaitMs"]> {
  const longest: Partial<Record<Fault, number>> = {};
  if (failing === undefined) return longest;
  for (const fault of FAULTS) {
    for (let repeat = 0; repeat < REPEATS; repeat++) {
      const { node, store } = await failing();
      lab.endLater(async () => node.signal("SIGCONT")); // a frozen process would not end
      longest[fault] = Math.max(longest[fault] ?? 0, await longestWaitMs(store, node, fault, awayMs));
    }
  }
  return longest;
}
