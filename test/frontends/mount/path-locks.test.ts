import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { sleep } from "../../../src/core/base/concurrency/sleep.ts";
import { isAtOrBelow } from "../../../src/core/base/register-name.ts";
import { PathLocks } from "../../../src/frontends/mount/path-locks.ts";
import { LONG } from "../../support/long.ts";

const PATHS = ["/a", "/a/x", "/a/x/y", "/a/z", "/ab", "/b", "/b/x"];

const covers = (turn, path) => turn.paths.some((own) => (turn.withAllBelow ? isAtOrBelow(path, own) : path === own));
const collide = (one, other) => other.paths.some((path) => covers(one, path)) || one.paths.some((path) => covers(other, path));

test("a call runs as soon as all earlier calls that it collides with have ended or failed, and no sooner", async () => {
  for (let seed = 1; seed <= (LONG ? 2000 : 30); seed += 1) {
    const runtime = new FakeRuntime(seed);
    const { clock, random, timers } = runtime;
    const below = (count) => Math.floor(random.unit() * count);
    const locks = new PathLocks();
    const turns = [];
    const call = async () => {
      await sleep(timers, 1 + below(60));
      const paths = Array.from({ length: 1 + below(2) }, () => PATHS[below(PATHS.length)]);
      const turn = { paths, withAllBelow: below(4) === 0, calledMs: clock.monotonicMs(), beganMs: -1, endedMs: -1 };
      const fails = below(5) === 0;
      const work = async () => {
        turn.beganMs = clock.monotonicMs();
        await sleep(timers, 1 + below(8));
        turn.endedMs = clock.monotonicMs();
        if (fails) throw "failed";
        return "done";
      };
      turns.push(turn);
      expect(await locks.run(() => paths, work, turn.withAllBelow).catch(String)).toBe(fails ? "failed" : "done");
    };
    await runtime.until(Promise.all(Array.from({ length: 30 }, call)));
    const dueMs = turns.map((turn, at) =>
      Math.max(turn.calledMs, ...turns.slice(0, at).flatMap((earlier) => (collide(earlier, turn) ? [earlier.endedMs] : []))),
    );
    expect(
      turns.map(({ beganMs }) => beganMs),
      `seed ${seed}`,
    ).toEqual(dueMs);
  }
});

test("a call whose name is renamed while it waits takes the turn of the new name", async () => {
  const runtime = new FakeRuntime();
  const locks = new PathLocks();
  const order = [];
  let path = "/old";
  const turn = (name, pathsOf, ms, last = () => {}) =>
    locks.run(pathsOf, async () => {
      order.push(`${name} begins`);
      await sleep(runtime.timers, ms);
      last();
      order.push(`${name} ends`);
    });
  const rename = () => {
    path = "/new";
  };
  const calls = [
    turn("rename", () => ["/old", "/new"], 1, rename),
    turn("write", () => [path], 1),
    turn("open", () => ["/new"], 5),
  ];
  await runtime.until(Promise.all(calls));
  expect(order).toEqual(["rename begins", "rename ends", "open begins", "open ends", "write begins", "write ends"]);
});
