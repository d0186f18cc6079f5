import { join } from "node:path";

/**
 * Installs the S3 clients that are missing, with the install.sh in `from`. Adds their directory to the PATH of this process, and
 * returns it. Rejects if one cannot be installed.
 */
export async function installClients(from = import.meta.dir, args: readonly string[] = []): Promise<string> {
  const script = Bun.spawn(["bash", join(from, "install.sh"), ...args], {
    env: process.env,
    stdin: "ignore",
    stdout: "pipe",
    stderr: "pipe",
  });
  const [directory, log] = await Promise.all([new Response(script.stdout).text(), new Response(script.stderr).text()]);
  if ((await script.exited) !== 0) throw new Error(`the S3 clients could not be installed: ${log.slice(-2_000)}`);
  // uv installs no bytecode. Many containers set this variable, with which Python would compile a client anew at each start.
  delete process.env.PYTHONDONTWRITEBYTECODE;
  process.env.PATH = `${directory.trim()}:${process.env.PATH}`;
  return directory.trim();
}
