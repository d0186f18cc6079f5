/** The thread pools of the DataNodes must not use up a limit on processes, because Bun then aborts. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { taskLimit } from "../../../src/host/supervisor/machine-limits.ts";

const limitOf = (files: Record<string, string>): number => taskLimit((path) => files[path] ?? "");

test("the lowest limit on tasks applies, from the user, a cgroup or its parents", () => {
  const unit = { "/proc/self/cgroup": "0::/a/b\n", "/sys/fs/cgroup/a/pids.max": "512\n", "/sys/fs/cgroup/a/b/pids.max": "max\n" };
  expect(limitOf(unit)).toBe(512);
  expect(limitOf({ ...unit, "/proc/self/limits": "Max processes   200   4096   processes\n" })).toBe(200);
  expect(limitOf({ "/proc/self/cgroup": "3:pids:/docker/1f\n0::/\n", "/sys/fs/cgroup/pids/pids.max": "100\n" })).toBe(100);
  expect(limitOf({ "/proc/self/limits": "Max processes   unlimited   unlimited   processes\n" })).toBe(Infinity);
});

test.if(process.platform === "linux")("a limit on processes shrinks the pool, unless its size is given", () => {
  // The process lowers its limit only after its start, because the user's other processes count, too.
  const script = `const { threadPoolEnv } = require(${JSON.stringify(join(import.meta.dir, "../../../src/host/supervisor/own-program.ts"))});
    threadPoolEnv();
    Bun.spawnSync(["prlimit", "--nproc=100", "--pid", String(process.pid)]);
    console.log(threadPoolEnv().UV_THREADPOOL_SIZE);
    process.env.UV_THREADPOOL_SIZE = "20";
    console.log(threadPoolEnv().UV_THREADPOOL_SIZE);`;
  expect(Bun.spawnSync([process.execPath, "-e", script], { env: { PATH: process.env.PATH } }).stdout.toString()).toBe("3\n20\n");
});
