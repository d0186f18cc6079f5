/** The checks on a volume that works. test/e2e/volumes has real volumes that do not. */
import { expect, test } from "bun:test";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { openDataDir } from "../../../src/adapters/storage/data-dir.ts";
import type { Volume } from "../../../src/adapters/storage/files/volume.ts";
import { lockFailure, requireUsableVolume } from "../../../src/adapters/storage/volume-check.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const temporary = temporaryDirs();
const share = (type: string, ...options: string[]): Volume => ({ type, mountPoint: "/mnt", options, kind: "network" });

test("a volume that works is accepted, and the check leaves nothing on it", () => {
  const directory = temporary();
  requireUsableVolume(directory, share("nfs4"));
  expect(readdirSync(directory)).toEqual([]);
});

test("the file of an interrupted check does not stop the next start", () => {
  const directory = temporary();
  writeFileSync(join(directory, ".volume-check-1"), "probe");
  expect(() => openDataDir(directory, "datanode", realRuntime("warn").random).close()).not.toThrow();
});

test.each([
  ["SMB", share("cifs"), "another process uses", ""],
  ["NFS 3 with nolock", share("nfs", "nolock"), "another process uses", ""],
  ["NFS 3", share("nfs"), "or by a machine that went down", "`nolock`"],
  ["NFS 4", share("nfs4"), "or by a machine that went down", "expires"],
])("a lock that is really held on %s is not blamed on the volume", (_name, volume, message, hint) => {
  const directory = temporary();
  expect(lockFailure(new QdfsError("DATA_DIR_LOCKED", "busy"), directory, volume)).toMatchObject({
    code: "DATA_DIR_LOCKED",
    message: expect.stringContaining(message),
    details: { hint: expect.stringContaining(hint) },
  });
  expect(readdirSync(directory)).toEqual([]);
});
