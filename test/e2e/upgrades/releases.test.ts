/** What each release has stored opens whole in this version, and so do its backups. */
import { expect, test } from "bun:test";
import { readFileSync, renameSync } from "node:fs";
import { join } from "node:path";
import { STORE_LEVEL } from "../../../src/core/cluster/levels/store-level.ts";
import { run } from "../../../src/tools/run-command.ts";
import { builtBinary } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import * as old from "../../support/old-release.ts";
import { filesIn } from "../../support/test-store.ts";
import { type Server, Store, type StoreKind } from "./store.ts";
import { allVersions, storeData } from "./stored-data.ts";

/** Each release also runs separate servers. With `encrypts`, its stores of that kind are encrypted. */
const RELEASES: { commit: string; minor: number; storeLevel: number; also: StoreKind[]; encrypts?: StoreKind }[] = [
  { ...old.RELEASE_0_1_0_FORMAT_1, minor: 0, storeLevel: 0, also: ["qdfs up"] },
  { ...old.RELEASE_0_1_0, minor: 1, storeLevel: 0, also: ["qdfs up"], encrypts: "qdfs up" },
  { ...old.RELEASE_0_2_0, minor: 2, storeLevel: 1, also: ["qdfs server"] },
  { ...old.RELEASE_0_3_0, minor: 3, storeLevel: 2, also: ["a list"] },
  { ...old.RELEASE_0_4_0, minor: 4, storeLevel: 3, also: [], encrypts: "separate servers" },
  { ...old.RELEASE_0_5_0, minor: 5, storeLevel: 3, also: ["qdfs server"] },
  { ...old.RELEASE_0_6_0, minor: 6, storeLevel: 4, also: ["qdfs server"] },
  { ...old.RELEASE_0_7_0, minor: 7, storeLevel: 5, also: ["qdfs server"], encrypts: "qdfs server" },
  { ...old.RELEASE_0_10_0, minor: 10, storeLevel: 6, also: ["qdfs up", "qdfs server", "a list"], encrypts: "a list" },
  { ...old.RELEASE_0_11_0, minor: 11, storeLevel: 7, also: ["qdfs up", "qdfs server", "a list"], encrypts: "qdfs server" },
];

/** Kills each server as it marks its directory, and then in the middle of the transaction that converts its largest database. */
async function killConversions(store: Store, servers: readonly Server[]): Promise<void> {
  if (Bun.which("strace") === null) run(["flock", "/var/lib/apt", "sh", "-c", "apt-get update && apt-get install -y strace"]);
  const killTwice = async (server: Server) => {
    const inEach = (name: string) => server.directories.map((directory) => join(directory, name));
    await store.killAt(server, inEach("identity.json.new"), "/^rename", 1);
    await store.killAt(server, inEach(server.args[0] === "supernode" ? "catalogue.db-wal" : "node.db-wal"), "pwrite64", 4);
  };
  await Promise.all(servers.map(killTwice));
}

/** Starts the store without its last DataNode, if it has several. Returns a function that brings that one back. */
async function startWithoutDataNode(store: Store): Promise<() => Promise<unknown>> {
  const { kind } = store.options;
  const [disk, shelf] = [join(store.data, "d3"), join(store.dir, "shelf")];
  const present = kind === "separate servers" ? store.servers.slice(0, -1) : store.servers;
  if (kind === "a list") renameSync(disk, shelf);
  await killConversions(store, present);
  await store.start(present);
  return async () => {
    if (kind === "separate servers") await store.servers.at(-1).start(store.binary).ready;
    if (kind !== "a list") return;
    await store.end("stop");
    renameSync(shelf, disk);
    await store.start();
  };
}

async function expectRefusal(store: Store, binary: string): Promise<void> {
  const hashes = () => Object.fromEntries(filesIn([store.data]).map((path) => [path, Bun.hash(readFileSync(path))]));
  await store.end("stop");
  const before = hashes();
  for (const { ready } of store.servers.map((server) => server.start(binary))) await expect(ready).rejects.toThrow(/newer/);
  expect(hashes()).toEqual(before);
}

for (const { commit, minor, storeLevel, also, encrypts } of RELEASES)
  for (const kind of ["separate servers", ...also] as const)
    test.if(LONG)(`the store of ${commit} with ${kind} opens whole, and that release refuses it afterwards`, async () => {
      const binary = old.releaseOf(commit);
      await using store = await Store.found(binary, { kind, minor, isEncrypted: kind === encrypts });
      const check = await storeData(store);
      await check(store);
      expect((await store.json("status")).storeLevel ?? 0).toBe(storeLevel);
      const backup = [join(store.dir, "backup"), "--backup-key", join(store.dir, "backup.key")];
      const hasBackup = minor >= 5 && (kind === "qdfs server" || kind === "a list");
      if (hasBackup) await store.ok(["backup", "--init", "--to", ...backup]);
      const versions = minor > 0 && (await allVersions(store));
      // A put returns when two of three replicas have it.
      await store.ok(["repair"]);
      await store.end("kill");

      store.binary = builtBinary();
      const bringBack = await startWithoutDataNode(store);
      await store.untilStatus((status) => status.storeLevel === STORE_LEVEL);
      if (versions) expect(await allVersions(store)).toEqual(versions);
      await check(store);
      await store.ok(["put", "-", "/later/file"], "later");
      await bringBack();
      await store.untilStatus(({ state }) => state === "ok");
      expect(String(await store.ok(["scrub", "--until-done"]))).toContain("no bad copies");
      if (kind === "separate servers") await store.servers[1].kill();
      if (kind === "separate servers" || kind === "a list") await check(store);

      if (hasBackup) {
        await store.ok(["backup", "--to", ...backup]);
        await store.ok(["backup", "--verify", ...backup]);
        await using restored = await Store.found(store.binary, store.options);
        await restored.ok(["restore-backup", "--from", ...backup, "--generation", "1"]);
        await check(restored);
        await restored.ok(["restore-backup", "--from", ...backup, "/later"]);
        expect(String(await restored.ok(["cat", "/later/file"]))).toBe("later");
      }
      await expectRefusal(store, binary);
    });
