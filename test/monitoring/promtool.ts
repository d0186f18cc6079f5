/** Prometheus and its checker, from the PATH or else from Debian's packages, which are only unpacked. */
import { mkdirSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";

const DIRECTORY = join(process.env.XDG_CACHE_HOME || join(homedir(), ".cache"), "qdfs-promtool");
/** Debian 12 has promtool in the server's package. Where it has a package of its own, that one is taken. */
const UNPACK = `
  exec 9>lock && flock 9
  [ ! -e "usr/bin/$0" ] || exit 0
  download() { apt-get download "$0" || apt-get download prometheus; }
  download || { flock /var/lib/apt apt-get update && download; }
  dpkg-deb -x prom*.deb . && rm prom*.deb`;

/** The YAML blocks of the manual's page. */
export function manualConfigs(): string[] {
  const page = readFileSync(join(import.meta.dir, "../../docs/operations/monitoring.md"), "utf8");
  return [...page.matchAll(/^```yaml\n(.*?)^```$/gms)].map(([, text]) => text);
}

/** Runs a program, and rejects with all that it said if it fails. */
async function run(command: readonly string[], cwd: string, input = ""): Promise<string> {
  const child = Bun.spawn([...command], { cwd, stdin: new Blob([input]), stdout: "pipe", stderr: "pipe" });
  const said = (await Promise.all([new Response(child.stdout).text(), new Response(child.stderr).text()])).join("");
  if ((await child.exited) !== 0) throw new Error(`${command.join(" ")} failed:\n${said.slice(-4_000)}`);
  return said;
}

/** Rejects if promtool finds a mistake. Resolves with what it said. */
export async function promtool(args: readonly string[], cwd: string, input?: string): Promise<string> {
  return await run([await installed("promtool"), ...args], cwd, input);
}

/** Returns the path of the program, and downloads it first if necessary. */
export async function installed(program: "prometheus" | "promtool"): Promise<string> {
  const found = Bun.which(program);
  if (found !== null) return found;
  mkdirSync(DIRECTORY, { recursive: true });
  await run(["bash", "-euc", UNPACK, program], DIRECTORY);
  return join(DIRECTORY, "usr/bin", program);
}
