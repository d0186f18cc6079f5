/** What commands choose for a data directory, a replication factor or a target that is left out. */
import { expect, test } from "bun:test";
import { mkdirSync, writeFileSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import { quorumFor } from "../../src/cli/flags/quorum-flag.ts";
import { defaultTarget, refuseExpandedPattern } from "../../src/cli/locations/put-target.ts";
import { type ServerStart, trialDirectory } from "../../src/cli/serve/trial-directory.ts";
import { temporaryDirs } from "../support/temporary-dirs.ts";

const temporaryDir = temporaryDirs();
const TRIAL: ServerStart = {
  role: "datanode",
  host: "127.0.0.1",
  port: 5001,
  peers: ["localhost:7000"],
  flags: { "--secure": false },
};

test("only a trial on loopback has a default data directory", () => {
  expect(trialDirectory(TRIAL, {})).toBe(resolve("qdfs-data/datanode-5001"));
  for (const other of [{ host: "0.0.0.0" }, { port: 0 }, { peers: ["192.0.2.1:7000"] }, { flags: { "--secure": true } }])
    expect(() => trialDirectory({ ...TRIAL, ...other }, {})).toThrow("--data DIR is required");
  expect(() => trialDirectory(TRIAL, { QDFS_SYSTEMD_UNIT: "qdfs-datanode" })).toThrow("in a systemd unit");
});

test("a quorum without n gets the replicas that the cluster would have anyway", () => {
  for (const spec of ["2", "w=2,r=2", "W = 2"]) expect(quorumFor(spec, 5)).toBe("n=3,w=2,r=2");
  expect(quorumFor("1", 1)).toBe("n=1,w=1,r=1");
  expect(quorumFor("adaptive", 3)).toBe("adaptive");
  expect(() => quorumFor("1", 3)).toThrow("must be greater than n = 3");
  expect(() => quorumFor("4", 3)).toThrow("must be from 1 to n = 3");
});

test("put without a PATH keeps the name of a directory, and refuses what has none", async () => {
  expect(await defaultTarget(`${import.meta.dir}/.`)).toEqual({ path: "/cli", directory: false });
  for (const source of ["-", "/"]) await expect(defaultTarget(source)).rejects.toThrow("has no name");
});

test("put refuses a target that looks like the last match of a pattern, and no other", async () => {
  const top = temporaryDir();
  mkdirSync(join(top, "etc"));
  for (const name of ["a.txt", "b.txt", "etc/a.txt"]) writeFileSync(join(top, name), "");
  for (const directory of [top, relative(".", top)]) {
    const notices: string[] = [];
    const putTo = (last: string): Promise<void> =>
      refuseExpandedPattern({ notice: (text) => notices.push(text) }, join(directory, "a.txt"), join(directory, last));
    await expect(putTo("b.txt")).rejects.toThrow("is a local file");
    for (const harmless of ["a.txt", "new.txt", "etc/a.txt", "etc/"]) await putTo(harmless);
    expect(notices).toEqual([]);
    await putTo("etc");
    expect(notices).toHaveLength(1);
  }
});

test.each([
  ["app.conf.new", "app.conf", false],
  ["report.tmp", "report.csv", false],
  ["a.txt", "B.txt", true],
  ["B.txt", "a.txt", true],
  ["ab.txt", "a-c.txt", true],
])("put %s %s is refused only if a shell can sort them that way", async (source, last, isRefused) => {
  const top = temporaryDir();
  writeFileSync(join(top, last), "");
  const [{ status }] = await Promise.allSettled([refuseExpandedPattern({ notice() {} }, join(top, source), join(top, last))]);
  expect(status).toBe(isRefused ? "rejected" : "fulfilled");
});
