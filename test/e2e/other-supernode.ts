/** A second SuperNode process beside the cluster's own. */
import { join } from "node:path";
import type { LocalCluster } from "../../src/tools/local-cluster.ts";
import { ServerProcess } from "../../src/tools/server-process.ts";
import { builtBinary } from "../support/harness.ts";

/** Another SuperNode with a directory of its own. It ends with the scope. */
export class OtherSuperNode extends ServerProcess {
  readonly dir: string;

  /** Without --port in `args` it gets a free port. */
  constructor(cluster: LocalCluster, name: string, ...args: readonly string[]) {
    const dir = join(cluster.dir, name);
    const listening = (port: string) => (args.includes("--port") ? [] : ["--port", port]);
    const all = (port: string) => [...listening(port), "--http-port", "0", "--data", dir, ...args];
    super(builtBinary(), "supernode", all, dir, cluster.env);
    this.dir = dir;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }
}
