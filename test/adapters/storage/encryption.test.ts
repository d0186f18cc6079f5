/** Encrypted data directories: which key opens them, and what is left in clear. */
import { describe, expect, test } from "bun:test";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { restoreBackup, sealedBackups } from "../../../src/adapters/storage/backup-file.ts";
import { openDataDir } from "../../../src/adapters/storage/data-dir.ts";
import { DiskChunkFiles } from "../../../src/adapters/storage/datanode/chunk-files.ts";
import { SqliteNodeStore } from "../../../src/adapters/storage/datanode/node-store.ts";
import type { ServerRole } from "../../../src/adapters/storage/files/identity.ts";
import type { KeyFiles } from "../../../src/adapters/storage/files/key-file.ts";
import { KEY_BYTES } from "../../../src/adapters/storage/files/sealing-key.ts";
import { readAdminToken, writeAdminToken } from "../../../src/adapters/storage/files/server-keys.ts";
import { SqliteCatalogueStore } from "../../../src/adapters/storage/supernode/catalogue-store.ts";
import { SqliteMapStore } from "../../../src/adapters/storage/supernode/map-store.ts";
import { checksumOf } from "../../../src/core/base/checksum.ts";
import { codeOf, messageOf } from "../../../src/core/base/errors.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { CHUNK, inPieces } from "../conformance/chunk-files.ts";
import { acceptOf, writes } from "../conformance/node-writes.ts";
import { MAP } from "../conformance/sample-map.ts";
import { fileOf } from "../conformance/super-store.ts";

const temporary = temporaryDirs();
const { random } = realRuntime("quiet");
const SECRET = "the recognisable text";

/** A new key file. */
function newKey(fill: number): string {
  const path = join(temporary(), "key");
  writeFileSync(path, Buffer.alloc(KEY_BYTES, fill));
  return path;
}

function open(path: string, keys?: KeyFiles, role: ServerRole = "datanode") {
  return openDataDir(path, role, random, keys);
}

/** The directory of a member with a file and a chunk. */
async function member(keys?: KeyFiles): Promise<string> {
  const path = join(temporary(), "data");
  const directory = open(path, keys);
  const store = SqliteNodeStore.open(directory.file("node.db"), directory.identity.diskId, { key: directory.key });
  directory.joinCluster("cluster-1", 3);
  await store.commit(writes({ accepts: [acceptOf(`/${SECRET}`, 1, { content: Buffer.from(SECRET) })] }));
  const bytes = Buffer.from(SECRET.repeat(1_000));
  const files = DiskChunkFiles.open(path, directory.key);
  await files.write(CHUNK, inPieces(bytes, 900), checksumOf(bytes), bytes.length, false);
  store.close();
  directory.close();
  return path;
}

function refusal(path: string, keys?: KeyFiles, role?: ServerRole): string {
  try {
    open(path, keys, role).close();
    return "";
  } catch (error) {
    return `${codeOf(error)}: ${messageOf(error)}`;
  }
}

