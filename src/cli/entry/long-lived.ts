/**
 * Runs long-lived processes without JavaScriptCore's last compiler tier (FTL). On the path of a put, its code is no faster than
 * that of the tier below. But compiling takes a quarter of all CPU of a cluster on two cores in its first minutes, and of a sync
 * of 10,000 unchanged files. S3 gateways keep that tier, and only get the setting of the memory allocator.
 * Commands that load a native addon also need `addonEnv`.
 *
 * The engine reads these settings only from its environment, before anything runs. So the process replaces itself once, before it
 * does anything else; this module is imported first. It keeps its process id, its signals and its three standard streams. Other
 * descriptors that it was started with would be closed, so it stays as it is if an argument or a variable names one.
 */
import { ALLOCATOR_ENV, addonEnv, engineEnv, programArguments, threadPoolEnv } from "../../host/supervisor/own-program.ts";

const WITHOUT_FTL: readonly string[] = ["supernode", "datanode", "bench", "chaos", "sim", "sync"];
const GATEWAYS: readonly string[] = ["up", "server", "s3"];
const WITH_ADDONS: readonly string[] = ["up", "server", "import", "restore-backup", "compact", "encrypt", "salvage"];
/** A path such as the shell passes for `<(command)`. */
const DESCRIPTOR_PATH = /\/(dev|proc\/\w+)\/fd\//;

function missingSettings(verb = ""): Readonly<Record<string, string>> | undefined {
  if ("BUN_JSC_useFTLJIT" in process.env) return undefined;
  if (WITHOUT_FTL.includes(verb)) return { ...engineEnv(), ...threadPoolEnv() };
  const wanted = { ...(GATEWAYS.includes(verb) && ALLOCATOR_ENV), ...(WITH_ADDONS.includes(verb) && addonEnv()) };
  return Object.keys(wanted).every((name) => name in process.env) ? undefined : wanted;
}

function replaceOnce(): void {
  const settings = missingSettings(process.argv[2]);
  if (settings === undefined) return;
  if ([...process.argv, ...Object.values(process.env)].some((text = "") => DESCRIPTOR_PATH.test(text))) return;
  const args = [process.execPath, ...programArguments(), ...process.argv.slice(2)];
  try {
    process.execve?.(process.execPath, args, { ...process.env, ...settings });
  } catch {
    // A process that cannot replace itself works just as well, but uses more CPU.
  }
}

replaceOnce();
