import { join } from "node:path";
import { runCommand } from "../../../../src/tools/run-command.ts";
import { LONG, MUST_NOT_SKIP } from "../../../support/long.ts";
import { canMount } from "../harness.ts";

const INSTALL_MS = 1_200_000;

/**
 * Whether long tests can run these programs on a mount. It installs those that are missing, and adds their directory to the PATH
 * of this process. If that fails, stderr says why; in CI it rejects instead.
 */
export async function canRun(...programs: readonly string[]): Promise<boolean> {
  if (!LONG || !canMount) return false;
  const args = [join(import.meta.dir, "install.sh"), ...programs];
  const { exit, stdout, stderr } = await runCommand("bash", args, { env: process.env, timeoutMs: INSTALL_MS });
  if (exit === 0) {
    process.env.PATH = `${stdout.toString().trim()}:${process.env.PATH}`;
    return true;
  }
  const why = `${programs.join(", ")} could not be installed: ${stderr.slice(-2_000)}`;
  if (MUST_NOT_SKIP) throw new Error(why);
  process.stderr.write(`SKIPPED: ${why}\n`);
  return false;
}