/** The files that contain the secret text. */
function leaksIn(path: string): readonly string[] {
  const names = readdirSync(path, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  return names.map(({ parentPath, name }) => join(parentPath, name)).filter((file) => readFileSync(file).includes(SECRET));
}

describe("an encrypted data directory", () => {
  test("keeps contents and names to itself, before and after a restart", async () => {
    expect(await member().then(leaksIn)).toHaveLength(2);
    const keys = { current: newKey(1) };
    const path = await member(keys);
    expect(leaksIn(path)).toEqual([]);
    const directory = open(path, keys);
    const store = SqliteNodeStore.open(directory.file("node.db"), directory.identity.diskId, { key: directory.key });
    expect(Buffer.from(store.current(`/${SECRET}`)?.content ?? []).toString()).toBe(SECRET);
    expect(Buffer.from((await DiskChunkFiles.open(path, directory.key).read(CHUNK)) ?? []).toString()).toStartWith(SECRET);
    store.close();
    directory.close();
  });

  test("is refused without its key, or with another one, and never taken for an empty one", async () => {
    const key = newKey(1);
    const path = await member({ current: key });
    const before = readFileSync(join(path, "identity.json"), "utf8");
    expect(refusal(path)).toMatch(/^WRONG_KEY: .* is encrypted; add --encrypt --key-file FILE, or .*MINIO_KMS_SECRET_KEY/);
    expect(refusal(path, { current: newKey(2) })).toMatch(/^WRONG_KEY: .* is not the key of data directory .* --old-key-file$/);
    expect(refusal(path, { current: newKey(2), old: newKey(3) })).toStartWith("WRONG_KEY");
    rmSync(key);
    expect(refusal(path, { current: key })).toMatch(/^LOCAL_FILE: cannot read the key file/);
    expect(existsSync(key)).toBe(false);
    expect(readFileSync(join(path, "identity.json"), "utf8")).toBe(before);
  });

  test("takes a new key file when it gets the old one, too, and then needs only the new one", async () => {
    const [old, current] = [newKey(1), newKey(2)];
    const path = await member({ current: old });
    for (const keys of [{ current, old }, { current, old }, { current }]) expect(refusal(path, keys)).toBe("");
    rmSync(old);
    expect(refusal(path, { current, old })).toBe(""); // so the flag can stay where it is
    expect(refusal(path, { current: newKey(1) })).toStartWith("WRONG_KEY");
  });

  test("cannot be made from another one, and the refusal says what to do", async () => {
    const keys = { current: newKey(1) };
    expect(refusal(await member(), keys)).toMatch(/^DATA_DIR_UNUSABLE: .*it is not encrypted.*qdfs encrypt DIR/);
    const path = join(temporary(), "super");
    open(path, undefined, "supernode").close();
    expect(refusal(path, keys, "supernode")).toMatch(/^DATA_DIR_UNUSABLE: .*it is not encrypted.*qdfs encrypt DIR/);
  });

  test("opens with its key in base64 or hex, and no error offers to overwrite the key", () => {
    const [path, current] = [join(temporary(), "new"), join(temporary(), "key")];
    const secret = Buffer.alloc(KEY_BYTES, 0xfb);
    writeFileSync(current, secret);
    open(path, { current }).close();
    for (const text of [`${secret.toString("base64")}\n`, `\ufeff${secret.toString("hex")}\r\n`]) {
      writeFileSync(current, text);
      open(path, { current }).close();
    }
    writeFileSync(current, Buffer.concat([secret, Buffer.from("\n")]));
    expect(refusal(path, { current })).toEndWith("it ends with a line break, which an editor may have added");
    expect(refusal(path, { current: `${current}-missing` })).toEndWith("Put it back from your copy; a new key opens nothing");
    expect(refusal(path, { current: temporary() })).not.toContain("urandom");
    expect(refusal(path, { current: "/dev/zero" })).toContain("has more than 1024 bytes");
  });

  test("is not created while something is wrong with the key file", () => {
    const path = join(temporary(), "new");
    const missing = join(temporary(), "missing");
    expect(refusal(path, { current: missing })).toMatch(/^LOCAL_FILE: .*head -c 32 \/dev\/urandom/);
    writeFileSync(missing, "a password!\n");
    expect(refusal(path, { current: missing })).toMatch(/^LOCAL_FILE: .* has 12 bytes, but a key has 32/);
    expect(existsSync(path)).toBe(false);
    mkdirSync(path);
    writeFileSync(join(path, "key"), Buffer.alloc(KEY_BYTES));
    expect(refusal(path, { current: join(path, "key") })).toMatch(/^BAD_USAGE: .* must not be in the data directory/);
  });
});

describe("the directory of a SuperNode", () => {
  const keys = { current: newKey(1) };
  const map = { ...MAP, clusterId: "c1", nodes: MAP.nodes.map((node) => ({ ...node, zone: SECRET })) };

  async function superNode(keyFiles?: KeyFiles) {
    const path = join(temporary(), "super");
    const directory = open(path, keyFiles, "supernode");
    const maps = new SqliteMapStore(directory.file("map.db"), directory.key);
    await maps.save(map);
    directory.joinCluster(map.clusterId, 0);
    writeAdminToken(directory, SECRET);
    const catalogue = SqliteCatalogueStore.open(directory.file("catalogue.db"), directory.key);
    catalogue.apply({ files: [fileOf(`/${SECRET}`, 1)] });
    const backup = join(temporary(), "backup");
    writeFileSync(backup, (keyFiles === undefined ? maps : sealedBackups(maps, keyFiles)).backup());
    for (const one of [catalogue, maps, directory]) one.close();
    return { path, backup };
  }

  test("keeps the map, the names of files, tokens and backups to itself", async () => {
    const plain = await superNode();
    expect([leaksIn(plain.path).length, readFileSync(plain.backup).includes(SECRET)]).toEqual([3, true]);
    const { path, backup } = await superNode(keys);
    expect([leaksIn(path), readFileSync(backup).includes(SECRET)]).toEqual([[], false]);
    const directory = open(path, keys, "supernode");
    expect(readAdminToken(directory)).toBe(SECRET);
    directory.close();
  });

  test("can be restored from a backup with its key, and a backup that is not encrypted can become an encrypted one", async () => {
    const replaced = { current: newKey(2), old: keys.current };
    for (const [made, given] of [
      [keys, keys],
      [keys, replaced],
      [undefined, keys],
      [undefined, undefined],
    ] as const) {
      const { backup } = await superNode(made);
      const path = join(temporary(), "restored");
      expect(restoreBackup(backup, path, random, given)).toEqual(map);
      const directory = open(path, given, "supernode");
      const maps = new SqliteMapStore(directory.file("map.db"), directory.key);
      expect([maps.isBackup, maps.load()]).toEqual([true, map]);
      expect(leaksIn(path)).toHaveLength(given === undefined ? 1 : 0);
      maps.close();
      directory.close();
    }
  });

  test("is not restored from an encrypted backup without its key", async () => {
    const { backup } = await superNode(keys);
    const path = join(temporary(), "restored");
    const failure = (given?: KeyFiles): unknown => {
      try {
        return restoreBackup(backup, path, random, given);
      } catch (error) {
        return codeOf(error);
      }
    };
    expect([failure(), failure({ current: newKey(3) })]).toEqual(["WRONG_KEY", "WRONG_KEY"]);
    expect(existsSync(path)).toBe(false);
  });
});
