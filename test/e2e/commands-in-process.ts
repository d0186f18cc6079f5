/** For test files with so many commands that starting the executable is most of their cost. */
import type { LocalCluster } from "../../src/tools/local-cluster.ts";
import { runInProcess } from "../support/in-process.ts";
import { LONG } from "../support/long.ts";

/** These commands end by themselves and start no process. test/compatibility and tour.test.ts run them in the executable. */
const VERBS = new Set("put get cat ls stat cp mv rm mkdir du find tree versions restore trash sync diff".split(" "));

/**
 * Makes the cluster run the commands for files in the test's process, one at a time. Their output must be text. The long tests
 * still start the executable for every command.
 */
export function withCommandsInProcess(cluster: LocalCluster): LocalCluster {
  if (LONG) return cluster;
  const runExecutable = cluster.run.bind(cluster);
  let previous: Promise<unknown> = Promise.resolve();
  cluster.run = async (args, options = {}) => {
    if (!VERBS.has(args[0])) return await runExecutable(args, options);
    const running = previous.then(() => runInProcess(args, process.cwd(), { ...cluster.env, ...options.env }, options.stdin));
    previous = running;
    const { exit, stdout, stderr } = await running;
    return { exit, stdout: Buffer.from(stdout), stderr };
  };
  return cluster;
}
