import { expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { openDataDir } from "../../../src/adapters/storage/data-dir.ts";
import { removeUnused } from "../../../src/host/supervisor/up-directory.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const temporaryDir = temporaryDirs();

test("the data of a temporary cluster is removed only when no server uses a part of it", async () => {
  const dataDir = join(temporaryDir(), "cluster");
  const notices = [];
  const output = { notice: (text) => notices.push(text) };
  const server = openDataDir(join(dataDir, "dn4"), "datanode", realRuntime("quiet").random);
  try {
    await removeUnused(output, dataDir);
    expect(existsSync(server.file("identity.json"))).toBe(true);
    expect(notices).toStrictEqual([`another process uses ${server.path}, so ${dataDir} stays`]);
  } finally {
    server.close();
  }
  await removeUnused(output, dataDir);
  expect(existsSync(dataDir)).toBe(false);
});
