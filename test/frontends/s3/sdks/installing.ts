/** The package managers that several clients need. */
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";

interface CommandOptions {
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
}

/** Runs a command, and returns its trimmed output. Rejects with what it printed if it fails. */
export async function output(command: readonly string[], { cwd = ".", env }: CommandOptions = {}): Promise<string> {
  const child = Bun.spawn([...command], {
    cwd,
    env: { ...process.env, ...env },
    stdin: "ignore",
    stdout: "pipe",
    stderr: "pipe",
  });
  const [stdout, stderr] = await Promise.all([new Response(child.stdout).text(), new Response(child.stderr).text()]);
  if ((await child.exited) !== 0) throw new Error(`${command.join(" ")} failed: ${`${stdout}${stderr}`.slice(-3_000)}`);
  return stdout.trim();
}

/** Installs Debian's packages, unless all of them are there. */
export async function installDebian(...packages: readonly string[]): Promise<void> {
  if (Bun.spawnSync(["dpkg", "--status", ...packages]).success) return;
  // Other tests may be installing something, and apt fails rather than waits.
  await output([
    "flock",
    "/var/lib/apt",
    "sh",
    "-c",
    `apt-get update && apt-get install -y --no-install-recommends ${packages.join(" ")}`,
  ]);
}

/** Installs packages of conda-forge, such as `awscli=2.31.0`, into the environment `prefix`. */
export async function installConda(prefix: string, ...packages: readonly string[]): Promise<void> {
  const verb = existsSync(join(prefix, "conda-meta")) ? "install" : "create";
  await output(["micromamba", verb, "-y", "-p", prefix, "-c", "conda-forge", ...packages]);
}

/** The version of a package in the environment `prefix`. */
export function condaVersion(prefix: string, name: string): string {
  for (const file of readdirSync(join(prefix, "conda-meta"))) {
    const [, found, version] = /^(.+)-([^-]+)-[^-]+\.json$/.exec(file) ?? [];
    if (found === name && version !== undefined) return version;
  }
  throw new Error(`${prefix} lacks ${name}`);
}
