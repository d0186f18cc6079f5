/** What every SessionDialer must do, together with its server side, whatever carries the batches. */
import { describe, expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { SESSION_IN_FLIGHT_MAX } from "../../../src/adapters/transport/session/batched-session.ts";
import { SessionBudget } from "../../../src/adapters/transport/session/budget.ts";
import { HINT_DELAY_MS } from "../../../src/adapters/transport/session/outbox.ts";
import type { SessionService } from "../../../src/adapters/transport/session/wire.ts";
import { codeOf, QdfsError } from "../../../src/core/base/errors.ts";
import { INLINE_BYTES_MAX, SESSION_BUFFER_BYTES_MAX } from "../../../src/core/limits.ts";
import type { Caller, LamportCounter, Runtime, Session, SessionDialer, SessionHandler } from "../../../src/core/ports.ts";
import { failureAnswer } from "../../../src/core/wire/failure.ts";
import type { AnswerBody, Chosen, Hello, Request, RequestBody } from "../../../src/core/wire/generated/messages.ts";
import { LONG } from "../../support/long.ts";
import { atOnceMs, HANG_MS } from "../../support/patience.ts";

export interface SessionWorld {
  readonly runtime: Runtime;
  /** Starts a server, on a new address or in the place of an earlier one. */
  serve(service: SessionService, address?: string): Promise<{ address: string; kill(): void }>;
  dialer(counter: LamportCounter, hello: () => Hello): SessionDialer;
  /** An address on which nothing listens. */
  deadAddress(): Promise<string>;
  /** Advances time until the promise has settled. */
  until<T>(promise: Promise<T>): Promise<T>;
  pass(spanMs: number): Promise<void>;
  close(): void;
}

/** Expects that the server answers. If time is virtual, it must do so within `spanMs`. */
async function found(world: SessionWorld, session: Session, spanMs: number): Promise<void> {
  await world.pass(spanMs);
  while (session.state !== "ready" && !(world.runtime instanceof FakeRuntime)) await world.pass(10);
  expect(session.state).toBe("ready");
}

export class TestCounter implements LamportCounter {
  observed = 0;
  #value: number;
  constructor(value: number) {
    this.#value = value;
  }
  current(): number {
    return this.#value;
  }
  observe(counter: number): void {
    this.observed += 1;
    this.#value = Math.max(this.#value, counter);
  }
}

const BALLOT = { configuration: 3, counter: 2 ** 41, node: 7 };
const NONE = new Uint8Array();

export function readOf(path: string, version = 0): RequestBody {
  return { read: { path, want: 2, version } };
}

export function heldOf(content: Uint8Array): AnswerBody {
  return { held: { ballot: BALLOT, head: Buffer.from("head"), chosen: true, content, contentHeld: true } };
}

/** Answers every read with its own path as content. */
const echo: SessionHandler = {
  hello: () => {},
  chosen: () => {},
  request: (request, answer) => answer(heldOf(Buffer.from(request.read?.path ?? ""))),
};

interface Scene {
  readonly world: SessionWorld;
  readonly address: string;
  readonly dialer: SessionDialer;
  readonly kill: () => void;
  readonly serverCounter: TestCounter;
  readonly clientCounter: TestCounter;
}

export function serviceOf(handler: Partial<SessionHandler>, counter: LamportCounter = new TestCounter(1)): SessionService {
  const hello = (): Hello => ({ clusterId: "here", node: 1, version: "test" });
  return { handler: { ...echo, ...handler }, hello, counter, budget: new SessionBudget() };
}

async function code(world: SessionWorld, promise: Promise<unknown>): Promise<string | undefined> {
  try {
    await world.until(promise);
    return undefined;
  } catch (error) {
    return codeOf(error) ?? "not a QdfsError";
  }
}

export function sessionConformance(name: string, makeWorld: () => Promise<SessionWorld>): void {
  async function scene(handler: Partial<SessionHandler>, run: (scene: Scene) => Promise<void>): Promise<void> {
    const world = await makeWorld();
    const serverCounter = new TestCounter(50);
    const clientCounter = new TestCounter(10);
    const dialer = world.dialer(clientCounter, () => ({ clusterId: "here", node: 4, version: "test" }));
    try {
      const { address, kill } = await world.serve(serviceOf(handler, serverCounter));
      await run({ world, address, dialer, kill, serverCounter, clientCounter });
    } finally {
      dialer.close();
      world.close();
    }
  }

  describe(`${name}: calls`, () => {
    test("the server knows where a request comes from, and which DataNode sent it", async () => {
      const callers: Caller[] = [];
      const request: SessionHandler["request"] = (asked, answer, caller) => {
        callers.push(caller);
        echo.request(asked, answer, caller);
      };
      await scene({ request }, async ({ world, dialer, address }) => {
        await world.until(dialer.session(address).call(1, readOf("/a"), HANG_MS));
        expect(callers).toEqual([{ address: expect.stringMatching(/./), node: 4 }]);
      });
    });

    test("every answer reaches its own request, whatever the order", async () => {
      const waiting: [Request, (body: AnswerBody) => void][] = [];
      const request: SessionHandler["request"] = (asked, answer) => {
        waiting.push([asked, answer]);
        if (waiting.length === 100)
          for (const [held, reply] of waiting.reverse()) reply(heldOf(Buffer.from(held.read?.path ?? "")));
      };
      await scene({ request }, async ({ world, dialer, address }) => {
        const session = dialer.session(address);
        const calls = Array.from({ length: 100 }, (_, index) => session.call(1, readOf(`/file ${index}`), HANG_MS));
        const answers = await world.until(Promise.all(calls));
        expect(answers.map(({ held }) => Buffer.from(held?.content ?? NONE).toString())).toEqual(
          calls.map((_, index) => `/file ${index}`),
        );
        expect(session.state).toBe("ready");
        expect(session.inFlight).toBe(0);
        expect(session.latencyMs).toBeGreaterThan(0);
      });
    });

    test("a request and its answer arrive with all their fields", async () => {
      const seen: Request[] = [];
      const request: SessionHandler["request"] = (asked, answer) => {
        seen.push(asked);
        answer({ promised: { ballot: BALLOT, head: Buffer.from([0, 255]), chosen: false, forgotten: 2 ** 52 } });
      };
      await scene({ request }, async ({ world, dialer, address }) => {
        const accept = {
          path: "/a/ü/漢",
          ballot: BALLOT,
          head: Buffer.from([1, 2]),
          random: "0a",
          inline: true,
          content: Buffer.alloc(70_000, 9),
        };
        const answer = await world.until(dialer.session(address).call(12, { accept }, HANG_MS));
        expect(seen[0]?.configuration).toBe(12);
        expect(seen[0]?.accept?.path).toBe(accept.path);
        expect({ ...seen[0]?.accept?.ballot }).toEqual(BALLOT);
        expect(seen[0]?.accept?.content).toEqual(accept.content);
        expect(seen[0]?.read ?? null).toBeNull();
        expect(answer.promised?.head).toEqual(Buffer.from([0, 255]));
        expect(answer.promised?.forgotten).toBe(2 ** 52);
        expect(answer.failure ?? null).toBeNull();
      });
    });

    test("a failure arrives as the error that was sent, and an unknown code as BUG", async () => {
      const request: SessionHandler["request"] = (asked, answer) => {
        const conflict = failureAnswer(new QdfsError("CONFLICT", "too slow", { tries: 3 }));
        const strange = { failure: { code: "FROM_THE_FUTURE", message: "?", details: "{" } };
        answer(asked.read?.path === "/known" ? conflict : strange);
      };
      await scene({ request }, async ({ world, dialer, address }) => {
        const session = dialer.session(address);
        const error = await world.until(session.call(1, readOf("/known"), HANG_MS).catch((caught) => caught));
        expect(error).toBeInstanceOf(QdfsError);
        expect([error.code, error.message, error.details]).toEqual(["CONFLICT", "too slow", { tries: 3 }]);
        expect(await code(world, session.call(1, readOf("/strange"), HANG_MS))).toBe("BUG");
      });
    });

    test("a call without an answer ends as NODE_SILENT in time, and a late answer does no harm", async () => {
      const late: (() => void)[] = [];
      const request: SessionHandler["request"] = (asked, answer, caller) => {
        if (asked.read?.path === "/late") late.push(() => answer(heldOf(Buffer.from("late"))));
        else echo.request(asked, answer, caller);
      };
      await scene({ request }, async ({ world, dialer, address }) => {
        const session = dialer.session(address);
        await world.until(session.call(1, readOf("/warm"), HANG_MS));
        const startMs = world.runtime.clock.monotonicMs();
        expect(await code(world, session.call(1, readOf("/late"), 70))).toBe("NODE_SILENT");
        expect(world.runtime.clock.monotonicMs() - startMs).toBeWithin(65, atOnceMs(world, 160, 60_000));
        for (const run of late) run();
        const answer = await world.until(session.call(1, readOf("/next"), HANG_MS));
        expect(Buffer.from(answer.held?.content ?? NONE).toString()).toBe("/next");
      });
    });

    test("a request without a body is refused, and the session continues", async () => {
      await scene({}, async ({ world, dialer, address }) => {
        const session = dialer.session(address);
        expect(await code(world, session.call(1, {}, HANG_MS))).toBe("BAD_REQUEST");
        expect(await code(world, session.call(1, readOf("/a"), HANG_MS))).toBeUndefined();
      });
    });
  });

  describe(`${name}: batches`, () => {
    test("calls of one turn are sent in one batch, and so are their answers", async () => {
      await scene({}, async ({ world, dialer, address, serverCounter, clientCounter }) => {
        const session = dialer.session(address);
        await world.until(session.call(1, readOf("/warm"), HANG_MS));
        const counts: { readonly requests: number; readonly answers: number }[] = [];
        // On a slow machine a ping may come in between, but not every time.
        while (counts.length < 5 && !counts.some(({ requests, answers }) => requests === 1 && answers <= 2)) {
          const [atServer, atClient] = [serverCounter.observed, clientCounter.observed];
          await world.until(
            Promise.all(Array.from({ length: 1000 }, (_, index) => session.call(1, readOf(`/${index}`), HANG_MS))),
          );
          counts.push({ requests: serverCounter.observed - atServer, answers: clientCounter.observed - atClient });
        }
        const { requests, answers } = counts.at(-1) ?? { requests: 0, answers: 0 };
        expect(requests).toBe(1);
        expect(answers).toBeLessThanOrEqual(2);
      });
    });

    test("Lamport counters are merged in both directions", async () => {
      await scene({}, async ({ world, dialer, address, serverCounter, clientCounter }) => {
        const session = dialer.session(address);
        await world.until(session.call(1, readOf("/a"), HANG_MS));
        expect(clientCounter.current()).toBe(50);
        clientCounter.observe(77);
        await world.until(session.call(1, readOf("/a"), HANG_MS));
        expect(serverCounter.current()).toBe(77);
      });
    });

    test("a hint is sent with the next batch, or alone a little later", async () => {
      const hints: string[] = [];
      const chosen = (hint: Chosen): void => void hints.push(hint.path);
      await scene({ chosen }, async ({ world, dialer, address, serverCounter }) => {
        const session = dialer.session(address);
        await world.until(session.call(1, readOf("/warm"), HANG_MS));
        const before = serverCounter.observed;
        /** On a real clock, pings may come in between. */
        const batches = (): number => (world.runtime instanceof FakeRuntime ? serverCounter.observed - before : hints.length);
        const ballot = { ...BALLOT, node: 4 };
        session.hint({ path: "/of-another-node", ballot: BALLOT }); // ignored
        session.hint({ path: "/rides", ballot });
        await world.until(session.call(1, readOf("/a"), HANG_MS));
        expect([hints, batches()]).toEqual([["/rides"], 1]);
        session.hint({ path: "/alone", ballot });
        await world.pass(HINT_DELAY_MS + 30);
        while (hints.length < 2 && !(world.runtime instanceof FakeRuntime)) await world.pass(10);
        expect([hints, batches()]).toEqual([["/rides", "/alone"], 2]);
      });
    });
  });

  describe(`${name}: connections`, () => {
    test("an address has one session until that is closed", async () => {
      await scene({}, async ({ world, dialer, address }) => {
        const session = dialer.session(address);
        expect([session.state, session.address]).toEqual(["connecting", address]);
        expect(dialer.session(address)).toBe(session);
        await world.until(session.call(1, readOf("/a"), HANG_MS));
        session.close();
        expect(session.state).toBe("unreachable");
        expect(await code(world, session.call(1, readOf("/a"), HANG_MS))).toBe("NODE_UNREACHABLE");
        expect(dialer.session(address)).not.toBe(session);
        expect(await code(world, dialer.session(address).call(1, readOf("/a"), HANG_MS))).toBeUndefined();
      });
    });

    test("closing ends sent calls as NODE_SILENT", async () => {
      const arrived = Promise.withResolvers<void>();
      await scene({ request: () => arrived.resolve() }, async ({ world, dialer, address }) => {
        const session = dialer.session(address);
        const call = session.call(1, readOf("/a"), 60_000);
        call.catch(() => {});
        await world.until(arrived.promise);
        session.close();
        expect(await code(world, call)).toBe("NODE_SILENT");
      });
    });

    test("a session to a node sends nothing to another node that answers at its address", async () => {
      const seen: Request[] = [];
      const request: SessionHandler["request"] = (asked, answer) => {
        seen.push(asked);
        answer(heldOf(NONE));
      };
      await scene({ request }, async ({ world, dialer, address }) => {
        const other = dialer.session(address, 2); // the server is node 1
        expect(await code(world, other.call(1, readOf("/a"), HANG_MS))).toBe("NODE_UNREACHABLE");
        expect([other.state, seen.length]).toEqual(["unreachable", 0]);
        expect(await code(world, dialer.session(address, 1).call(1, readOf("/a"), HANG_MS))).toBeUndefined();
        expect(seen.length).toBe(1);
      });
    });

    test("the server learns who is calling, and refuses callers of another cluster", async () => {
      const hellos: Hello[] = [];
      const hello = (said: Hello): void => {
        hellos.push(said);
        if (said.clusterId !== "here") throw new QdfsError("WRONG_CLUSTER", `this is "here", not "${said.clusterId}"`);
      };
      await scene({ hello }, async ({ world, dialer, address }) => {
        await world.until(dialer.session(address).call(1, readOf("/a"), HANG_MS));
        expect([hellos.length, hellos[0]?.clusterId, hellos[0]?.node]).toEqual([1, "here", 4]);
        const stranger = world.dialer(new TestCounter(1), () => ({ clusterId: "there", node: 0, version: "" }));
        expect(await code(world, stranger.session(address).call(1, readOf("/a"), HANG_MS))).toBe("WRONG_CLUSTER");
        expect(await code(world, stranger.session(address).call(1, readOf("/a"), HANG_MS))).toBe("WRONG_CLUSTER");
        stranger.close();
      });
    });

    test("a refused connection is reported at once, and a server that starts there later is found", async () => {
      const world = await makeWorld();
      const address = await world.deadAddress();
      const dialer = world.dialer(new TestCounter(1), () => ({ clusterId: "", node: 0, version: "" }));
      const session = dialer.session(address);
      const startMs = world.runtime.clock.monotonicMs();
      expect(await code(world, session.call(1, readOf("/a"), 30_000))).toBe("NODE_UNREACHABLE");
      expect(world.runtime.clock.monotonicMs() - startMs).toBeLessThan(atOnceMs(world, 500, 30_000));
      expect(session.state).toBe("unreachable");
      expect(await code(world, session.call(1, readOf("/a"), 30_000))).toBe("NODE_UNREACHABLE");
      await world.serve(serviceOf({}), address);
      await found(world, session, 1_100);
      expect(await code(world, session.call(1, readOf("/a"), HANG_MS))).toBeUndefined();
      dialer.close();
      world.close();
    });

    test("when the server dies, sent calls end at once, and after a restart it is found within a second", async () => {
      const request: SessionHandler["request"] = (asked, answer, caller) => {
        if (asked.read?.path !== "/never") echo.request(asked, answer, caller);
      };
      await scene({ request }, async ({ world, dialer, address, kill }) => {
        const session = dialer.session(address);
        await world.until(session.call(1, readOf("/a"), HANG_MS));
        const call = session.call(1, readOf("/never"), 30_000);
        call.catch(() => {});
        await world.until(session.call(1, readOf("/later"), HANG_MS)); // so the earlier call has been sent
        const startMs = world.runtime.clock.monotonicMs();
        kill();
        expect(await code(world, call)).toBe("NODE_SILENT");
        expect(world.runtime.clock.monotonicMs() - startMs).toBeLessThan(atOnceMs(world, 100, 30_000));
        await world.pass(200);
        await world.serve(serviceOf({}), address);
        await found(world, session, 1_000);
        expect(await code(world, session.call(1, readOf("/a"), HANG_MS))).toBeUndefined();
      });
    });
  });

  describe(`${name}: bounds`, () => {
    test("at most SESSION_IN_FLIGHT_MAX calls are taken", async () => {
      await scene({ request: () => {} }, async ({ world, dialer, address }) => {
        const session = dialer.session(address);
        const calls = Array.from({ length: SESSION_IN_FLIGHT_MAX }, () => session.call(0, { sequence: {} }, 60_000));
        for (const call of calls) call.catch(() => {});
        expect(await code(world, session.call(0, { sequence: {} }, 60_000))).toBe("OVERLOADED");
        expect(session.inFlight).toBe(SESSION_IN_FLIGHT_MAX);
      });
    });

    test("at most SESSION_BUFFER_BYTES_MAX bytes wait to be sent", async () => {
      await scene({ request: (_, answer) => answer({ accepted: {} }) }, async ({ world, dialer, address }) => {
        const session = dialer.session(address);
        const accept = {
          path: "/a",
          ballot: BALLOT,
          head: NONE,
          random: "0a",
          inline: true,
          content: Buffer.alloc(INLINE_BYTES_MAX),
        };
        const fitting = Math.floor(SESSION_BUFFER_BYTES_MAX / (INLINE_BYTES_MAX + 200));
        const calls = Array.from({ length: fitting }, () => session.call(1, { accept }, 30_000));
        calls.push(...Array.from({ length: 10 }, () => session.call(1, { accept }, 30_000)));
        const outcomes = await Promise.all(calls.map((call) => code(world, call)));
        expect(outcomes.slice(0, fitting).every((outcome) => outcome === undefined)).toBe(true);
        expect(outcomes.at(-1)).toBe("OVERLOADED");
      });
    });

    test("a request too large for a message is refused before it is sent", async () => {
      await scene({}, async ({ world, dialer, address }) => {
        const accept = {
          path: "/a",
          ballot: BALLOT,
          head: Buffer.alloc(4 * 1024 * 1024),
          random: "0a",
          inline: false,
          content: NONE,
        };
        expect(await code(world, dialer.session(address).call(1, { accept }, HANG_MS))).toBe("BAD_REQUEST");
      });
    });

    test("a server takes only as many requests as it has room for answers, and answers all in the end", async () => {
      let held = 0;
      let heldMost = 0;
      const request: SessionHandler["request"] = (_, answer) => {
        held += 1;
        heldMost = Math.max(heldMost, held);
        setImmediate(() => {
          held -= 1;
          answer(heldOf(Buffer.alloc(INLINE_BYTES_MAX)));
        });
      };
      await scene({ request }, async ({ world, dialer, address }) => {
        const session = dialer.session(address);
        const calls = Promise.all(Array.from({ length: LONG ? 2000 : 600 }, () => session.call(1, readOf("/a"), 50_000)));
        let done = false;
        const settled = calls.then((answers) => {
          done = true;
          return answers;
        });
        while (!done) await world.pass(1);
        expect((await settled).every(({ held: answer }) => answer?.content.length === INLINE_BYTES_MAX)).toBe(true);
        expect(heldMost).toBeLessThanOrEqual(SESSION_BUFFER_BYTES_MAX / INLINE_BYTES_MAX);
      });
    });
  });

  describe(`${name}: silence`, () => {
    test("a live server never counts as silent, however long a request or a long poll takes", async () => {
      await scene({ request: () => {} }, async ({ world, dialer, address }) => {
        const session = dialer.session(address);
        const polls = [
          session.call(0, { changes: { after: 0, limit: 1, waitMs: 900, heads: false } }, 60_000),
          session.call(1, readOf("/a"), 60_000),
        ];
        for (const poll of polls) poll.catch(() => {});
        for (let round = 0; round < 20; round += 1) await found(world, session, 60);
        session.close();
        for (const poll of polls) expect(await code(world, poll)).toBe("NODE_SILENT");
      });
    });
  });
}
