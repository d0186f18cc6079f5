import { expect, test } from "bun:test";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { S3Client } from "bun";
import { NODE_MIGRATIONS } from "../../src/adapters/storage/datanode/node-schema.ts";
import { openConnection } from "../../src/adapters/storage/sqlite/driver.ts";
import { chooseVolumes, type VolumeSources } from "../../src/cli/serve/server-volumes.ts";
import { clusterRootOf } from "../../src/host/supervisor/up-directory.ts";
import { runCommand } from "../../src/tools/run-command.ts";
import { MinioWriter } from "../host/minio/writer.ts";
import { builtBinary, scratch } from "../support/harness.ts";
import { LONG } from "../support/long.ts";
import { launch, ROOT_KEY } from "../support/qdfs-server.ts";

/** Writes a store that has what a start creates, and these registers. */
function storeWith(directory: string, registers: Readonly<Record<string, string>>): readonly string[] {
  mkdirSync(join(directory, "dn1"), { recursive: true });
  const database = openConnection(join(directory, "dn1/node.db"), {}, undefined);
  database.exec(`PRAGMA synchronous = OFF; ${NODE_MIGRATIONS.join("")}`);
  for (const [path, content] of Object.entries({ "/app/": "", "bucket /app": "{}", "access keys": "{}", ...registers }))
    database.prepare("INSERT INTO accepted VALUES (NULL, ?, 1, 1, 1, '', x'', ?)").run(path, Buffer.from(content));
  database.close();
  return [directory];
}

test("the directory is found in the order of MinIO and Bitnami's image", async () => {
  using dir = scratch();
  const first = async (...names: (keyof VolumeSources)[]): Promise<void> => {
    const { volumes, unserved } = await chooseVolumes(Object.fromEntries(names.map((name) => [name, [join(dir.path, name)]])));
    expect([volumes, unserved]).toEqual([[join(dir.path, names[0])], undefined]);
  };
  await first("flags", "minio", "bitnami", "fallback");
  await first("minio", "args", "bitnami");
  await first("args", "flags", "bitnami");
  await first("bitnami", "fallback");
  await first("fallback");
});

test("a store is left behind only if it is known to be unused", async () => {
  using dir = scratch();
  const bitnami = [new MinioWriter(join(dir.path, "minio")).root];
  const unused = storeWith(join(dir.path, "unused"), { "policy /app": "{}", "webhook primary": "{}" });
  expect(await chooseVolumes({ fallback: unused, bitnami })).toEqual({ volumes: bitnami });
  expect(await chooseVolumes({ args: unused, bitnami })).toEqual({ volumes: unused, unserved: bitnami });
  const contents = [{ "/app/a": "" }, { "/app/folder/": "" }, { users: "" }, { "access keys": '{"isAdded":true}' }];
  const used = contents.map((registers, index) => storeWith(join(dir.path, `${index}`), registers));
  writeFileSync(join(dir.path, "unused/dn1/node.db"), "unreadable".repeat(100));
  for (const fallback of [...used, unused, ["http://node{1...3}/data"]])
    expect(await chooseVolumes({ fallback, bitnami })).toEqual({ volumes: fallback, unserved: bitnami });
  const minio = [join(dir.path, "other")];
  expect(await chooseVolumes({ args: bitnami, minio })).toEqual({ volumes: bitnami, unserved: minio });
  expect(await chooseVolumes({ former: used[0], minio })).toEqual({ volumes: used[0], unserved: minio });
  expect(await chooseVolumes({ former: used[0], flags: minio })).toEqual({ volumes: minio });
  symlinkSync("0", minio[0]);
  expect(await chooseVolumes({ args: used[0], minio })).toEqual({ volumes: minio });
});

test("a folder named .qdfs is the cluster's directory only after a move", () => {
  using dir = scratch();
  const inner = join(dir.path, ".qdfs");
  storeWith(inner, {});
  expect(clusterRootOf(dir.path)).toBe(dir.path);
  writeFileSync(join(inner, "moved.json"), "{}");
  expect(clusterRootOf(dir.path)).toBe(inner);
  writeFileSync(join(dir.path, "node_count"), "1\n");
  expect(clusterRootOf(dir.path)).toBe(dir.path);
});

test.if(LONG)("the start and the doctor name both directories, and their advice merges them", async () => {
  using dir = scratch();
  const minio = new MinioWriter(join(dir.path, "minio"));
  minio.object("photos/old", { body: "old" });
  const data = join(dir.path, "data");
  const start = async (root: string, variables: object = { MINIO_VOLUMES: minio.root }) => {
    const server = await launch(root, ["--bucket", "photos"], builtBinary(), { HOME: dir.path, ...variables });
    const env = { HOME: dir.path, QDFS_SUPERNODE: (await server.ready).supernode };
    const qdfs = async (line: string): Promise<string> => {
      const { exit, stdout, stderr } = await runCommand(
        builtBinary(),
        line.split(" ").map((word) => word.replace("~", dir.path)),
        { env },
      );
      if (exit !== 0 && !line.startsWith("doctor")) throw new Error(`${line}: ${stderr}`);
      return `${stdout}`;
    };
    return { ...server, qdfs };
  };
  await (await start(data, {})).kill();
  {
    await using server = await start(data);
    expect(await server.qdfs("cat /photos/old")).toBe("old");
  }
  {
    await using server = await start(data, {});
    writeFileSync(join(dir.path, "new"), "new");
    await server.qdfs("put ~/new /photos/new");
    await server.qdfs("user add alice");
  }
  {
    await using server = await start(data);
    const both = `${data}, but its variables or volumes also name ${minio.root}`;
    expect(server.log()).toContain(both);
    expect(await server.qdfs("doctor --json")).toContain(both);
    await server.qdfs("backup --to ~/backup --init --backup-key ~/key");
  }
  await using server = await start(minio.root);
  await server.qdfs("restore-backup --from ~/backup --backup-key ~/key --users");
  expect(await server.qdfs("cat /photos/old /photos/new")).toBe("oldnew");
  expect(await server.qdfs("user ls")).toContain("alice");
  expect(await server.qdfs("doctor --json")).not.toContain("unserved-directory");
});

test.if(LONG)("a root key may have a slash, and the refusal of minioadmin names the variables", async () => {
  for (const flags of [[], ["--secure"]]) {
    using dir = scratch();
    await using server = await launch(dir.path, ["--bucket", "app", ...flags], builtBinary(), { MINIO_ROOT_USER: "Ab3/k9+z" });
    await server.ready;
    const fileOf = (accessKeyId: string) =>
      new S3Client({ endpoint: server.endpoint, region: "us-east-1", accessKeyId, secretAccessKey: ROOT_KEY.secretKey }).file(
        "app/a",
      );
    await fileOf("Ab3/k9+z").write("a");
    expect(await fileOf("Ab3/k9+z").text()).toBe("a");
    await expect(fileOf("minioadmin").text()).rejects.toThrow("MINIO_ROOT_USER and MINIO_ROOT_PASSWORD");
  }
});
