import { describe, expect, test } from "bun:test";
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import { codeOf } from "../../../src/core/base/errors.ts";
import { SignIn } from "../../../src/frontends/console/sign-in/sign-in.ts";

const HOURS = 3_600_000;
let nowMs = 0;
const clock = { monotonicMs: () => nowMs, wallMs: () => nowMs };
const begin = () => new SignIn(seededRandom(1), clock);
const at = (path: string, cookie = "") => new Request(`http://127.0.0.1:7090${path}`, { headers: { cookie } });

function refusal(work: () => unknown): string | undefined {
  try {
    work();
    return undefined;
  } catch (error) {
    return codeOf(error);
  }
}

describe("the link of `qdfs console`", () => {
  test("signs one browser in, once, for twelve hours", () => {
    const signIn = begin();
    expect(refusal(() => signIn.check(at("/api/status")))).toBe("ACCESS_DENIED");
    expect(signIn.enter(at("/?key=wrong"))?.status).toBe(401);
    const cookie = signIn.enter(at(`/?key=${signIn.key}`))?.headers.get("set-cookie") ?? "";
    expect(cookie).toMatch(/^qdfs-7090=[0-9a-f]{32}; Max-Age=43200; Path=\/; HttpOnly; SameSite=Strict$/);
    const [session = ""] = cookie.split(";");
    expect(signIn.enter(at(`/?key=${signIn.key}`))?.status).toBe(401);
    expect(refusal(() => signIn.check(at("/api/status", `other=1; ${session}`)))).toBeUndefined();
    expect(refusal(() => signIn.check(at("/api/status", session.replace("qdfs-7090", "qdfs-7091"))))).toBe("ACCESS_DENIED");
    nowMs += 12 * HOURS;
    expect(refusal(() => signIn.check(at("/api/status", session)))).toBe("ACCESS_DENIED");
  });

  test("takes the browser that is signed in to the page again, and signs in no other one", () => {
    const signIn = begin();
    const link = `/?key=${signIn.key}`;
    const [session = ""] = signIn.enter(at(link))?.headers.get("set-cookie")?.split(";") ?? [];
    const again = signIn.enter(at(link, session));
    expect([again?.status, again?.headers.get("location"), again?.headers.get("set-cookie")]).toEqual([303, "/", null]);
  });

  test("is worthless before it was used: the cookie of an unused link lets nobody in", () => {
    const signIn = begin();
    expect(refusal(() => signIn.check(at("/api/status", "qdfs-7090=")))).toBe("ACCESS_DENIED");
    expect(signIn.enter(at("/"))).toBeUndefined();
  });
});
