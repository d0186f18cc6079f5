/** The executables of the other stores: those on the PATH, else those that micromamba installs under build/. */
import { existsSync, readdirSync, realpathSync } from "node:fs";
import { dirname, join } from "node:path";
import { ROOT } from "../repository.ts";
import { runCommand } from "../run-command.ts";
import type { Program } from "./store.ts";

const INSTALL_MS = 300_000;

export const MC: Program = {
  name: "mc",
  condaPackage: "minio-client",
  versionArgs: ["--version"],
  versionPattern: /(RELEASE\.[\d-]+)/,
};

export const RCLONE: Program = {
  name: "rclone",
  condaPackage: "rclone",
  versionArgs: ["version"],
  versionPattern: /rclone v(\S+)/,
};

/** Installs it if it is missing. Rejects if that fails. */
export async function executableOf(program: Program, say: (text: string) => void): Promise<string> {
  const { name, condaPackage } = program;
  const prefix = join(ROOT, "build/stores", name);
  const found = Bun.which(name, { PATH: `${process.env.PATH}:${join(prefix, "bin")}` });
  if (found !== null) return found;
  const micromamba = Bun.which("micromamba");
  if (micromamba === null) throw new Error(`put ${name} on the PATH, or micromamba, which installs it from conda-forge`);
  say(`installing ${condaPackage} from conda-forge`);
  const args = ["create", "-y", "-p", prefix, "-c", "conda-forge", condaPackage];
  const { exit, stderr } = await runCommand(micromamba, args, { timeoutMs: INSTALL_MS });
  if (exit !== 0) throw new Error(`micromamba could not install ${condaPackage}: ${stderr.trim().slice(-600)}`);
  return join(prefix, "bin", name);
}

/** The version that the program prints, or else that of its package: conda-forge's build of Garage only reports its commit. */
export async function versionOf(program: Program, executable: string): Promise<string> {
  const { stdout } = await runCommand(executable, program.versionArgs);
  const printed = program.versionPattern.exec(stdout.toString())?.[1];
  if (printed !== undefined) return printed;
  const records = join(dirname(realpathSync(executable)), "../conda-meta");
  const prefix = `${program.condaPackage}-`;
  const record = (existsSync(records) ? readdirSync(records) : []).find((file) => file.startsWith(prefix));
  return record?.slice(prefix.length).split("-")[0] ?? "unknown";
}
