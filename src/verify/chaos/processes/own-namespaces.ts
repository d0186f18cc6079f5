/**
 * Moves `qdfs chaos` into its own network and mount namespaces, if the machine allows that (as root, or with user namespaces). So
 * a run is invisible from outside, and leaves nothing behind when its last process ends.
 */
import { programArguments } from "../../../host/supervisor/own-program.ts";

/** The environment variable that marks a process as already running in its own namespaces. */
const MOVED_ENV = "QDFS_CHAOS_MOVED";
/** Directories of system programs, which are not on every user's path. */
const ADMIN_PATH = "/usr/sbin:/sbin";

/** Flags of `unshare`. Ordinary users become root in their own namespaces. */
export const OWN_NAMESPACES: readonly string[] = ["--net", "--mount", ...(process.getuid?.() === 0 ? [] : ["--map-root-user"])];

/** Whether this process is already in its own namespaces. */
export function isMoved(): boolean {
  return process.env[MOVED_ENV] === "1";
}

/** Replaces this process with a new run of itself in new namespaces. Returns only if that fails, with the reason. */
export function moveToOwnNamespaces(): string {
  const env = withAdminPath(process.env);
  const path = (program: string) => Bun.which(program, { PATH: env.PATH ?? "" });
  const [unshare, ip] = [path("unshare"), path("ip")];
  if (unshare === null || ip === null || path("nsenter") === null || process.execve === undefined)
    return "this needs Linux with `unshare`, `nsenter` (util-linux) and `ip` (iproute2)";
  // First check that creating bridges, veth pairs and nested namespaces works here.
  const rehearsal = `${ip} link add name br type bridge && ${ip} link add name va type veth peer name vb && ${unshare} --net true`;
  const { exitCode, stderr } = Bun.spawnSync([unshare, ...OWN_NAMESPACES, "--", "sh", "-c", rehearsal], { env });
  if (exitCode !== 0) return stderr.toString().trim() || `unshare ended with ${exitCode}`;
  const self = [process.execPath, ...programArguments(), ...process.argv.slice(2)];
  process.execve(unshare, [unshare, ...OWN_NAMESPACES, "--", ...self], { ...env, [MOVED_ENV]: "1" });
  return "this process could not be replaced";
}

export function withAdminPath(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return { ...env, PATH: `${env.PATH ?? ""}:${ADMIN_PATH}` };
}
