import { describe, expect, test } from "bun:test";
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import { FLAP_MEMORY_MS, FlapDamping } from "../../../src/core/cluster/health/flap-damping.ts";
import { DOWN_AFTER_MS_MAX, DOWN_PHI, PhiDetector, SUSPECT_PHI } from "../../../src/core/cluster/health/phi-detector.ts";
import { FLAP_HOLD_MS, FLAP_HOLD_MS_MAX, FLAPS_FREE, HEARTBEAT_MS } from "../../../src/core/limits.ts";

/** How long a silence takes to reach a level after heartbeats with these intervals. */
function reaches(level: number, intervalsMs: readonly number[]): number {
  const detector = new PhiDetector(0);
  let nowMs = 0;
  for (const intervalMs of intervalsMs) {
    nowMs += intervalMs;
    detector.heard(nowMs);
  }
  for (let silentMs = 0; ; silentMs += 10) if (detector.phi(nowMs + silentMs) >= level) return silentMs;
}

const regular = Array.from({ length: 200 }, () => HEARTBEAT_MS);

describe("suspicion", () => {
  test("rises with the silence, from zero, and ends with a heartbeat", () => {
    const detector = new PhiDetector(0);
    const levels = [0, 400, 1_000, 2_000, 4_000, 8_000].map((ms) => detector.phi(ms));
    expect(levels.slice(0, 2)).toEqual([0, 0]);
    expect(levels.toSorted((a, b) => a - b)).toEqual(levels);
    detector.heard(8_000);
    expect(detector.phi(8_000 + HEARTBEAT_MS)).toBe(0);
  });

  test("a regular node is not suspected after two lost heartbeats, and is down after ten", () => {
    expect(reaches(SUSPECT_PHI, regular)).toBeGreaterThan(3 * HEARTBEAT_MS);
    expect(reaches(SUSPECT_PHI, regular)).toBeLessThan(4 * HEARTBEAT_MS);
    expect(reaches(DOWN_PHI, regular)).toBeLessThan(11 * HEARTBEAT_MS);
  });

  test("a node whose heartbeats are irregular is given more time, within bounds", () => {
    const random = seededRandom(7);
    const irregular = regular.map(() => HEARTBEAT_MS - 400 * Math.log(1 - random.unit()));
    const wild = regular.map(() => (random.unit() < 0.2 ? 4_000 : HEARTBEAT_MS));
    const times = [regular, irregular, wild].map((intervals) => reaches(DOWN_PHI, intervals));
    expect(times.toSorted((a, b) => a - b)).toEqual(times);
    expect(times[1]).toBeGreaterThan(1.3 * (times[0] ?? 0));
    expect(times[2]).toBeLessThanOrEqual(DOWN_AFTER_MS_MAX + 10);
  });

  test("of a node with the expected delays is wrong as often as the level says", () => {
    const random = seededRandom(11);
    const detector = new PhiDetector(0);
    let nowMs = 0;
    let suspected = 0;
    const beats = 20_000;
    for (let beat = 0; beat < beats; beat++) {
      nowMs += HEARTBEAT_MS - 300 - 300 * Math.log(1 - random.unit()); // the mean interval is HEARTBEAT_MS
      if (detector.phi(nowMs) >= SUSPECT_PHI) suspected += 1;
      detector.heard(nowMs);
    }
    // Beyond the mean lies the tail, which holds 1/e of an exponential distribution.
    expect(suspected / beats).toBeGreaterThan(0.3 * 10 ** -SUSPECT_PHI * Math.exp(-1));
    expect(suspected / beats).toBeLessThan(3 * 10 ** -SUSPECT_PHI * Math.exp(-1));
  });

  test("a long absence does not affect the learned intervals", () => {
    const away = [...regular, 600_000, HEARTBEAT_MS];
    expect(reaches(DOWN_PHI, away)).toBe(reaches(DOWN_PHI, regular));
  });

  test("time in which the listener itself was paused does not count", () => {
    const detector = new PhiDetector(0);
    detector.excuse(60_000);
    expect(detector.phi(60_000 + HEARTBEAT_MS)).toBe(0);
    detector.heard(60_000 + HEARTBEAT_MS);
    expect(detector.phi(60_000 + 3 * HEARTBEAT_MS)).toBeGreaterThan(0);
  });
});

describe("steadiness", () => {
  test("the wait doubles up to its limit, whatever a node does", () => {
    const damping = new FlapDamping(0, false);
    let nowMs = 0;
    const holds: number[] = [];
    for (let times = 1; times <= FLAPS_FREE + 8; times++) {
      damping.vanished(nowMs);
      damping.vanished(nowMs + 1); // still the same absence
      nowMs += 10;
      damping.back(nowMs);
      holds.push(damping.heldForMs(nowMs));
    }
    expect(holds.slice(0, FLAPS_FREE + 3)).toEqual([0, 0, FLAP_HOLD_MS, 2 * FLAP_HOLD_MS, 4 * FLAP_HOLD_MS]);
    expect(Math.max(...holds)).toBe(FLAP_HOLD_MS_MAX);
    expect(damping.heldForMs(nowMs + FLAP_HOLD_MS_MAX)).toBe(0);
  });

  test("while a node is away its full wait is still to come, and after a long calm period all is forgotten", () => {
    const damping = new FlapDamping(0, false);
    for (let times = 0; times < 3; times++) {
      damping.vanished(0);
      damping.back(0);
    }
    damping.vanished(1_000);
    expect(damping.heldForMs(100_000)).toBe(2 * FLAP_HOLD_MS);
    expect(damping.flaps(1_000 + FLAP_MEMORY_MS - 1)).toBe(4);
    expect(damping.heldForMs(1_000 + FLAP_MEMORY_MS)).toBe(0);
  });

  test("a node that was away from the start, or said goodbye, has not vanished", () => {
    const damping = new FlapDamping(0, true);
    for (let times = 0; times < 5; times++) {
      damping.vanished(times);
      damping.back(times);
      damping.left();
    }
    expect(damping.flaps(10)).toBe(0);
  });
});
