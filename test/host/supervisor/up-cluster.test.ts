import { expect, test } from "bun:test";
import { mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { UpCluster } from "../../../src/host/supervisor/up-cluster.ts";
import { codeFrom } from "../../support/refusal.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const temporaryDir = temporaryDirs();

test("`up` begins no other cluster in the place of a lost SuperNode", async () => {
  const dataDir = temporaryDir();
  mkdirSync(join(dataDir, "dn2"));
  const cluster = new UpCluster({
    nodes: 3,
    port: 0,
    dataDir,
    temporary: false,
    keyFiles: undefined,
    restart: false,
    secure: false,
    network: { name: "127.0.0.1", nodeFlags: [], superFlags: [], moved: [] },
    restored: false,
    nodeFlags: [],
    superFlags: [],
    say: () => {},
  });
  expect(await codeFrom(cluster.start())).toBe("DATA_DIR_UNUSABLE");
  expect(readdirSync(dataDir)).toEqual(["dn2"]);
});
