/** What programs see when a mount is killed, or the quorum is gone. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { closeSync, fsyncSync, openSync, readdirSync, readFileSync, statSync, writeFileSync, writeSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { bytesOf, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { canMount, TestMount } from "./harness.ts";
import { startTwoMounts, type TwoMounts } from "./two-mounts.ts";

const TIMEOUT_MS = 3_000;
/** The default of --timeout. */
const USUAL_TIMEOUT_MS = 30_000;

async function takesTheTimeout(call: () => unknown): Promise<void> {
  const beganMs = performance.now();
  await call();
  expect(performance.now() - beganMs).toBeWithin(0.9 * TIMEOUT_MS, USUAL_TIMEOUT_MS / 2);
}

describe.if(LONG && canMount)("a real mount", () => {
  let mounts: TwoMounts;
  beforeAll(async () => {
    mounts = await startTwoMounts();
  });
  afterAll(() => mounts?.[Symbol.asyncDispose]());

  test("that is killed keeps what was closed or synced, and the next start rescues the rest", async () => {
    const { cluster, a, b } = mounts;
    const spooled = () =>
      readdirSync(join(cluster.dir, "cache-a"), { recursive: true }).filter((name) => name.endsWith(".spool"));
    const [large, medium] = [bytesOf(9_000_000), bytesOf(300_000, 2)];
    writeFileSync(join(a.path, "closed"), large);
    writeFileSync(join(a.path, "emptied"), "as it was");
    const emptied = openSync(join(a.path, "emptied"), "w");
    // They are too many for the spool's memory, so the first of them move to the disk.
    const files = Array.from({ length: 24 }, (_, index) => openSync(join(a.path, `open-${index}`), "w"));
    for (const file of [...files, emptied]) writeSync(file, medium);
    fsyncSync(files[0]);
    // This is so much that some chunks are sent.
    writeSync(files[0], large);
    expect(spooled()).not.toEqual([]);

    await a.stop("SIGKILL");
    expect(() => fsyncSync(emptied)).toThrow("ENOTCONN");
    for (const file of [...files, emptied]) closeSync(file);
    expect(() => writeFileSync(join(a.path, "too late"), "")).toThrow("ENOTCONN");
    await a.restart();

    expect(spooled()).toEqual([]);
    for (const { path } of [a, b]) {
      expect(readdirSync(path).toSorted()).toEqual(["closed", "emptied", "open-0"]);
      expect(readFileSync(join(path, "closed")).equals(large)).toBe(true);
      expect(readFileSync(join(path, "open-0")).equals(medium)).toBe(true);
      expect(readFileSync(join(path, "emptied"), "utf8")).toBe("as it was");
    }
    const kept = (name) => readFileSync(new RegExp(`kept=(\\S+_${name}) `).exec(a.log)[1]);
    expect([kept("emptied").equals(medium), kept("open-23").equals(medium)]).toEqual([true, true]);
    expect(kept("open-0").subarray(medium.length).equals(large)).toBe(true);
    expect(a.log).toContain(`bytes 0-${medium.length - 1}`);
    // The dead mount is not below the new one.
    await a.point.unmount();
    expect([await a.ended(), a.point.isMounted]).toEqual(["exit code 0", false]);
  });

  test("without a quorum gives EIO after --timeout, and goes on when the quorum is back", async () => {
    const { cluster, b: patient } = mounts;
    await using hasty = await TestMount.start(cluster, "/", ["--timeout", `${TIMEOUT_MS}ms`, "--log-format", "json"]);
    writeFileSync(join(patient.path, "stored"), "before");
    // Bun does not report the errors of `close`, and dd does.
    const unstored = join(hasty.path, "unstored");
    const env = { PATH: process.env.PATH, LC_ALL: "C" };
    const dd = Bun.spawn(["dd", `of=${unstored}`, "bs=512", "status=none"], { env, stdin: "pipe", stderr: "pipe" });
    dd.stdin.write("written in vain");
    await dd.stdin.flush();
    await until(() => statSync(unstored, { throwIfNoEntry: false })?.size > 0, "dd has written");
    for (const index of [0, 1]) await cluster.node(index).stop("SIGKILL");

    await takesTheTimeout(async () => {
      await dd.stdin.end();
      expect(await dd.stderr.text()).toMatch(/closing .* Input\/output error/);
    });
    await takesTheTimeout(() => expect(() => readFileSync(join(hasty.path, "stored"))).toThrow("EIO"));
    const [, kept] = /"kept":"([^"]+)"/.exec(hasty.log) ?? [];
    expect(readFileSync(kept, "utf8")).toBe("written in vain");

    const [read] = await Promise.all([readFile(join(patient.path, "stored"), "utf8"), cluster.node(0).start()]);
    expect(read).toBe("before");
    writeFileSync(join(hasty.path, "stored"), "after");
    expect(readFileSync(join(patient.path, "stored"), "utf8")).toBe("after");
  });
});
