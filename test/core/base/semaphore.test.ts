import { expect, test } from "bun:test";
import { Semaphore } from "../../../src/core/base/concurrency/semaphore.ts";

test("callers that wait for slots are served in order, however many they want", async () => {
  const slots = new Semaphore(4);
  const served: string[] = [];
  const wait = (name: string, count: number) => slots.wait(count).then(() => served.push(name));
  expect(slots.take(3)).toBe(true);
  const all = [wait("more than there are", 9), wait("one", 1)];
  expect(slots.take()).toBe(false); // one is free, but others wait
  slots.give(3);
  await all[0];
  expect(served).toEqual(["more than there are"]);
  slots.give(9);
  await all[1];
  expect(served).toEqual(["more than there are", "one"]);
  expect(slots.take(3)).toBe(true);
});
