/** `qdfs events`, `history` and `top` on real processes, of which some are killed. */
import { expect, test } from "bun:test";
import { Exit } from "../../src/core/base/errors.ts";
import type { EventRow } from "../../src/core/views/events.ts";
import type { HistoryRow } from "../../src/core/views/history.ts";
import type { Top } from "../../src/core/views/top.ts";
import { builtBinary, fails, follow, putText, startCluster, until } from "../support/harness.ts";
import { LONG } from "../support/long.ts";

test.concurrent.if(LONG)("the load is remembered, and who was killed also by the next SuperNode", async () => {
  await using cluster = await startCluster();
  const busy = async () => {
    await putText(cluster, "/a", "x");
    return (await cluster.rows<HistoryRow>(["history", "--json"])).find(({ writesPerSec }) => writesPerSec > 0);
  };
  expect((await until(busy, "the puts in the history")).writeP99Ms).toBeGreaterThan(0);
  await fails(cluster, Exit.NOT_FOUND, ["history", "--node", "dn-9"]);

  await cluster.node(2).stop("SIGKILL");
  const events = async () => await cluster.rows<EventRow>(["events", "--json"]);
  const down = async () => (await events()).find(({ kind }) => kind === "node-down");
  expect(await until(down, "the event")).toMatchObject({ node: "dn-3", severity: "warning", words: "dn-3 is down" });
  const [top] = await cluster.rows<Top>(["top", "--json"]);
  expect(top?.headline.sentence).toMatch(/^All files can be read and written, but dn-3 \(.+\) does not answer\.$/);
  expect(top?.nodes.map(({ ifItDied }) => ifItDied)).toEqual([1_024, 1_024, null]);

  const before = await events();
  await cluster.supernode.stop("SIGKILL");
  await cluster.supernode.start();
  const after = await until(async () => (await events()).length > before.length && (await events()), "the start as an event");
  expect(after.slice(0, before.length)).toEqual(before);
  expect(after[before.length]?.kind).toBe("supernode-started");
});

interface Listed {
  readonly path: string;
  readonly version: number | null;
  readonly gone?: boolean;
}

test.concurrent.if(LONG)(
  "--watch shows what changes, also after the SuperNode was away, and renews the screen of a terminal",
  async () => {
    await using cluster = await startCluster();
    await putText(cluster, "/in/a", "1");
    const listed: string[] = [];
    const listing = follow<Listed>(cluster, ["ls", "/in", "--watch"], ({ path, version, gone }) => {
      listed.push(gone ? `${path} is gone` : version === null ? `${path}/` : `${path}@${version}`);
    });
    const states: string[] = [];
    const nodes = follow<{ id: string; state: string }>(cluster, ["nodes", "--watch"], ({ id, state }) => {
      states.push(`${id} ${state}`);
    });
    const shows = async (line: string, lines = listed) => await until(() => lines.includes(line), line);
    await shows("/in/a@1");
    await putText(cluster, "/in/a", "2");
    await shows("/in/a@2");
    await putText(cluster, "/in/b/c", "1");
    await shows("/in/b/");
    await cluster.ok(["rm", "/in/b/c"]);
    await shows("/in/b is gone");

    let screen = "";
    const data = (_: unknown, bytes: Uint8Array) => {
      screen += Buffer.from(bytes);
    };
    const terminal = { cols: 100, rows: 20, data };
    const status = Bun.spawn([builtBinary(), "status", "--watch"], { env: { ...cluster.env, TERM: "xterm" }, terminal });
    const displays = async (text: string) => await until(() => screen.includes(text), text);
    await displays("All files can be read and written.");
    await shows("dn-3 up", states);
    await cluster.node(2).stop("SIGKILL");
    await displays("but dn-3 (");
    await shows("dn-3 down", states);

    await cluster.supernode.stop("SIGKILL");
    await displays("! as of ");
    await putText(cluster, "/in/d", "1");
    await cluster.supernode.start();
    await shows("/in/d@1");
    status.terminal?.write("q");
    expect(await status.exited).toBe(Exit.DONE);
    expect(listed).toEqual(["/in/a@1", "/in/a@2", "/in/b/", "/in/b is gone", "/in/d@1"]);
    await Promise.all([listing.kill(), nodes.kill()]);
    await fails(cluster, Exit.NOT_FOUND, ["ls", "/nowhere", "--watch"]);
    await fails(cluster, Exit.USAGE, ["ls", "--watch", "--at", "1h"]);
  },
);
