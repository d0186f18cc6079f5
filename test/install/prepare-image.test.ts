/**
 * Prepares a migration in the image, as its usual user, while a real MinIO serves the volume as root.
 * Needs root on Debian, on x64.
 */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { chmodSync, mkdtempSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { Exit } from "../../src/core/base/errors.ts";
import { MIB } from "../../src/core/limits.ts";
import { run } from "../../src/tools/run-command.ts";
import { startMinio } from "../frontends/s3/minio/server.ts";
import { scratch } from "../support/harness.ts";
import { LONG } from "../support/long.ts";
import { ROOT_KEY } from "../support/qdfs-server.ts";
import { S3Caller } from "../support/s3-caller.ts";
import { Container, Network, unpackImage } from "./containers.ts";
import { imageArchive } from "./release-files.ts";
import { bash, RunningProcess } from "./shell.ts";

const { accessKey, secretKey } = ROOT_KEY;
const CURL = `curl -fsS --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 -u ${accessKey}:${secretKey} \
  -H x-amz-content-sha256:UNSIGNED-PAYLOAD`;

test.if(LONG)("the image prepares on root's volume while MinIO serves, and changes none of MinIO's files or owners", async () => {
  using dir = scratch();
  const directory = (): string => mkdtempSync(join(dir.path, "dir-"));
  await new RunningProcess(["bash", join(import.meta.dir, "tools.sh")]).ok();
  const { rootfs, config } = unpackImage(await imageArchive(), directory());
  using network = new Network(1);
  const volume = directory();
  chmodSync(volume, 0o755);
  const start = (command: string, isConfined = false): Container =>
    new Container(dir.path, {
      rootfs,
      network: network.pathOf(1),
      args: [...config.Entrypoint, ...command.split(" ")],
      env: [...config.Env, `MINIO_ROOT_USER=${accessKey}`, `MINIO_ROOT_PASSWORD=${secretKey}`],
      user: config.User,
      volumes: { "/data": volume },
      isConfined,
    });
  const finish = async (command: string, exit: number, isConfined = false): Promise<string> => {
    await using container = start(command, isConfined);
    expect(await container.process.ended, container.process.stderr).toBe(exit);
    return container.process.stdout + container.process.stderr;
  };
  const onVolume = (commands: string): string => run(bash(commands), volume).trim();
  // Every change of a file's content, owner or mode changes its ctime.
  const stamps = (): string => onVolume("find photos .minio.sys/format.json -printf '%p %C@\\n' | sort; stat -c '%u %g %a' .");

  await using minio = await startMinio(dir.path, { ...ROOT_KEY, volumes: [volume] });
  const s3 = new S3Caller(minio).as(minio);
  const hashes = new Map<string, string>();
  const put = async (key: string): Promise<void> => {
    const body = randomBytes(3 * MIB);
    expect((await s3.send("PUT", `/photos/${key}`, { body })).status).toBe(200);
    hashes.set(key, Bun.CryptoHasher.hash("sha256", body, "hex"));
  };
  await s3.send("PUT", "/photos");
  for (const key of ["kept", "replaced", "deleted"]) await put(key);
  const before = stamps();

  expect(await finish("import --dry-run /data", 0)).toContain("3 objects");
  const advice = await finish("server /data --prepare", Exit.LOCAL, true);
  expect(advice).toContain("install -d -o 1000 /data/.qdfs");
  expect(advice).not.toContain("chown");
  expect(await finish("server /data/typo --prepare", Exit.USAGE)).not.toContain("chown");
  chmodSync(volume, 0o700);
  expect(await finish("server /data --prepare", Exit.LOCAL)).not.toContain("chown");
  chmodSync(volume, 0o755);
  expect(readdirSync(volume).sort()).toEqual([".minio.sys", "photos"]);

  expect(await finish("server /data --prepare", 0)).toMatch(/^prepared /m);
  expect(stamps()).toBe(before);

  for (const key of ["replaced", "new"]) await put(key);
  await s3.send("DELETE", "/photos/deleted");
  hashes.delete("deleted");
  await minio[Symbol.asyncDispose]();
  // The start can get this object's content only from the preparation.
  onVolume("shred --exact photos/kept/*/part.1");

  await using container = start("server /data --json");
  await container.process.ready();
  const url = "http://10.0.0.1:9000/photos";
  for (const [key, hash] of hashes) expect(await network.run(`${CURL} ${url}/${key} | sha256sum`)).toStartWith(hash);
  await expect(network.run(`${CURL} ${url}/deleted`)).rejects.toThrow("404");
  expect(await container.stop()).toBe(0);
  expect(onVolume("find . -path ./.qdfs -prune -uid 1000 -print -o ! '(' -uid 0 -gid 0 ')' -print")).toBe("./.qdfs");
});
