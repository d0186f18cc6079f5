/** test/install/install.test.ts follows the advice under runc and rootless Podman. */
import { expect, test } from "bun:test";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import {
  adviseOnLock,
  adviseReadAccess,
  adviseWriteAccess,
  findClosedDirectory,
} from "../../../src/core/base/container-advice.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { failureLine, parseFailureLine } from "../../../src/core/base/failure.ts";
import { readSmallFile } from "../../../src/host/local/small-file.ts";
import { scratch } from "../../support/harness.ts";

const DOCKER = { uid: 1000, gid: 1000, isInPod: false, uidMap: "         0          0 4294967295\n" };
const ROOTLESS = "         0       4321          1\n         1     100000      65536\n";

test.each([
  ["Docker", {}, /chown (-R 1000:)?1000 '\/a b'$/],
  ["a system container", { uidMap: "0 100000 65536\n" }, /chown/],
  ["a pod", { isInPod: true }, /`fsGroup: 1000`/],
  ["a rootless container", { uidMap: ROOTLESS }, /rootless.*`--user 0`/],
  ["a rootless container that runs as its user", { uidMap: ROOTLESS, uid: 0 }, /your user on the host\./],
  ["--userns=keep-id", { uidMap: "0 1 4321\n4321 0 1\n4322 4322 61215\n" }, /`--user 4321`/],
])("the advice on permissions fits %s", (_, differences, cure) => {
  const context = { ...DOCKER, ...differences };
  expect(adviseWriteAccess("/a b", undefined, context)).toMatch(cure);
  expect(adviseReadAccess("/a b", context)).toMatch(cure);
});

test.each([false, true])("the advice for a shared volume changes no owner of other files (in a pod: %p)", (isInPod) => {
  const advice = adviseWriteAccess("/data/.qdfs", "install -d -o 1000 /data/.qdfs", { ...DOCKER, isInPod });
  expect(advice).toEndWith("install -d -o 1000 /data/.qdfs");
  expect(advice).not.toMatch(/chown|fsGroup/);
});

test("a directory that cannot be entered is told from a missing one", () => {
  const exists = (path: string): boolean => ["/run/", "/run/.", "/run/closed/"].includes(path);
  expect(findClosedDirectory("/run/closed/below/key", exists)).toBe("/run/closed");
  expect(findClosedDirectory("/run/missing/key", exists)).toBeUndefined();
});

test("the advice on a locked directory names the strategy Recreate only in a pod", () => {
  expect(adviseOnLock(true)).toContain("type: Recreate");
  expect(adviseOnLock(false)).not.toContain("Recreate");
});

test("the advice of a server reaches the command that started it", () => {
  const hint = adviseOnLock(true);
  expect(parseFailureLine(failureLine(new QdfsError("DATA_DIR_LOCKED", "locked", { hint })))?.details).toEqual({ hint });
});

test("a link to a file that is not mounted gets advice, unlike a missing file", async () => {
  using dir = scratch();
  const file = join(dir.path, "key");
  const read = async (): Promise<string> => readSmallFile(file);
  await expect(read()).rejects.toHaveProperty("details", { file });
  symlinkSync("elsewhere", file);
  await expect(read()).rejects.toHaveProperty("details.hint", expect.stringContaining("mount the target"));
});
