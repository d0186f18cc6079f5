/**
 * Runs long-lived processes without JavaScriptCore's last compiler tier (FTL). On the path of a put, its code is no faster than
 * that of the tier below. But compiling takes a quarter of all CPU of a cluster on two cores in its first minutes, and of a sync
 * of 10,000 unchanged files.
 *
 * The engine reads this setting only from its environment, before anything runs. So the process replaces itself once, before it
 * does anything else; this module is imported first. It keeps its process id, its signals and its three standard streams. Other
 * descriptors that it was started with are closed.
 */
import { ENGINE_ENV, programArguments } from "../../supervisor/own-program.ts";

const WITHOUT_FTL: readonly string[] = ["supernode", "datanode", "bench", "chaos", "sim", "sync"];

function replaceOnce(): void {
  const [verb] = process.argv.slice(2);
  if (verb === undefined || !WITHOUT_FTL.includes(verb) || "BUN_JSC_useFTLJIT" in process.env) return;
  const args = [process.execPath, ...programArguments(), ...process.argv.slice(2)];
  try {
    process.execve?.(process.execPath, args, { ...process.env, ...ENGINE_ENV });
  } catch {
    // A process that cannot replace itself works just as well, but uses more CPU.
  }
}

replaceOnce();
