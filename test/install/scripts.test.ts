/** The shell scripts in deploy/, run without containers. install.test.ts and helm.test.ts run them where they belong. */
import { expect, test } from "bun:test";
import { chmodSync, existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { VERBS } from "../../src/cli/entry/verbs.ts";
import { VOLUME_ENTRY_NAMES } from "../../src/core/base/volume-entries.ts";
import { manPage } from "../../src/tools/release/man-page.ts";
import { ROOT } from "../../src/tools/repository.ts";
import { run, runCommand } from "../../src/tools/run-command.ts";
import { send } from "../host/minio/requests.ts";
import { MinioWriter } from "../host/minio/writer.ts";
import { builtBinary, scratch } from "../support/harness.ts";
import { LONG } from "../support/long.ts";
import { launch } from "../support/qdfs-server.ts";

const isLinux = process.platform === "linux";

test.if(isLinux)("claim-volume runs no program from its caller's PATH", async () => {
  using dir = scratch();
  writeFileSync(join(dir.path, "realpath"), `#!/bin/sh\n: > ${dir.path}/was-run\n`, { mode: 0o755 });
  const env = { PATH: `${dir.path}:/usr/bin:/bin` };
  const { exit } = await runCommand("/bin/bash", [join(ROOT, "deploy/image/claim-volume"), dir.path], { env });
  expect([exit, existsSync(join(dir.path, "was-run"))]).toEqual([0, false]);
});

test.if(isLinux && process.getuid() === 0 && LONG)("claim-volume takes a share that holds only a NAS's own files", () => {
  using dir = scratch();
  const add = (folder: string): void => {
    mkdirSync(join(dir.path, "data", folder), { recursive: true });
    writeFileSync(join(dir.path, "data", folder, "file"), "content");
  };
  for (const name of VOLUME_ENTRY_NAMES.difference(new Set(["lost+found", ".gitkeep", ".keep"]))) add(name);
  writeFileSync(join(dir.path, "passwd"), "qdfs:x:1000:1000::/:/bin/sh\n");
  writeFileSync(join(dir.path, "group"), "qdfs:x:1000:\n");
  const mounts = "mount --bind passwd /etc/passwd && mount --bind group /etc/group && mount --bind data data";
  const script = `${mounts} && SUDO_UID=1000 SUDO_GID=1000 bash "$0" data; echo $? $(find data ! -gid 0)`;
  const claim = () => run(["unshare", "-m", "sh", "-c", script, join(ROOT, "deploy/image/claim-volume")], dir.path).trim();
  for (const folder of ["photos", "lost+found", "photos/@eaDir"]) {
    add(folder);
    expect(claim()).toBe("1");
    rmSync(join(dir.path, "data", folder.split("/")[0]), { recursive: true });
  }
  expect(claim()).toBe("0 data");
});

test.if(isLinux && process.getuid() === 0 && LONG)(
  "on root's volume of MinIO, claim-volume only adds new directories for the user",
  async () => {
    using dir = scratch();
    const minio = new MinioWriter(join(dir.path, "data"));
    minio.object("photos/a", { body: "a" });
    writeFileSync(join(dir.path, "passwd"), "qdfs:x:1000:1000::/:/bin/sh\n");
    writeFileSync(join(dir.path, "group"), "qdfs:x:1000:\n");
    // The image's user exists only in this mount namespace.
    const script = `mount --bind passwd /etc/passwd && mount --bind group /etc/group && SUDO_UID=1000 bash "$0" "$@"`;
    const claim = (path = "data", ...flags: string[]) =>
      Bun.spawnSync(["unshare", "-m", "sh", "-c", script, join(ROOT, "deploy/image/claim-volume"), path, ...flags], {
        cwd: dir.path,
      });
    const notRoots = () => run(["find", "data", "!", "-uid", "0"], dir.path).trim();
    chmodSync(minio.root, 0o777);
    expect([claim().exitCode, notRoots()]).toEqual([1, ""]);
    chmodSync(minio.root, 0o755);
    symlinkSync("photos", join(minio.root, ".qdfs"));
    expect([claim().exitCode, notRoots()]).toEqual([1, ""]);
    rmSync(join(minio.root, ".qdfs"));
    expect([claim().exitCode, notRoots()]).toEqual([0, "data/.qdfs"]);
    for (const path of ["data/photos", "data/.minio.sys/new"]) expect(claim(path, "--create").exitCode).toBe(1);
    expect(claim("data/new/folder", "--create").exitCode).toBe(0);
    expect(notRoots().split("\n").sort()).toEqual(["data/.qdfs", "data/new"]);
  },
);

test.if(isLinux)("the image's entry point prepares each volume of a list, and no path that is on none", async () => {
  using dir = scratch();
  const programs = {
    "claim-volume": 'echo "$1"',
    mountpoint: "case $2 in /data?) ;; *) exit 1 ;; esac",
    setpriv: "shift 5; echo $@",
  };
  for (const [name, text] of Object.entries(programs))
    writeFileSync(join(dir.path, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  const start = async (args, variables = {}) => {
    const env = { PATH: `${dir.path}:/usr/bin:/bin`, ...variables };
    const { stdout } = await runCommand("/bin/bash", [join(ROOT, "deploy/image/minio"), "server", ...args], { env });
    return stdout.toString().trim().split("\n");
  };
  const list = ["http://node{1...3}/data{1...2}/qdfs", "http://other:9000/etc"];
  expect(await start(list)).toEqual(["/data1/qdfs", "/data2/qdfs", `server ${list.join(" ")}`]);
  expect(await start([], { MINIO_VOLUMES: "/disk{09...10} /more" })).toEqual(["/disk09", "/disk10", "/more", "server"]);
  expect(await start([], { MINIO_VOLUMES: '"/data1" # big disk, not /old' })).toEqual(["/data1", "server"]);
  mkdirSync(join(dir.path, "store/dn1"), { recursive: true });
  expect((await start([join(dir.path, "store"), "start"])).slice(0, -1)).toEqual([join(dir.path, "store")]);
  symlinkSync(join(ROOT, "deploy/image/minio-variable"), join(dir.path, "minio-variable"));
  const MINIO_CONFIG_ENV_FILE = join(dir.path, "config.env");
  writeFileSync(MINIO_CONFIG_ENV_FILE, 'MINIO_VOLUMES="/data1"\r\n#MINIO_VOLUMES=/old\r\n');
  expect(await start(["-S", "/certs"], { MINIO_CONFIG_ENV_FILE, MINIO_VOLUMES: "/more" })).toEqual([
    "/data1",
    "server -S /certs",
  ]);
  expect((await start(["--region", "eu", "data", "--bucket", "app"])).slice(0, -1)).toEqual([join(process.cwd(), "data")]);
  expect((await start(["-S", "/certs", "-C", "/config", "/data1"])).slice(0, -1)).toEqual(["/data1"]);
  // Beside a running MinIO, only its formatted drives get a directory.
  const { root } = new MinioWriter(join(dir.path, "minio"));
  expect((await start(["--prepare", root, `${root}/typo`, "/data2", "--backup-to=/data3"])).slice(0, -1)).toEqual([root]);
});

test.if(isLinux)("the image's entry point finds root's certs/CAs without a certificate of the server", async () => {
  using dir = scratch();
  const script = readFileSync(join(ROOT, "deploy/image/minio"), "utf8").replaceAll("/root/", `${dir.path}/root/`);
  writeFileSync(join(dir.path, "setpriv"), '#!/bin/sh\nprintf %s "$QDFS_CERTS_DIR"\n', { mode: 0o755 });
  const env = { PATH: `${dir.path}:/usr/bin:/bin`, HOME: dir.path };
  const found = async (...flags: string[]): Promise<string> =>
    `${(await runCommand("/bin/bash", ["-c", script, "minio", "server", ...flags], { env })).stdout}`;
  const certs = join(dir.path, "root/.minio/certs");
  mkdirSync(join(certs, "CAs"), { recursive: true });
  expect([await found(), await found("--config-dir", "other")]).toEqual([certs, ""]);
  mkdirSync(join(dir.path, ".minio/certs"), { recursive: true });
  expect(await found()).toBe("");
  symlinkSync("out-of-reach", join(certs, "public.crt"));
  expect(await found()).toBe(certs);
});

test.if(isLinux)("the image's entry point uses /certs only in a set-up for Bitnami's image", async () => {
  using dir = scratch();
  const script = readFileSync(join(ROOT, "deploy/image/minio"), "utf8").replace("=/certs", `=${dir.path}`);
  writeFileSync(join(dir.path, "setpriv"), '#!/bin/sh\nprintf %s "$MINIO_CERTS_DIR"\n', { mode: 0o755 });
  const env = { PATH: `${dir.path}:/usr/bin:/bin` };
  const find = async (word: string): Promise<string> =>
    `${(await runCommand("/bin/bash", ["-c", script, "minio", "server", word], { env })).stdout}`;
  expect(await find(`--default-data=${dir.path}`)).toBe("");
  writeFileSync(join(dir.path, "public.crt"), "");
  expect(await find(`--default-data=${dir.path}`)).toBe("");
  writeFileSync(join(dir.path, "private.key"), "");
  expect(await find(`--default-data=${dir.path}`)).toBe(dir.path);
  expect(await find(dir.path)).toBe("");
});

test.if(isLinux)("the image's mc changes its own store if another one has the default port", async () => {
  using dir = scratch();
  writeFileSync(join(dir.path, "qdfs"), '#!/bin/sh\n[ "$1" = health ] || echo "$QDFS_SUPERNODE"\n', { mode: 0o755 });
  const env = { PATH: `${dir.path}:/usr/bin:/bin`, QDFS_HEALTH_FILE: join(dir.path, "health") };
  writeFileSync(env.QDFS_HEALTH_FILE, "http://127.0.0.1:9002/minio/health/cluster\n");
  writeFileSync(`${env.QDFS_HEALTH_FILE}-supernode-9002`, "127.0.0.1:7250 7 mnt:[1]\n");
  const { stdout } = await runCommand("/bin/bash", [join(ROOT, "deploy/image/mc"), "mb", "local/one"], { env });
  expect(String(stdout)).toBe("127.0.0.1:7250\n");
});

test.if(isLinux)("the image's mc runs commands of qdfs for its own server, and refuses all else", async () => {
  using dir = scratch();
  const programs = {
    qdfs: 'case "$*" in health*) ;; --version) echo "1.2.3 (commit a)" ;; *taken) exit 4 ;; *) echo "$@" ;; esac',
    getent: "case $3 in minio) echo 192.0.2.1 STREAM ;; *) echo 192.0.2.11 STREAM ;; esac",
    hostname: "echo 192.0.2.1",
  };
  for (const [name, text] of Object.entries(programs))
    writeFileSync(join(dir.path, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  const env = {
    PATH: `${dir.path}:/usr/bin:/bin`,
    QDFS_HEALTH_FILE: join(dir.path, "health"),
    MC_HOST_far: "http://k:s@far:9000",
  };
  writeFileSync(env.QDFS_HEALTH_FILE, "http://127.0.0.1:9000/minio/health/cluster\n");
  const lines: readonly (readonly [string, number, string?])[] = [
    ["alias set own http://minio:9000 key secret --api S3v4", 0],
    ["mb own/one local/two/", 0, "bucket create one\nbucket create two"],
    ["mb own/taken", 1],
    ["mb -p own/taken", 0],
    ["version enable own/one", 0, "bucket set one --versions on"],
    ["ls -r own/one/a/", 0, "ls --long --recursive /one/a"],
    ["ready undefined", 0],
    ["mb undefined/one", 2],
    ["mb far/one", 2],
    ["mb --region eu-west-1 own/one", 0, "bucket create one"],
    ["mb --json own/one", 2],
    ["anonymous set none own/one/folder", 2],
    ['anonymous set download own/one/a"b', 2],
    ["rb own/one", 2],
    ["config host add port http://localhost:9100 key secret", 0],
    ["mb port/one", 2],
    ["alias set local http://far:9000 key secret", 2],
    ["mb local/one", 2],
    ["ready local", 2],
  ];
  for (const [line, code, printed = ""] of lines) {
    const { exit, stdout } = await runCommand("/bin/bash", [join(ROOT, "deploy/image/mc"), ...line.split(" ")], { env });
    expect([line, exit, stdout.toString().trim()]).toEqual([line, code, printed]);
  }
  const { stderr } = await runCommand("/bin/bash", [join(ROOT, "deploy/image/mc"), "admin", "info", "own"], { env });
  expect(`${stderr}`).toContain("use the image qdfs:1.2.3-mc,");
});

test.if(isLinux && LONG)("the image's mc opens prefixes and enables object lock, with a password from a file", async () => {
  using dir = scratch();
  const health = { QDFS_HEALTH_FILE: join(dir.path, "health") };
  await using server = await launch(join(dir.path, "data"), [], builtBinary(), health);
  const { supernode } = await server.ready;
  symlinkSync(builtBinary(), join(dir.path, "qdfs"));
  const key = { MINIO_ROOT_USER: server.accessKey, MINIO_ROOT_PASSWORD_FILE: join(dir.path, "password") };
  writeFileSync(key.MINIO_ROOT_PASSWORD_FILE, `${server.secretKey}\n`);
  const env = { ...health, ...key, PATH: `${dir.path}:/usr/bin:/bin`, HOME: dir.path, QDFS_SUPERNODE: supernode };
  const lines: readonly (readonly [string, number])[] = [
    ["mb --with-lock local/app", 0],
    ["mb --with-lock -p local/app", 0],
    ["mb --with-lock local/app", 1],
    ["ls local/app/empty/", 0],
    ["ls local/missing/empty/", 3],
    ["anonymous set download local/app/out/", 0],
    ["anonymous set upload local/app/in/", 0],
    ["anonymous set download local/app/out/", 0],
    ["anonymous set download local/app/in/", 1],
  ];
  for (const [line, code] of lines) {
    const { exit } = await runCommand("/bin/bash", [join(ROOT, "deploy/image/mc"), ...line.split(" ")], { env });
    expect([line, exit]).toEqual([line, code]);
  }
  for (const name of ["out/a", "outer"]) await send(server, "PUT", `app/${name}`, { body: "1" });
  const status = async (method: string, path: string) => (await fetch(`${server.endpoint}/app/${path}`, { method })).status;
  expect([await status("PUT", "in/a"), await status("PUT", "out/a")]).toEqual([200, 403]);
  const reads = ["out/a", "?prefix=out/", "outer", "in/a", ""].map((path) => status("GET", path));
  expect(await Promise.all(reads)).toEqual([200, 200, 403, 403, 403]);
});

test("the man page has every command, and only ASCII", async () => {
  const page = await manPage();
  for (const { name } of VERBS) expect(page).toContain(`\\fBqdfs ${name.replaceAll("-", "\\-")}`);
  expect(page).toMatch(/^[\n -~]+$/);
});
