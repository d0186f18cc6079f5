/** Runs commands and mounts against a store. */
import { randomBytes } from "node:crypto";
import { mkdirSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { runCommand } from "../run-command.ts";
import { Daemon } from "./daemon.ts";
import { ACCESS } from "./s3-client.ts";
import { eventually, type Setup } from "./store.ts";

const JOB_MS = 30 * 60_000;
const FILES_PER_DIRECTORY = 20;

/** The clients get no settings of the user, so they can only reach this server. */
export function variablesOf(home: string, address: string): Readonly<Record<string, string>> {
  const { accessKey, secretKey } = ACCESS;
  const endpoint = `http://${address}`;
  return {
    PATH: process.env.PATH ?? "",
    HOME: home,
    AWS_EC2_METADATA_DISABLED: "true",
    MC_HOST_store: `http://${accessKey}:${secretKey}@${address}`,
    RCLONE_CONFIG_STORE_TYPE: "s3",
    RCLONE_CONFIG_STORE_PROVIDER: "Minio",
    RCLONE_CONFIG_STORE_ENDPOINT: endpoint,
    RCLONE_CONFIG_STORE_ACCESS_KEY_ID: accessKey,
    RCLONE_CONFIG_STORE_SECRET_ACCESS_KEY: secretKey,
  };
}

export async function shell(script: string, env: Readonly<Record<string, string>>): Promise<void> {
  const { exit, stderr } = await runCommand("sh", ["-ec", `cd; exec > /dev/null; ${script}`], { env, timeoutMs: JOB_MS });
  if (exit !== 0) throw new Error(`\`${script}\` has failed: ${stderr.slice(-600)}`);
}

export async function mountWith(
  setup: Setup,
  argsOf: (point: string) => readonly string[],
  env: Readonly<Record<string, string>> = {},
): Promise<{ readonly point: string; readonly pid: number }> {
  const point = join(setup.dataDir, "point");
  mkdirSync(point);
  const { pid } = new Daemon(setup, "mount", argsOf(point), env);
  setup.cleanup.defer(() => void Bun.spawnSync(["fusermount3", "-uz", point]));
  await eventually(async () => {
    if (statSync(point).dev === statSync(setup.dataDir).dev) throw new Error(`nothing is mounted: see ${setup.logDir}`);
  });
  return { point, pid };
}

/** Creates a git repository with files of 0.1 to 8 KB. */
export async function makeRepository(directory: string, files: number): Promise<void> {
  for (let index = 0; index < files; index += 1) {
    const path = join(directory, String(Math.floor(index / FILES_PER_DIRECTORY)), `${index}.txt`);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, randomBytes(50 + ((index * 997) % 4000)).toString("hex"));
  }
  const env = { PATH: process.env.PATH ?? "", GIT_CONFIG_GLOBAL: "/dev/null", GIT_CONFIG_NOSYSTEM: "1", HOME: directory };
  await shell("git init -q; git add .; git -c user.name=bench -c user.email=bench@example.org commit -qm files", env);
}
