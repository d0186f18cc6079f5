/** Runs commands that use the default ports in a network namespace of their own. */
import { OWN_NAMESPACES, withAdminPath } from "../../src/verify/chaos/processes/own-namespaces.ts";

/** A shell's command line follows this. The PID namespace ends the servers with the shell. */
export const IN_NAMESPACES: readonly string[] = ["unshare", ...OWN_NAMESPACES, "--pid", "--mount-proc", "--kill-child", "--"];

export const canRun: boolean =
  Bun.which("unshare") !== null &&
  Bun.spawnSync([...IN_NAMESPACES, "ip", "link", "set", "lo", "up"], { env: withAdminPath(process.env) }).success;
if (!canRun) process.stderr.write("\n*** SKIPPED: cannot create network namespaces here\n");
