/** Opens a database in a data directory, and obeys one command per line. With `claim`, it treats the volume as FUSE. */

import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { claimDirectory } from "../../../src/adapters/storage/claims/claim.ts";
import { LOCK, openDataDir } from "../../../src/adapters/storage/data-dir.ts";
import { DiskAuditFiles } from "../../../src/adapters/storage/files/audit-files.ts";
import { fillReserve } from "../../../src/adapters/storage/files/reserve.ts";
import { replaceSmallFile } from "../../../src/adapters/storage/files/small-file.ts";
import { Database } from "../../../src/adapters/storage/sqlite/sqlite.ts";
import { messageOf } from "../../../src/core/base/errors.ts";

function stop(error: unknown): void {
  process.stdout.write(`${messageOf(error)}\n`);
  process.exit(7);
}
process.on("uncaughtException", stop);

async function run(directory: string, options: readonly string[]): Promise<void> {
  const dataDir = openDataDir(directory, "datanode", realRuntime().random);
  if (options.includes("claim"))
    claimDirectory(directory, dataDir.file(LOCK), { type: "fuse", mountPoint: "/", options: [], kind: "fuse" });
  const synchronous = options.includes("full") ? "FULL" : "NORMAL";
  const database = Database.open(dataDir.file("node.db"), { synchronous, pageBytes: 4096, migrations: ["CREATE TABLE t (v)"] });
  const insert = () => database.transaction(() => database.prepare("INSERT INTO t VALUES (randomblob(50000))").run(), 0);
  const commands: Record<string, () => unknown> = {
    insert,
    flush: () => database.sync(),
    put: () => {
      insert();
      if (synchronous === "NORMAL") database.syncNow();
    },
    audit: () => DiskAuditFiles.open(directory, 1_000_000).append(Buffer.from("line\n")),
    reserve: () => fillReserve(directory, 4_096),
    note: () => replaceSmallFile(directory, "note", "text", 0o600),
    fingerprint: () => dataDir.saveStamp(),
    checkpoint: () => database.settleLog(),
    count: () => database.prepare("SELECT count(*) FROM t").row()?.[0],
    block: () => Bun.sleepSync(600_000),
    exit: () => process.exit(0),
    close: () => {
      database.close();
      dataDir.close();
    },
  };
  for await (const line of console) process.stdout.write(`${(await commands[line]?.()) ?? "ok"}\n`);
}

run(process.argv[2] ?? "", process.argv.slice(3)).catch(stop);
