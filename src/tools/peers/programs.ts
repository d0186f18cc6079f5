/** The programs of the other systems: those on the PATH, else those that micromamba has installed under build/. */
import { join } from "node:path";
import { messageOf } from "../../base/errors.ts";
import { ROOT } from "../repository.ts";
import { runCommand } from "../run-command.ts";

const DIRECTORY = join(ROOT, "build/peers");
const PACKAGES = ["etcd", "seaweedfs", "minio-server"];
const INSTALL_MS = 300_000;

/** Undefined: it is not installed. */
export function findProgram(name: string): string | undefined {
  return Bun.which(name, { PATH: `${process.env.PATH}:${join(DIRECTORY, "bin")}` }) ?? undefined;
}

/** Installs the programs if one of these is missing. If that fails, it says why. */
export async function installPrograms(names: readonly string[], say: (text: string) => void): Promise<void> {
  const missing = names.filter((name) => findProgram(name) === undefined);
  if (missing.length === 0) return;
  const micromamba = Bun.which("micromamba");
  if (micromamba === null) {
    say(`micromamba is needed to install ${missing.join(", ")} but is missing, so only installed systems are measured`);
    return;
  }
  say(`installing ${PACKAGES.join(", ")}`);
  const args = ["create", "-y", "-p", DIRECTORY, "-c", "conda-forge", ...PACKAGES];
  const failure = await runCommand(micromamba, args, { timeoutMs: INSTALL_MS }).then(
    ({ exit, stderr }) => (exit === 0 ? undefined : stderr.trim().slice(-600)),
    messageOf,
  );
  if (failure !== undefined) say(`micromamba could not install them, so only installed systems are measured: ${failure}`);
}

/** The program's version: the part of its output that the pattern's group matches. */
export async function versionOf(program: string, args: readonly string[], pattern: RegExp): Promise<string> {
  const { stdout } = await runCommand(program, args);
  return pattern.exec(stdout.toString())?.[1] ?? "unknown";
}
