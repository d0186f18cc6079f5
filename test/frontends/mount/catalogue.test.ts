/** Which answers of the SuperNodes a mount shares, and for how long. */
import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { sleep } from "../../../src/core/base/concurrency/sleep.ts";
import { Catalogue } from "../../../src/frontends/mount/catalogue.ts";

function setUp() {
  const runtime = new FakeRuntime(1);
  const times = new Map(["a", "b", "c"].map((name, at) => [`/d/${name}/`, at + 1]));
  const asked: string[] = [];
  const names = async (prefix, { limit }) => {
    asked.push(prefix);
    const all = prefix === "/d/" ? [...times].map(([name, changedAtUs]) => ({ name, group: true, changedAtUs })) : [];
    return {
      entries: all.slice(0, limit),
      more: all.length > (limit ?? Infinity),
      incomplete: "",
      changedAtUs: times.get(prefix),
    };
  };
  const place = { path: "/d", stored: undefined, touches: 0 };
  const wait = (ms) => runtime.until(sleep(runtime.timers, ms));
  return { catalogue: new Catalogue({ names }, runtime, 1_000), place, times, asked, wait };
}

test("a listing does not hide a directory that is created just after it", async () => {
  const { catalogue, place, times } = setUp();
  await catalogue.list(place.path, "", 10);
  times.set("/d/new/", 4);
  expect(await catalogue.mayBeDirectory(place, "new")).toBe(true);
});

test("siblings share a request for their times, until time passes or the mount changes their parent", async () => {
  const { catalogue, place, times, asked, wait } = setUp();
  const timeOf = (name) => catalogue.changedAtUs(`/d/${name}`, place);
  expect([await timeOf("a"), await timeOf("b"), await timeOf("c")]).toEqual([1, 2, 3]);
  expect(asked).toEqual(["/d/a/", "/d/"]);
  times.set("/d/new/", 4).set("/d/c/", 5);
  expect(await timeOf("new")).toBe(4);
  place.touches += 1;
  expect([await timeOf("c"), await timeOf("b")]).toEqual([5, 2]);
  times.set("/d/c/", 6);
  await wait(100);
  expect(await timeOf("c")).toBe(6);
});
