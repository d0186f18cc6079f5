/** Several events are worked on at a time, but those of one file in their order. */
import { beforeEach, expect, test } from "bun:test";
import { InOrder } from "../../../src/frontends/s3/notifications/in-order.ts";

let ending: AbortController;
let events: InOrder;
/** Ends the work on an event. */
let end: Map<string, (isDone: boolean) => void>;

beforeEach(() => {
  ending = new AbortController();
  events = new InOrder("0", ending.signal);
  end = new Map();
});

const begin = (position: string, path: string) =>
  events.add(position, path, Number(position), () => new Promise((resolve) => void end.set(position, resolve)));

/** Lets promises settle. */
const settle = () => Bun.sleep(1);

test("the position is where everything before is done", async () => {
  for (const [position, path] of [
    ["1", "/a"],
    ["2", "/b"],
    ["3", "/a"],
  ] as const)
    await begin(position, path);
  await settle();
  expect([...end.keys()]).toEqual(["1", "2"]); // the next one of /a waits
  end.get("2")?.(true);
  await settle();
  expect([events.position, events.oldestMs]).toEqual(["0", 1]);
  end.get("1")?.(true);
  await settle();
  expect([events.position, events.oldestMs]).toEqual(["2", 3]);
  end.get("3")?.(true);
  await events.settled();
  expect([events.position, events.oldestMs]).toEqual(["3", undefined]);
});

test("an event that does not get done lets only some others pass", async () => {
  let begun = 0;
  const add = async () => {
    for (; begun < 200; begun += 1) await events.add(String(begun + 1), `/${begun}`, 1, async () => true);
  };
  await begin("stuck", "/stuck");
  void add();
  await settle();
  expect(begun).toBeLessThan(64);
  expect(events.position).toBe("0");
  end.get("stuck")?.(true);
  await settle();
  expect(events.position).toBe("200");
});

test("what was not done when it ended is not behind the position", async () => {
  await begin("1", "/a");
  await begin("2", "/b");
  await settle();
  ending.abort();
  end.get("1")?.(true);
  end.get("2")?.(false);
  await events.settled();
  expect(events.position).toBe("1");
});
