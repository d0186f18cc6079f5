/** Servers whose wall clocks are wrong by years. The clocks of TLS are wrong, too (wrong-clock.c). */
import { expect, setDefaultTimeout, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { LONG } from "../long.ts";
import { PATIENCE_MS, putText, scratch, startCluster, textOf } from "./harness.ts";

setDefaultTimeout(PATIENCE_MS);

const YEAR_S = 365 * 24 * 3_600;
const compiler = process.platform === "linux" ? Bun.which("cc") : null;

test.if(LONG && compiler !== null)(
  "a secure cluster starts by itself after two years, also if its clocks are years apart",
  async () => {
    using files = scratch();
    const [library, shift] = [join(files.path, "wrong-clock.so"), join(files.path, "shift")];
    const source = join(import.meta.dir, "wrong-clock.c");
    const compiled = Bun.spawnSync([compiler ?? "", "-shared", "-fPIC", "-O1", "-o", library, source], { stderr: "inherit" });
    expect(compiled.exitCode).toBe(0);
    /** For processes that are started from now on. */
    const beWrongBy = (years: number): void => writeFileSync(shift, String(years * YEAR_S));
    beWrongBy(0);
    const env = { LD_PRELOAD: library, CLOCK_SHIFT_FILE: shift };
    await using cluster = await startCluster({ superFlags: ["--secure"], nodes: 0, wait: false, env });
    const yearsWrong = [3, -5, 0];
    for (const years of yearsWrong) {
      beWrongBy(years);
      await cluster.addNode().start();
    }
    const isWhole = () => cluster.waitFor(({ state, nodes }) => state === "ok" && nodes.length === 3);
    await isWhole();
    await putText(cluster, "/a", "before");
    const servers = [cluster.supernode, ...cluster.nodes];
    for (const server of servers) await server.stop("SIGTERM");
    for (const [index, server] of servers.entries()) {
      beWrongBy(2 + (yearsWrong[index - 1] ?? 0));
      await server.start();
    }
    await isWhole();
    for (const years of [2, -8]) {
      beWrongBy(years);
      expect(await textOf(cluster, "/a")).toBe("before");
      await putText(cluster, `/b${years}`, "after");
    }
    const { stdout } = await cluster.run(["doctor", "--json"]);
    const { nodes }: { readonly nodes: readonly { readonly clockAheadMs: number }[] } = JSON.parse(stdout.toString());
    const years = nodes.map(({ clockAheadMs }) => Math.round(clockAheadMs / 1000 / YEAR_S));
    expect(years).toEqual([10, 13, 5, 10]); // ahead of the last client
  },
);
