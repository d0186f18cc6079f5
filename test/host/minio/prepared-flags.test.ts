/** Commands that come after `--prepare` with other flags, or in another order. */
import { expect, test } from "bun:test";
import { mkdirSync, utimesSync } from "node:fs";
import { join } from "node:path";
import { requirePreparedFlags } from "../../../src/cli/serve/prepared-flags.ts";
import { lastRunMs } from "../../../src/host/minio/directory.ts";
import { type MoveRecord, writeMoveRecord } from "../../../src/host/minio/migration-record.ts";
import { MinioVolume } from "../../../src/host/minio/volume.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const newDir = temporaryDirs();
const STRONGER = [
  { secure: true },
  { encrypt: true },
  { kmsVariable: "KEY" },
  { nodes: "3" },
  { nodes: "3", quorum: "majority,n=2" },
];

function volumeWith(record: MoveRecord, root = newDir()): string {
  mkdirSync(join(root, ".qdfs"));
  writeMoveRecord(join(root, ".qdfs"), record);
  return root;
}

test("a start that asks for more protection than the preparation had is refused", () => {
  const root = volumeWith({ state: "copying", preparedProtection: { isSecure: false, isEncrypted: false, replicas: 1 } });
  for (const flags of STRONGER) expect(() => requirePreparedFlags(root, flags)).toThrow("--prepare has run");
  for (const flags of [{}, { nodes: "1" }, { nodes: "3", quorum: "majority,n=1" }]) requirePreparedFlags(root, flags);
});

test("these flags are accepted if the preparation had them, or if there was none", () => {
  const strong = volumeWith({ state: "copying", preparedProtection: { isSecure: true, isEncrypted: true, replicas: 3 } });
  for (const root of [strong, volumeWith({ state: "copying" }), newDir()])
    for (const flags of [{}, ...STRONGER]) expect(() => requirePreparedFlags(root, flags)).not.toThrow();
});

test("--prepare after the move suggests a new copy only if MinIO has run again", async () => {
  const root = newDir();
  mkdirSync(join(root, ".minio.sys/tmp"), { recursive: true });
  volumeWith({ state: "done", cluster: "c", minioRunMs: lastRunMs(root), buckets: [], leftOut: 0 }, root);
  const prepare = async () => new MinioVolume(root, { prepare: true, ignoreMinio: false, removeMinio: false, leaveOut: false });
  const hint = () => prepare().catch(({ details }) => details.hint);
  expect(await hint()).toBe("start without --prepare");
  utimesSync(join(root, ".minio.sys/tmp"), 5, 5);
  expect(await hint()).toContain("set that cluster aside");
});
