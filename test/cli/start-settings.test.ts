/** Start-up settings, and what a server does with them. */
import { expect, test } from "bun:test";
import { existsSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { findCertificates, refuseDowngrade } from "../../src/cli/serve/minio-certs.ts";
import { minioSettingsOf } from "../../src/cli/serve/minio-settings.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import { freePort } from "../../src/tools/free-port.ts";
import { runCommand } from "../../src/tools/run-command.ts";
import { builtBinary } from "../support/harness.ts";
import { LONG } from "../support/long.ts";
import { launch } from "../support/qdfs-server.ts";
import { temporaryDirs } from "../support/temporary-dirs.ts";

/** `warns`: it serves plain HTTP with a warning. */
type Outcome = "http" | "https" | "warns" | "stops";

/** The settings, and the outcome at first, and after a start with HTTPS. */
const TABLE: readonly [string, Outcome, Outcome][] = [
  ["MINIO_SCHEME=http", "http", "http"],
  ["MINIO_SCHEME=https MINIO_CERTS_DIR=@empty", "warns", "stops"],
  ["MINIO_SCHEME=https MINIO_CERTS_DIR=@pair", "https", "https"],
  ["MINIO_SCHEME=s3", "warns", "stops"],
  ["MINIO_SCHEME=s3 --certs-dir=@pair", "https", "https"],
  ["MINIO_SCHEME_FILE=@empty/none", "warns", "stops"],
  ["MINIO_CERTS_DIR=@half", "warns", "stops"],
  ["MINIO_CERTS_DIR=@unreadable/certs", "warns", "stops"],
  ["--config-dir=@unreadable", "warns", "stops"],
  ["--certs-dir=@empty", "http", "http"],
  ["--certs-dir=@half", "stops", "stops"],
  ["--certs-dir=@unreadable/certs", "stops", "stops"],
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

test.each([...TABLE])("a start with %s", (settings, now, afterHttps) => {
  const { flags, env } = prepare(settings);
  const given = Object.fromEntries(flags.map((flag) => flag.split("=")));
  const decide = (wasHttps: boolean): Outcome => {
    try {
      const { certificate, problem } = findCertificates(
        { certsDir: given["--certs-dir"], configDir: given["--config-dir"] },
        minioSettingsOf(env),
        newDir(),
      );
      refuseDowngrade(problem, wasHttps);
      if (problem !== undefined) return "warns";
      return certificate === undefined ? "http" : "https";
    } catch (error) {
      if (error instanceof QdfsError) return "stops";
      throw error;
    }
  };
  expect([decide(false), decide(true)]).toEqual([now, afterHttps]);
});

async function start(binary: string, root: string, settings: string, more: readonly string[] = []): Promise<Outcome> {
  const { flags, env } = prepare(settings);
  await using server = await launch(root, [...flags, ...more], binary, { ...env, HOME: newDir() });
  const ready = await server.ready.catch(() => undefined);
  if (ready === undefined) {
    expect(server.log()).toMatch(/MINIO_SCHEME|public\.crt|none: no such file/);
    return "stops";
  }
  if (!server.log().includes("httpsProblem")) return JSON.stringify(ready).includes('"endpoint":"https:') ? "https" : "http";
  const target = existsSync(join(root, "machine.json")) ? { QDFS_SERVER_DIR: root } : { QDFS_SUPERNODE: ready.supernode };
  const { stdout } = await runCommand(binary, ["doctor", "--json"], { env: { ...target, HOME: newDir() } });
  expect(String(stdout)).toContain("certificate-missing");
  return "warns";
}

for (const disks of [1, 2])
  test.if(LONG)(
    `a store remembers whether its last start served HTTPS, on ${disks === 1 ? "one disk" : "two disks"}`,
    async () => {
      const root = newDir();
      const more = disks === 1 ? [] : [newDir(), "--port", String(await freePort([1, 80, 81, 100, 101, 102, 181, 182]))];
      const lost = "MINIO_SCHEME=https MINIO_CERTS_DIR=@empty";
      const outcomes: Outcome[] = [];
      for (const settings of ["MINIO_CERTS_DIR=@pair", lost, lost, "MINIO_SCHEME=http", lost])
        outcomes.push(await start(builtBinary(), root, settings, more));
      expect(outcomes).toEqual(["https", "stops", "stops", "http", "warns"]);
    },
  );

test("server --no-s3 names only what was typed", async () => {
  await using server = await launch(newDir(), ["--no-s3"]);
  await expect(server.ready).rejects.toThrow("which always serves S3");
});
