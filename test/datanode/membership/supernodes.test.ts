import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { SuperNodes } from "../../../src/datanode/membership/supernodes.ts";

const ALL = ["a:1", "b:1", "c:1"];

/** `states`, by address: `up`, `frozen`, or the code with which it refuses. */
function superNodes(states, given = ["a:1"], known = ALL) {
  const runtime = new FakeRuntime(1);
  const asked = [];
  const connect = (address) => ({
    heartbeat: async () => {
      asked.push(address);
      if (states[address] === "frozen") await new Promise(() => {});
      if (states[address] !== "up") throw new QdfsError(states[address] ?? "CLUSTER_UNREACHABLE", address);
      return address;
    },
    close: () => {},
  });
  const supernodes = new SuperNodes(runtime, { connect }, given, known);
  return async () => {
    const beganMs = runtime.clock.monotonicMs();
    const result = await runtime.until(supernodes.call((one) => one.heartbeat(), 500).catch(({ code }) => code));
    return { result, asked: asked.splice(0), seconds: Math.round((runtime.clock.monotonicMs() - beganMs) / 500) / 2 };
  };
}

test("a call passes over SuperNodes that are dead, starting or frozen, and the next begins with the one that answered", async () => {
  const states = { "b:1": "CLUSTER_WAITING", "c:1": "up" };
  const call = superNodes(states);
  expect(await call()).toEqual({ result: "c:1", asked: ALL, seconds: 0 });
  expect(await call()).toEqual({ result: "c:1", asked: ["c:1"], seconds: 0 });
  Object.assign(states, { "c:1": "frozen", "a:1": "up" });
  expect(await call()).toEqual({ result: "a:1", asked: ["c:1", "a:1"], seconds: 0.5 });
  expect((await call()).asked).toEqual(["a:1"]);
});

test("a new DataNode tries all addresses that it was given", async () => {
  expect((await superNodes({ "a:1": "frozen", "c:1": "up" }, ALL, [])()).result).toBe("c:1");
});

test("while none leads, a call does not wait for the frozen leader", async () => {
  const call = superNodes({ "a:1": "frozen", "b:1": "SUPERSEDED", "c:1": "SUPERSEDED" });
  expect(await call()).toEqual({ result: "CLUSTER_UNREACHABLE", asked: ALL, seconds: 0.5 });
});

test("a refusal is final", async () => {
  expect(await superNodes({ "a:1": "DISK_REFUSED", "b:1": "up" })()).toMatchObject({ result: "DISK_REFUSED", asked: ["a:1"] });
});

test("another cluster at the given address is reported at the start, and passed over later", async () => {
  const states = { "a:1": "WRONG_CLUSTER", "b:1": "up" };
  const call = superNodes(states);
  expect((await call()).result).toBe("WRONG_CLUSTER");
  states["a:1"] = "up";
  await call();
  states["a:1"] = "WRONG_CLUSTER";
  expect((await call()).result).toBe("b:1");
});
