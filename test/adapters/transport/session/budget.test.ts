/** What sessions may use together. The wires are in memory, and nobody reads them unless a test does. */

import { describe, expect, test } from "bun:test";
import { FakeRuntime } from "../../../../src/adapters/runtime/fake-runtime.ts";
import { BUDGET_BYTES, SESSIONS_MAX, SHARE_BYTES } from "../../../../src/adapters/transport/session/budget.ts";
import { SessionHost } from "../../../../src/adapters/transport/session/host.ts";
import { ServedSession } from "../../../../src/adapters/transport/session/served-session.ts";
import type { ServerWire } from "../../../../src/adapters/transport/session/wire.ts";
import { QdfsError } from "../../../../src/core/base/errors.ts";
import { STORE_LEVEL } from "../../../../src/core/cluster/levels/store-level.ts";
import { CONNECT_MS, INLINE_BYTES_MAX, SESSION_BUFFER_BYTES_MAX } from "../../../../src/core/limits.ts";
import type { Caller } from "../../../../src/core/ports.ts";
import { batchCodec } from "../../../../src/core/wire/codec.ts";
import type { AnswerBody, RequestBody } from "../../../../src/core/wire/generated/messages.ts";
import { heldOf, readOf, serviceOf } from "../../conformance/session.ts";

const HELLO = batchCodec.encode({ counter: 1, hello: { clusterId: "here", node: 0, version: "", storeLevel: STORE_LEVEL } });
const CONTENT = Buffer.alloc(INLINE_BYTES_MAX);

/** Takes one batch, and then none until `read`. */
class SlowWire implements ServerWire {
  readonly caller: Caller;
  paused = false;
  ended: QdfsError | undefined;
  answers = 0;
  constructor(address = "somewhere") {
    this.caller = { address, node: 0 };
  }
  write(bytes: Buffer): boolean {
    this.answers += batchCodec.decode(bytes).answers?.length ?? 0;
    return false;
  }
  end(error?: QdfsError): void {
    this.ended = error;
  }
  pause(): void {
    this.paused = true;
  }
  resume(): void {
    this.paused = false;
  }
}

/** A server that answers every request with the largest content, in the next turn or, if `slow`, when the test wants it. */
function server({ slow = false } = {}) {
  const runtime = new FakeRuntime();
  const answers: (() => void)[] = [];
  let begun = 0;
  const request = (_: unknown, answer: (body: AnswerBody) => void): void => {
    begun += 1;
    if (slow) answers.push(() => answer(heldOf(CONTENT)));
    else runtime.timers.soon(() => answer(heldOf(CONTENT)));
  };
  const service = serviceOf({ request });
  const open = () => {
    const wire = new SlowWire();
    const session = new ServedSession(runtime, wire, service);
    session.received(HELLO);
    runtime.settle();
    session.drained();
    let asked = 0;
    /** Sends one batch of equal requests. Returns how many the server begins. */
    const ask = (count: number, body: RequestBody = readOf("/a")): number => {
      const before = begun;
      const requests = Array.from({ length: count }, (_, index) => ({ ...body, configuration: 1, id: asked + index + 1 }));
      asked += count;
      session.received(batchCodec.encode({ counter: 1, requests }));
      runtime.settle();
      return begun - before;
    };
    const read = (): void => {
      session.drained();
      runtime.settle();
    };
    return { session, wire, ask, read };
  };
  return { open, answers, runtime, begun: () => begun };
}

describe("the memory of sessions", () => {
  test("is bounded for all that never read together, and one that uses little goes on", () => {
    const { open, begun } = server();
    const greedy = Array.from({ length: 40 }, open);
    for (const { ask } of greedy) ask(1_000);
    expect(begun() * INLINE_BYTES_MAX).toBeLessThan(BUDGET_BYTES + 40 * (SHARE_BYTES + INLINE_BYTES_MAX));
    expect(greedy.every(({ wire }) => wire.paused)).toBe(true);
    const small = open();
    for (let turn = 0; turn < 20; turn += 1) {
      expect(small.ask(8)).toBe(8);
      small.read();
    }
    expect([small.wire.answers, small.wire.paused]).toEqual([160, false]);
  });

  test("is all there for one session up to its own limit, and each request is answered when the client reads", () => {
    const { ask, read, wire } = server().open();
    expect(ask(1_000)).toBeWithin(200, SESSION_BUFFER_BYTES_MAX / INLINE_BYTES_MAX + 1);
    for (let turn = 0; wire.answers < 1_000 && turn < 1_000; turn += 1) read();
    expect([wire.answers, wire.paused]).toEqual([1_000, false]);
  });

  test("includes the contents of writes that are not finished, even if their client has left", () => {
    const { open, answers, runtime } = server({ slow: true });
    const ballot = { configuration: 1, counter: 1, node: 1 };
    const accept = { path: "/a", ballot, head: Buffer.of(), random: "0a", inline: true, content: CONTENT };
    const write = () => {
      const { ask, session } = open();
      let begun = 0;
      for (let batch = 0; batch < 20; batch += 1) begun += ask(20, { accept });
      session.gone();
      return begun;
    };
    expect(write()).toBeLessThanOrEqual(SESSION_BUFFER_BYTES_MAX / INLINE_BYTES_MAX);
    write();
    expect(write()).toBeLessThanOrEqual(SHARE_BYTES / INLINE_BYTES_MAX);
    for (const answer of answers.splice(0)) answer();
    runtime.settle();
    expect(write()).toBeGreaterThan(200);
  });
});

describe("the slots of sessions", () => {
  const runtime = new FakeRuntime();
  const host = new SessionHost(runtime, serviceOf({}));
  const begin = (from: string) => {
    const wire = new SlowWire(from);
    const session = host.begin(wire);
    session.received(HELLO);
    return { leave: () => host.gone(session), refusal: () => wire.ended?.code };
  };

  test("are limited for one address and for all, until somebody leaves", () => {
    const shareMax = SESSIONS_MAX / 4;
    const [first, ...others] = Array.from({ length: shareMax }, () => begin("a"));
    expect([first?.refusal(), others.at(-1)?.refusal()]).toEqual([undefined, undefined]);
    const refused = begin("a");
    expect([refused.refusal(), begin("b").refusal()]).toEqual(["OVERLOADED", undefined]);
    refused.leave();
    expect(begin("a").refusal()).toBe("OVERLOADED");
    first?.leave();
    expect(begin("a").refusal()).toBeUndefined();
    for (let index = shareMax + 1; index < SESSIONS_MAX; index += 1) begin(`c${index}`);
    expect(begin("d").refusal()).toBe("OVERLOADED");
    others[0]?.leave();
    expect(begin("d").refusal()).toBeUndefined();
  });

  test("are not for clients that say nothing", () => {
    const wire = new SlowWire();
    new SessionHost(runtime, serviceOf({})).begin(wire);
    runtime.advance(CONNECT_MS - 1);
    expect(wire.ended).toBeUndefined();
    runtime.advance(2);
    expect(wire.ended).toBeInstanceOf(QdfsError);
  });
});
