/** Restarts `qdfs server` while the servers of its previous start still hold their directories. */
import { expect, test } from "bun:test";
import { Exit } from "../../../src/core/base/errors.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import { builtBinary, scratch } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { launch } from "../../support/qdfs-server.ts";

const WAITING = "in case its server is stopping";

async function qdfs(server: Awaited<ReturnType<typeof launch>>, home: string, ...args: string[]) {
  const env = { HOME: home, QDFS_SUPERNODE: (await server.ready).supernode };
  const result = await runCommand(builtBinary(), args, { env });
  expect(result).toMatchObject({ exit: Exit.DONE });
  return result.stdout.toString();
}

test.each([
  ["SuperNode", 0],
  ["DataNode", 1],
])("a restart after kill -9 waits for a %s that has not exited yet", async (_, index) => {
  using dir = scratch();
  using home = scratch();
  await using killed = await launch(dir.path);
  await qdfs(killed, home.path, "put", import.meta.path, "/a");
  expect(killed.log()).not.toContain(WAITING);
  const { pid } = (await killed.ready).processes[index];
  using frozen = new DisposableStack();
  process.kill(pid, "SIGSTOP");
  frozen.defer(() => process.kill(pid, "SIGCONT"));
  killed.child.kill("SIGKILL");
  await killed.child.exited;

  await using restarted = await launch(dir.path);
  await restarted.says(WAITING);
  frozen.dispose();
  expect(await qdfs(restarted, home.path, "cat", "/a")).toBe(await Bun.file(import.meta.path).text());
});

test.if(LONG)("a second server is refused after the wait, and the first one goes on serving", async () => {
  using dir = scratch();
  using home = scratch();
  await using first = await launch(dir.path);
  await first.ready;
  await using second = await launch(dir.path);
  expect(await second.exited).toBe(Exit.LOCAL);
  expect(second.log()).toContain("DATA_DIR_LOCKED");
  await qdfs(first, home.path, "put", import.meta.path, "/a");
});
