/** The settings that decide whether `qdfs server` serves HTTPS. */
import { expect, test } from "bun:test";
import { existsSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { findCertificates } from "../../src/cli/serve/minio-certs.ts";
import { minioSettingsOf } from "../../src/cli/serve/minio-settings.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import { builtBinary } from "../support/harness.ts";
import { launch } from "../support/qdfs-server.ts";
import { temporaryDirs } from "../support/temporary-dirs.ts";

type Outcome = "http" | "https" | "stops";

const TABLE: readonly [string, Outcome][] = [
  ["MINIO_SCHEME=http", "http"],
  ["MINIO_SCHEME=https MINIO_CERTS_DIR=@empty", "stops"],
  ["MINIO_SCHEME=https MINIO_CERTS_DIR=@pair", "https"],
  ["MINIO_SCHEME=s3", "stops"],
  ["MINIO_SCHEME=s3 --certs-dir=@pair", "https"],
  ["MINIO_SCHEME_FILE=@empty/none", "stops"],
  ["MINIO_CERTS_DIR=@half", "stops"],
  ["MINIO_CERTS_DIR=@unreadable/certs", "stops"],
  ["MINIO_OPTS=-S@pair", "https"],
  ["MINIO_OPTS=-S@pair --certs-dir=@empty", "https"],
  ["MINIO_OPTS=-S@empty MINIO_CERTS_DIR=@pair", "https"],
  ["MINIO_OPTS=-S@half", "stops"],
  ["--config-dir=@unreadable", "stops"],
  ["--certs-dir=@empty", "http"],
  ["--certs-dir=@half", "stops"],
  ["--certs-dir=@unreadable/certs", "stops"],
];

const newDir = temporaryDirs();

/** Replaces each `@KIND` with a new directory of that kind. */
function prepare(settings: string): { flags: string[]; env: Record<string, string> } {
  const words = settings.split(" ").map((word) => word.replace(/@(\w+)/, (_, kind) => makeDirectory(kind)));
  const variables = words.filter((word) => !word.startsWith("-")).map((word) => word.split("="));
  return { flags: words.filter((word) => word.startsWith("-")), env: Object.fromEntries(variables) };
}

function makeDirectory(kind: string): string {
  const cwd = newDir();
  const request = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -keyout private.key -out public.crt";
  if (kind === "pair") expect(Bun.spawnSync(request.split(" "), { cwd }).exitCode).toBe(0);
  if (kind === "half") writeFileSync(join(cwd, "public.crt"), "");
  if (kind === "unreadable") symlinkSync("certs", join(cwd, "certs")); // not even root can enter a loop
  return cwd;
}

test.each([...TABLE])("a start with %s", (settings, expected) => {
  const { flags, env } = prepare(settings);
  const given = Object.fromEntries(flags.map((flag) => flag.split("=")));
  const decide = (): Outcome => {
    try {
      const named = { certsDir: given["--certs-dir"], configDir: given["--config-dir"] };
      return findCertificates(named, minioSettingsOf(env), newDir()).certificate === undefined ? "http" : "https";
    } catch (error) {
      if (error instanceof QdfsError) return "stops";
      throw error;
    }
  };
  expect(decide()).toBe(expected);
});

test("a server that is to serve HTTPS, but has no certificate, creates nothing and says how to choose plain HTTP", async () => {
  const root = newDir();
  await using server = await launch(root, [], builtBinary(), prepare("MINIO_SCHEME=https MINIO_CERTS_DIR=@empty").env);
  await expect(server.ready).rejects.toThrow("set MINIO_SCHEME=http");
  expect(existsSync(join(root, "super"))).toBe(false);
});

test("server --no-s3 names only what was typed", async () => {
  await using server = await launch(newDir(), ["--no-s3"]);
  await expect(server.ready).rejects.toThrow("which always serves S3");
});
