/** How a target opens, drops and reopens the connection to a broker, whatever the broker's library does. */
import { beforeEach, expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { batched } from "../../../src/frontends/s3/notifications/senders/batches.ts";
import { Target } from "../../../src/frontends/s3/notifications/target.ts";
import { until } from "../../support/patience.ts";
import { FakeQueue } from "./fake-queue.ts";

let queue: FakeQueue;
let runtime: FakeRuntime;
let target: Target;

beforeEach(() => {
  [queue, runtime] = [new FakeQueue(), new FakeRuntime()];
  target = new Target({ name: "jobs", kind: "fake", settings: {}, secrets: ["hunter2"] }, runtime, queue.kind);
});

const notify = (key: string, ended?: AbortSignal) => target.notify({ key }, ended).catch(({ message }) => message);
const notifyAll = (keys: string) => Promise.all([...keys].map((key) => notify(key)));

test("the first message opens the connection, and all share it, also after a refusal", async () => {
  expect(queue.attempts).toEqual([]);
  queue.refusedKeys.add("b");
  expect(await notifyAll("abc")).toEqual([undefined, { reason: "the message is too large" }, undefined]);
  await notifyAll("defghi");
  expect([queue.keys.join(""), queue.attempts.length]).toEqual(["acdefghi", 1]);
});

test("while the broker is down, many messages cause few connections, and their errors have no secrets", async () => {
  queue.state = "down";
  const errors = [...(await notifyAll("abcdefgh")), await notify("i")];
  expect(new Set(errors)).toEqual(new Set(["the fake queue is unavailable: the password … is wrong for fake://…@host"]));
  expect(queue.attempts).toHaveLength(1);
  const { recovery } = target;
  await runtime.advance(500);
  await notify("j");
  expect([queue.attempts.length, recovery.aborted]).toEqual([2, false]);
  queue.state = "up";
  await runtime.advance(500);
  expect([await notify("k"), recovery.aborted, target.recovery.aborted]).toEqual([undefined, true, false]);
});

test("a timeout drops the connection, and fails its other messages at once", async () => {
  queue.state = "hanging";
  const first = notify("a");
  await until(() => queue.held === 1);
  await runtime.advance(59_000);
  const second = notify("b");
  await until(() => queue.held === 2);
  await runtime.advance(1_000);
  for (const error of [await first, await second]) expect(error).toContain("did not answer within 60 s");
  expect(queue.open).toBe(0);
  queue.state = "up";
  expect([await notify("c"), queue.open]).toEqual([undefined, 1]);
});

test("a connection that breaks fails its messages, and the next message opens another", async () => {
  queue.state = "hanging";
  const pending = notify("a");
  await until(() => queue.held === 1);
  queue.attempts[0].lost(new Error("the broker has left"));
  expect(await pending).toEndWith("the broker has left");
  queue.state = "up";
  expect([await notify("b"), queue.attempts.length, queue.open]).toEqual([undefined, 2, 1]);
});

test("a connection that opens after its timeout is closed, and sends nothing", async () => {
  const { promise, resolve } = Promise.withResolvers<void>();
  queue.opening = promise;
  const pending = notify("old");
  await until(() => queue.attempts.length === 1);
  await runtime.advance(60_000);
  expect([await pending, queue.attempts[0].signal.aborted]).toEqual([expect.stringContaining("did not answer"), true]);
  resolve();
  await notify("new");
  expect([queue.keys, queue.open]).toEqual([["new"], 1]);
});

test("the waiting messages of a notifier that has ended are not sent, but those of others are", async () => {
  const { promise, resolve } = Promise.withResolvers<void>();
  queue.opening = promise;
  const ended = new AbortController();
  const all = [notify("first"), ...[..."abcdef"].map((key) => notify(key, ended.signal)), notify("last")];
  await until(() => queue.attempts.length === 1);
  ended.abort();
  resolve();
  await Promise.all(all);
  expect([queue.keys, queue.attempts.length]).toEqual([["first", "last"], 1]);
});

test("a closed target fails all its messages, and opens no further connection", async () => {
  queue.state = "hanging";
  const pending = notifyAll("abcdef");
  await until(() => queue.held === 4);
  target.close();
  for (const error of await pending) expect(error).toEndWith("the gateway is stopping");
  expect([queue.attempts.length, queue.open]).toEqual([1, 0]);
});

test("messages that arrive during a batch form the next one, and share its failure", async () => {
  const batches: string[] = [];
  const send = batched(async (messages) => {
    const keys = messages.map(({ key }) => key);
    batches.push(keys.join(""));
    if (keys.includes("x")) throw new Error("down");
    return keys.map((key) => (key === "c" ? { reason: "too large" } : undefined));
  });
  const sendAll = (keys: string) => Promise.all([...keys].map((key) => send({ key }).catch(({ message }) => message)));
  expect(await sendAll("abc")).toEqual([undefined, undefined, { reason: "too large" }]);
  expect(await sendAll("xy")).toEqual(["down", "down"]);
  expect(await sendAll("z")).toEqual([undefined]);
  expect(batches).toEqual(["a", "bc", "x", "z"]);
});
