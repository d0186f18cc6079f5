/** Runs a program in an environment that points mc, restic, rclone and Amazon's clients at one server. */
import { expect } from "bun:test";
import { runCommand } from "../../../src/tools/run-command.ts";
import type { Access } from "./requests.ts";

export const TIMEOUT_MS = 900_000;

export async function runTool({ endpoint, accessKey, secretKey }: Access, home: string, program: string, ...args: string[]) {
  const env = {
    HOME: home,
    PATH: process.env.PATH,
    MC_HOST_m: endpoint.replace("//", `//${accessKey}:${secretKey}@`),
    MC_UPDATE: "off",
    AWS_ENDPOINT_URL: endpoint,
    AWS_ACCESS_KEY_ID: accessKey,
    AWS_SECRET_ACCESS_KEY: secretKey,
    AWS_DEFAULT_REGION: "us-east-1",
    AWS_EC2_METADATA_DISABLED: "true",
    RCLONE_CONFIG_S3_TYPE: "s3",
    RCLONE_CONFIG_S3_PROVIDER: "Minio",
    RCLONE_CONFIG_S3_ENDPOINT: endpoint,
    RCLONE_CONFIG_S3_ACCESS_KEY_ID: accessKey,
    RCLONE_CONFIG_S3_SECRET_ACCESS_KEY: secretKey,
    RESTIC_REPOSITORY: `s3:${endpoint}/restic`,
    RESTIC_PASSWORD: "secret",
  };
  const { exit, stderr } = await runCommand(program, args, { env, timeoutMs: TIMEOUT_MS });
  expect(exit, stderr.slice(-1_000)).toBe(0);
}
