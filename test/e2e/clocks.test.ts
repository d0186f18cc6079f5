/** Servers whose wall clocks are wrong by years. The clocks of TLS are wrong, too (wrong-clock.c). */
import { expect, setDefaultTimeout, test } from "bun:test";
import { LONG } from "../long.ts";
import { PATIENCE_MS, putText, scratch, startCluster, textOf } from "./harness.ts";
import { WrongClock } from "./wrong-clock.ts";

setDefaultTimeout(PATIENCE_MS);

const YEAR_S = 365 * 24 * 3_600;
const compiler = process.platform === "linux" ? Bun.which("cc") : null;

test.if(LONG && compiler !== null)(
  "a secure cluster starts by itself after two years, also if its clocks are years apart",
  async () => {
    using files = scratch();
    const clock = new WrongClock(files.path);
    const beWrongBy = (years: number): void => clock.setForNewProcesses(years * YEAR_S);
    const { env } = clock;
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
