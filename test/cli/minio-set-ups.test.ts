/** How `qdfs server` finds its certificate, its file of variables and its port in set-ups that were written for MinIO. */
import { expect, test } from "bun:test";
import { chmodSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { aimAtSameCluster } from "../../src/cli/locations/same-cluster.ts";
import { type Certificates, findCertificates } from "../../src/cli/serve/minio-certs.ts";
import { readKmsVariable, readMinioEnvFile } from "../../src/cli/serve/minio-env-file.ts";
import { minioSettingsOf } from "../../src/cli/serve/minio-settings.ts";
import { minioKey } from "../../src/cli/serve/s3-access.ts";
import { choosePort } from "../../src/cli/serve/server-port.ts";
import type { Environment } from "../../src/host/local/small-file.ts";
import { findNotedAddress, noteAddress } from "../../src/host/supervisor/address-note.ts";
import { readChosenPort } from "../../src/host/supervisor/up-directory.ts";
import { freePort } from "../../src/tools/free-port.ts";
import { ROOT } from "../../src/tools/repository.ts";
import { runCommand } from "../../src/tools/run-command.ts";
import { startMinio } from "../frontends/s3/minio/server.ts";
import { send } from "../host/minio/requests.ts";
import { builtBinary } from "../support/harness.ts";
import { LONG } from "../support/long.ts";
import { launch } from "../support/qdfs-server.ts";
import { temporaryDirs } from "../support/temporary-dirs.ts";

const newDir = temporaryDirs();
const PAIR = { "public.crt": "", "private.key": "" };

function directoryWith(files: Record<string, string | Uint8Array>): string {
  const directory = newDir();
  for (const [name, content] of Object.entries(files)) writeFileSync(join(directory, name), content);
  return directory;
}

function find(env: Environment, flags = {}): Certificates {
  return findCertificates(flags, minioSettingsOf(env), newDir());
}

function envWithFile(content: string | Uint8Array): Environment {
  return { MINIO_CONFIG_ENV_FILE: join(directoryWith({ "config.env": content }), "config.env") };
}

test("Bitnami's certificate is served, unless a flag names another or the scheme is http", () => {
  const [MINIO_CERTS_DIR, certsDir] = [directoryWith(PAIR), directoryWith(PAIR)];
  for (const MINIO_SCHEME of ["https", '"HTTPS"', undefined])
    expect(find({ MINIO_SCHEME, MINIO_CERTS_DIR }).certificate?.tlsKey).toBe(join(MINIO_CERTS_DIR, "private.key"));
  for (const MINIO_SCHEME of ["https", "http"])
    expect(find({ MINIO_SCHEME, MINIO_CERTS_DIR }, { certsDir }).certificate?.tlsKey).toBe(join(certsDir, "private.key"));
  expect(find({ MINIO_SCHEME: "https" }, { tlsCert: "a", tlsKey: "b" }).certificate).toEqual({ tlsCert: "a", tlsKey: "b" });
  expect(find({ MINIO_SCHEME: "http", MINIO_CERTS_DIR })).toMatchObject({ certificate: undefined, notices: [] });
});

test("broken links in --certs-dir never end in plain HTTP", () => {
  const certsDir = newDir();
  for (const name of Object.keys(PAIR)) symlinkSync("not-mounted", join(certsDir, name));
  expect(find({}, { certsDir }).certificate?.tlsKey).toBe(join(certsDir, "private.key"));
  symlinkSync("loop", join(certsDir, "loop"));
  expect(() => find({}, { certsDir: join(certsDir, "loop") })).toThrow("too many symbolic links");
});

test("an empty directory for certificates is reported only if it was named", () => {
  expect(find({}, { certsDir: newDir() }).notices).toEqual([expect.stringContaining("serving plain HTTP")]);
  expect(find({})).toMatchObject({ certificate: undefined, notices: [] });
});

test("a directory that cannot be entered is refused if it was named, and reported if it is the default", async () => {
  const home = newDir();
  const certsDir = join(home, ".minio/certs");
  mkdirSync(certsDir, { recursive: true });
  for (const directory of [home, join(home, ".minio")]) chmodSync(directory, 0o755);
  chmodSync(certsDir, 0o600);
  // Root may enter any directory, so the search runs in a process of another user.
  const script = `const { findCertificates } = await import(${JSON.stringify(join(ROOT, "src/cli/serve/minio-certs.ts"))});
    process.chdir(${JSON.stringify(home)});
    if (process.getuid() === 0) process.setuid(65534);
    console.log(findCertificates({}, {}, ".").notices[0]);
    try { findCertificates({ configDir: ".minio" }, {}, "."); } catch (error) { console.log(error.message.split(", ").at(-1)); }
    try { findCertificates({ certsDir: ".minio/certs" }, {}, "."); } catch (error) { console.log(error.code); }`;
  const { stdout } = await runCommand(process.execPath, ["--eval", script]);
  expect(String(stdout)).toBe(
    "serving plain HTTP, because this user cannot enter .minio/certs\nleave out --config-dir\nLOCAL_FILE\n",
  );
});

const PASSWORD = String.raw`a=b #$HOME\n"c`;
const TEXT = `MINIO_ROOT_USER=first\n\n  # The key\nexport MINIO_ROOT_USER="someone" \n\tMINIO_ROOT_PASSWORD = '${PASSWORD}'`;

test.each([
  ["on Linux", TEXT],
  ["by Notepad", `\ufeff${TEXT.replaceAll("\n", "\r\n")}\r\n`],
  ["by PowerShell", Buffer.from(`\ufeff${TEXT.replaceAll("\n", "\r\n")}`, "utf16le")],
])("a file of variables that was saved %s keeps every character of a password", async (_, content) => {
  const env = envWithFile(content);
  const expected = { MINIO_ROOT_USER: "someone", MINIO_ROOT_PASSWORD: PASSWORD };
  expect(readMinioEnvFile(env)).toMatchObject(expected);
  if (process.platform !== "linux") return;
  for (const [name, value] of Object.entries(expected)) {
    const { stdout } = await runCommand(join(ROOT, "deploy/image/minio-variable"), [name], {
      env: { ...env, PATH: "/usr/bin:/bin" },
    });
    expect(String(stdout)).toBe(value);
  }
});

test.if(LONG)("MinIO and qdfs take the same root key from a file of variables", async () => {
  const key = { accessKey: "someone", secretKey: "a=b#$HOME-secret" };
  const variables = envWithFile(
    `export MINIO_ROOT_USER="someone"\r\nMINIO_ROOT_PASSWORD=${key.secretKey}\r\nMINIO_IDENTITY_STS_EXPIRY=24h\r\n`,
  );
  await using minio = await startMinio(newDir(), { variables });
  await using qdfs = await launch(newDir(), [], builtBinary(), variables);
  await qdfs.ready;
  for (const server of [minio, qdfs]) {
    expect((await send({ endpoint: server.endpoint, ...key }, "PUT", "photos")).status).toBe(200);
    expect((await send(server, "GET", "photos")).status).toBe(403);
  }
});

test("the root key in the file replaces one in a secret file", () => {
  const env = { ...envWithFile("MINIO_ROOT_USER=someone\nMINIO_ROOT_PASSWORD=some-secret"), MINIO_ROOT_USER_FILE: "other" };
  expect(minioKey({ ...env, ...readMinioEnvFile(env) })).toEqual({ accessKey: "someone", secretKey: "some-secret" });
  expect(minioSettingsOf(env).notices).toEqual([]);
});

test("other commands take only the encryption key from the file, and need no such file", () => {
  const env = envWithFile("MINIO_KMS_SECRET_KEY=name:key\nQDFS_SUPERNODE=other");
  expect(readKmsVariable(env)).toEqual({ MINIO_KMS_SECRET_KEY: "name:key" });
  expect(readKmsVariable({ ...env, MINIO_KMS_SECRET_KEY: "given" })).toEqual({});
  expect(readKmsVariable({ MINIO_CONFIG_ENV_FILE: join(newDir(), "none") })).toEqual({});
});

test("a malformed or missing file of variables is refused, except the default of MinIO's image", () => {
  expect(() => readMinioEnvFile(envWithFile("A=b\nMINIO_ROOT_PASSWORD: hidden="))).toThrow(/line 2 is neither(?!.*hidden)/);
  expect(() => readMinioEnvFile({ MINIO_CONFIG_ENV_FILE: join(newDir(), "none") })).toThrow("cannot be found");
  expect(() => readMinioEnvFile({ MINIO_CONFIG_ENV_FILE: newDir() })).toThrow("it is a directory");
  for (const name of ["config.env", "off", ""]) expect(readMinioEnvFile({ MINIO_CONFIG_ENV_FILE: name })).toEqual({});
});

test("only a store that has never started may choose its port", () => {
  const read = (files: Record<string, string>): number | undefined => readChosenPort(directoryWith(files), 65_000);
  expect(read({})).toBeUndefined();
  expect(read({ node_count: "1\n" })).toBe(7000);
  expect(read({ node_count: "1\n", chosen_port: "7250\n" })).toBe(7250);
  expect(() => read({ chosen_port: "" })).toThrow("does not hold a port");
});

test("a store keeps its chosen port although that is taken, and a start that will fail chooses none", async () => {
  using taken = Bun.listen({ hostname: "127.0.0.1", port: await freePort(), socket: { data() {} } });
  const s3 = { host: "127.0.0.1", port: taken.port };
  expect(await choosePort(directoryWith({ node_count: "1\n", chosen_port: `${taken.port}\n` }), s3)).toBe(taken.port);
  expect(await choosePort(newDir(), s3)).toBe(7000);
});

test.if(process.platform === "linux")("commands find the only server that runs in their container", () => {
  const health = join(newDir(), "health");
  noteAddress(health, "9002", "127.0.0.1:7250");
  const [address, , container] = readFileSync(`${health}-supernode-9002`, "utf8").split(" ");
  writeFileSync(`${health}-supernode-9002`, `${address} ${process.ppid} ${container}`);
  noteAddress(health, "9002", "127.0.0.1:7000");
  const findBeside = (pid: number, itsContainer: string): string | undefined => {
    writeFileSync(`${health}-supernode-9000`, `127.0.0.1:7000 ${pid} ${itsContainer}`);
    return findNotedAddress(health);
  };
  expect(findBeside(process.ppid, "mnt:[1]")).toBe("127.0.0.1:7250");
  expect(findBeside(2 ** 30, container)).toBe("127.0.0.1:7250");
  expect(findBeside(process.ppid, container)).toBeUndefined();
});

test("the doctor's commands reach the store that it has examined", () => {
  const aim = (line: string): string => aimAtSameCluster(line, { cluster: undefined, supernode: "host:7250" });
  expect(aim("qdfs purge / && qdfs repair")).toBe("qdfs --supernode host:7250 purge / && qdfs --supernode host:7250 repair");
  expect(aim("qdfs up --nodes 3")).toBe("qdfs up --nodes 3");
});
