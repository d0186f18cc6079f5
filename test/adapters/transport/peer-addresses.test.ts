/** Servers keep the last good address of a peer while DNS fails, and follow a changed one. */
import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { PeerAddresses, RESOLVED_MS } from "../../../src/adapters/transport/peer-addresses.ts";

function reachedPeer() {
  const runtime = new FakeRuntime();
  const dns = { answer: async (): Promise<readonly string[]> => [], questions: 0 };
  const lookUp = () => {
    dns.questions += 1;
    return dns.answer();
  };
  const peers = new PeerAddresses(lookUp, runtime.clock, runtime.timers);
  peers.reached("Node2", "192.0.2.2");
  const later = (answer: typeof dns.answer): Promise<string> => {
    dns.answer = answer;
    runtime.advance(RESOLVED_MS);
    return runtime.until(peers.resolve("node2"), 1_000);
  };
  return { peers, dns, later };
}

const failing = () => Promise.reject(new Error("EAI_AGAIN"));

test("the last good address outlasts failed lookups, and a changed one replaces it", async () => {
  const { peers, later } = reachedPeer();
  expect(await later(failing)).toBe("192.0.2.2");
  expect(await later(async () => ["192.0.2.9"])).toBe("192.0.2.9");
  expect(await later(failing)).toBe("192.0.2.9");
  expect(await peers.resolve("node3")).toBe("node3");
});

test("a name server that hangs gets one question at a time, and its late answer counts", async () => {
  const { dns, later } = reachedPeer();
  const { promise, resolve } = Promise.withResolvers<readonly string[]>();
  expect([await later(() => promise), await later(failing), dns.questions]).toEqual(["192.0.2.2", "192.0.2.2", 1]);
  resolve(["192.0.2.9"]);
  await later(failing);
  expect(await later(failing)).toBe("192.0.2.9");
});

test("of several addresses, the one that was reached is used while DNS fails", async () => {
  const { later } = reachedPeer();
  expect(await later(async () => ["2001:db8::2", "192.0.2.2"])).toBe("node2");
  expect(await later(failing)).toBe("192.0.2.2");
});
