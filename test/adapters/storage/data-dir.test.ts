import { describe, expect, test } from "bun:test";
import {
  cpSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { type DataDir, openDataDir } from "../../../src/adapters/storage/data-dir.ts";
import { SqliteNodeStore } from "../../../src/adapters/storage/datanode/node-store.ts";
import type { ServerRole } from "../../../src/adapters/storage/files/identity.ts";
import { withDamageAdvice } from "../../../src/adapters/storage/salvage-advice.ts";
import { openConnection } from "../../../src/adapters/storage/sqlite/driver.ts";
import { containsItsLog } from "../../../src/adapters/storage/sqlite/open-mark.ts";
import { Database, LARGE_PAGE_BYTES } from "../../../src/adapters/storage/sqlite/sqlite.ts";
import { SqliteMapStore } from "../../../src/adapters/storage/supernode/map-store.ts";
import { checksumOf } from "../../../src/core/base/checksum.ts";
import { codeOf, messageOf } from "../../../src/core/base/errors.ts";
import { STORE_LEVEL } from "../../../src/core/cluster/levels/store-level.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { acceptOf, writes } from "../conformance/node-writes.ts";

const temporary = temporaryDirs();
const fresh = () => join(temporary(), "new");
const random = { unit: () => 0.5, hex: (digits: number) => "ab".repeat(digits).slice(0, digits) };
const open = (path: string, role: ServerRole = "datanode") => openDataDir(path, role, random);

/** A member's directory after a crash: the write-ahead log has not been copied into the database. */
async function member(): Promise<string> {
  const path = fresh();
  const directory = open(path);
  const store = SqliteNodeStore.open(directory.file("node.db"), directory.identity.diskId);
  directory.joinCluster("cluster-1", 3);
  await store.commit(writes({ accepts: [acceptOf("/a", 1)] }));
  const crashed = fresh();
  cpSync(path, crashed, { recursive: true });
  store.close();
  directory.close();
  return crashed;
}

/** Names, sizes, modification times and contents of everything in a directory. */
function contents(path: string): string[] {
  return readdirSync(path, { recursive: true })
    .map(String)
    .sort()
    .map((name) => {
      const stat = lstatSync(join(path, name));
      return `${name} ${stat.size} ${stat.isFile() ? `${stat.mtimeMs} ${checksumOf(readFileSync(join(path, name)))}` : ""}`;
    });
}

function refusal(path: string, role: ServerRole = "datanode"): { code: string | undefined; message: string } {
  let directory: DataDir | undefined;
  try {
    directory = open(path, role);
  } catch (error) {
    return { code: codeOf(error), message: messageOf(error) };
  }
  directory.close();
  return { code: undefined, message: "it was opened" };
}

test("a new directory gets a permanent identity, and a member stays a member", () => {
  const path = fresh();
  const first = open(path);
  expect(first.identity).toEqual({ role: "datanode", clusterId: "", node: 0, diskId: "abababababababab" });
  SqliteNodeStore.open(first.file("node.db"), first.identity.diskId).close();
  first.joinCluster("cluster-1", 3);
  first.joinCluster("cluster-1", 3);
  expect(() => first.joinCluster("cluster-2", 3)).toThrow("belongs to cluster cluster-1");
  expect(() => first.joinCluster("cluster-1", 4)).toThrow("node 3");
  first.close();
  const second = open(path);
  expect(second.identity).toEqual({ role: "datanode", clusterId: "cluster-1", node: 3, diskId: "abababababababab" });
  second.close();
});

test("a first start that was interrupted is repeated", () => {
  const path = fresh();
  mkdirSync(path);
  writeFileSync(join(path, "lock.db"), "");
  writeFileSync(join(path, "identity.json.new"), "{ half");
  expect(refusal(path).message).toBe("it was opened");
});

test("a SuperNode's directory belongs to a cluster once it contains a map", () => {
  const path = fresh();
  const directory = open(path, "supernode");
  new SqliteMapStore(directory.file("map.db")).close();
  directory.joinCluster("cluster-1", 0);
  directory.close();
  expect(refusal(path, "supernode").message).toBe("it was opened");
  rmSync(join(path, "map.db"));
  expect(refusal(path, "supernode").message).toContain("this SuperNode has lost its map");
});

test("a second process is refused with the name of the directory, until the first one closes it", () => {
  const path = fresh();
  const first = open(path);
  const before = contents(path);
  const { code, message } = refusal(path);
  expect(code).toBe("DATA_DIR_LOCKED");
  expect(message).toContain(path);
  expect(contents(path)).toEqual(before);
  first.close();
  expect(refusal(path).message).toBe("it was opened");
});

test("the lock ends with its process, however the process ends", async () => {
  const path = fresh();
  const script = `import { openDataDir } from ${JSON.stringify(join(import.meta.dir, "../../../src/adapters/storage/data-dir.ts"))};
    globalThis.held = openDataDir(${JSON.stringify(path)}, "datanode", { unit: () => 0, hex: () => "00000000000000aa" });
    console.log("held"); setInterval(() => globalThis.held.path, 1000);`;
  const child = Bun.spawn([process.execPath, "-e", script], { stdout: "pipe" });
  await child.stdout.getReader().read();
  expect(refusal(path).code).toBe("DATA_DIR_LOCKED");
  child.kill("SIGKILL");
  await child.exited;
  expect(refusal(path).message).toBe("it was opened");
});

test("a directory of an earlier store level is marked when it is opened, but not by a dry run or a refusal", async () => {
  const path = await member();
  const file = join(path, "identity.json");
  const stored = () => JSON.parse(readFileSync(file, "utf8"));
  const old = { ...stored(), format: 1 };
  writeFileSync(file, JSON.stringify(old));
  openDataDir(path, "datanode", random, undefined, { dryRun: true }).close();
  expect([refusal(path, "supernode").code, stored()]).toEqual(["DATA_DIR_UNUSABLE", old]);
  open(path).close();
  expect(stored()).toEqual({ ...old, format: 100 * STORE_LEVEL + 1 });
});

describe("an unusable directory is refused with the reason and stays unchanged:", () => {
  const edit = (path: string, change: (identity: Record<string, unknown>) => unknown) => {
    const file = join(path, "identity.json");
    writeFileSync(file, JSON.stringify(change(JSON.parse(readFileSync(file, "utf8")))));
  };
  const damage = (path: string, from: number, size: number) => {
    const bytes = readFileSync(path);
    bytes.fill(0xa5, from, from + size);
    writeFileSync(path, bytes);
  };
  const cases: Record<string, { reason: string; prepare: (path: string) => void; role?: ServerRole }> = {
    "a newer format": {
      reason: "of a newer qdfs",
      prepare: (path) => edit(path, (identity) => ({ ...identity, format: 100 * STORE_LEVEL + 101 })),
    },
    "another role": { reason: "it belongs to a datanode", prepare: () => {}, role: "supernode" },
    "an identity that is not JSON": { reason: "is damaged", prepare: (path) => writeFileSync(join(path, "identity.json"), "{") },
    "an identity that is null": { reason: "is damaged", prepare: (path) => edit(path, () => null) },
    "an identity without a disk": { reason: "is damaged", prepare: (path) => edit(path, ({ diskId: _, ...rest }) => rest) },
    "an identity whose node number is too large": {
      reason: "is damaged",
      prepare: (path) => edit(path, (identity) => ({ ...identity, node: 1e300 })),
    },
    "a SuperNode's identity with a node's number": {
      reason: "is damaged",
      prepare: (path) => edit(path, (identity) => ({ ...identity, role: "supernode" })),
      role: "supernode",
    },
    "an empty identity": { reason: "is damaged", prepare: (path) => truncateSync(join(path, "identity.json"), 0) },
    "a lock file that is a link to another place": {
      reason: "lock.db is not a regular file",
      prepare: (path) => {
        rmSync(join(path, "lock.db"), { force: true });
        symlinkSync("elsewhere", join(path, "lock.db"));
      },
    },
    "a member without its database": { reason: "this node has lost its votes", prepare: (path) => rmSync(join(path, "node.db")) },
    "a member with an empty database": {
      reason: "node.db is empty. If this is a copy of a failing disk",
      prepare: (path) => {
        for (const name of ["node.db", "node.db-wal"]) truncateSync(join(path, name), 0);
      },
    },
    "a member with an empty database that may be the only copy": {
      reason: "qdfs salvage",
      prepare: (path) => {
        for (const name of ["node.db", "node.db-wal"]) truncateSync(join(path, name), 0);
      },
    },
    "a member that was killed, without the log of its database": {
      reason: "node.db-wal is missing, and with it data that was not in node.db yet: this node has lost its votes",
      prepare: (path) => rmSync(join(path, "node.db-wal")),
    },
    "a database without its identity": {
      reason: "identity.json is missing",
      prepare: (path) => rmSync(join(path, "identity.json")),
    },
    "somebody else's files": {
      reason: "do not belong to qdfs (thesis.tex)",
      prepare: (path) => {
        for (const name of readdirSync(path)) rmSync(join(path, name), { recursive: true });
        writeFileSync(join(path, "thesis.tex"), "…");
      },
    },
    "a database of a newer format": {
      reason: "of a newer qdfs",
      prepare: (path) => {
        SqliteNodeStore.open(join(path, "node.db"), "abababababababab").close();
        const bytes = readFileSync(join(path, "node.db"));
        bytes.writeUInt32BE(1000, 60); // SQLite's user_version
        writeFileSync(join(path, "node.db"), bytes);
      },
    },
    "a file that is not a database": {
      reason: "the database is damaged",
      prepare: (path) => {
        SqliteNodeStore.open(join(path, "node.db"), "abababababababab").close();
        damage(join(path, "node.db"), 0, 4096);
      },
    },
  };
  for (const [name, { reason, prepare, role }] of Object.entries(cases)) {
    test(name, async () => {
      const path = await member();
      prepare(path);
      const before = contents(path);
      const { code, message } = refusal(path, role);
      expect(message).toContain(reason);
      expect(message).toContain(path);
      expect(code).toBe("DATA_DIR_UNUSABLE");
      expect(contents(path)).toEqual(before);
    });
  }

  test("a database with a damaged page inside", async () => {
    const path = await member();
    SqliteNodeStore.open(join(path, "node.db"), "abababababababab").close();
    expect(existsSync(join(path, "node.db-wal"))).toBe(false);
    damage(join(path, "node.db"), 2 * LARGE_PAGE_BYTES, 2048);
    damage(join(path, "node.db"), 3 * LARGE_PAGE_BYTES, 2048);
    const before = contents(path);
    expect(refusal(path)).toMatchObject({
      code: "DATA_DIR_UNUSABLE",
      message: expect.stringContaining("the database is damaged"),
    });
    expect(contents(path)).toEqual(before);
  });

  test("the refusal of a damaged database has one line, and discusses copies only for a copy", async () => {
    const path = await member();
    SqliteNodeStore.open(join(path, "node.db"), "abababababababab").close();
    open(path).close();
    damage(join(path, "node.db"), 2 * LARGE_PAGE_BYTES, 2048);
    expect(refusal(path).message).toMatch(/^the database is damaged: .*qdfs salvage.*names what is lost$/);
    expect(refusal(path).message).not.toMatch(/\*\*\*|cut off/);
  });

  test("a database that is cut off", async () => {
    const path = await member();
    SqliteNodeStore.open(join(path, "node.db"), "abababababababab").close();
    truncateSync(join(path, "node.db"), 3 * LARGE_PAGE_BYTES + 4096);
    expect(refusal(path).message).toMatch(/is cut off after 52.0 KiB of .*old disk may still have the rest.*qdfs salvage/);
  });

  test("a file in the directory's place", () => {
    const path = fresh();
    writeFileSync(path, "");
    expect(refusal(path)).toMatchObject({ code: "DATA_DIR_UNUSABLE", message: expect.stringContaining("not a directory") });
  });

  test("a path at which no directory can be created", () => {
    expect(refusal("/proc/qdfs-data").code).toBe("DATA_DIR_UNUSABLE");
  });
});

test("opening a healthy directory changes nothing in it", async () => {
  const path = await member();
  const before = contents(path);
  open(path).close();
  expect(contents(path)).toEqual(before);
});

test("a member that was shut down properly needs no write-ahead log", async () => {
  const path = await member();
  SqliteNodeStore.open(join(path, "node.db"), "abababababababab").close();
  expect(
    readdirSync(path)
      .filter((name) => name.startsWith("node.db"))
      .sort(),
  ).toEqual(["node.db", "node.db-wiped"]);
  open(path).close();
});

test("a database of another disk is refused", async () => {
  const path = await member();
  const openAsOther = () => {
    try {
      SqliteNodeStore.open(join(path, "node.db"), "00000000000000ff");
    } catch (error) {
      throw withDamageAdvice(error, path, { role: "datanode" });
    }
  };
  expect(openAsOther).toThrow(/belongs to disk abababababababab.*nor a copy has changed this file.*qdfs salvage/);
});

describe("after a crash, another program reads the database", () => {
  /** Like every SQLite program, this copies the log into the database when it ends, and removes the log. */
  function lookInto(path: string): void {
    const connection = openConnection(join(path, "node.db"), {}, undefined);
    connection.pragma("integrity_check");
    connection.close();
    expect(existsSync(join(path, "node.db-wal"))).toBe(false);
  }

  test("the DataNode starts with all its data", async () => {
    const path = await member();
    lookInto(path);
    const directory = open(path);
    const store = SqliteNodeStore.open(directory.file("node.db"), directory.identity.diskId);
    expect(store.register("/a")).toBeDefined();
    store.close();
    directory.close();
  });

  test("an empty mark proves nothing, so the refusal names the way out", async () => {
    const path = await member();
    truncateSync(join(path, "node.db-open"));
    lookInto(path);
    expect(refusal(path).message).toContain("delete node.db-open");
    rmSync(join(path, "node.db-open"));
    open(path).close();
  });

  test("before and after checkpoints, a deleted log is noticed exactly if it had transactions", async () => {
    const path = temporary();
    const options = { synchronous: "NORMAL", pageBytes: 4096, migrations: ["CREATE TABLE t (n)"] } as const;
    const database = Database.open(join(path, "node.db"), options);
    const write = () => database.transaction(() => database.prepare("INSERT INTO t VALUES (1)").run(), 0);
    const checkpoint = () => database.checkpoint();
    for (const step of [() => database.settleLog(), write, write, checkpoint, write, checkpoint, write]) {
      await step();
      for (const isDeleted of [false, true]) {
        const crashed = fresh();
        cpSync(path, crashed, { recursive: true });
        if (isDeleted) rmSync(join(crashed, "node.db-wal"));
        lookInto(crashed);
        expect(containsItsLog(join(crashed, "node.db"), undefined)).toBe(!isDeleted || step !== write);
      }
    }
    database.close();
  });
});
