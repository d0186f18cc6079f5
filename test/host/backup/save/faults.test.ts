/** Failures of the target, concurrent runs and damage. Whatever happens to a run, every listed generation must stay readable. */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { FakeRuntime } from "../../../../src/adapters/runtime/fake-runtime.ts";
import { QdfsError } from "../../../../src/core/base/errors.ts";
import { Backup } from "../../../../src/host/backup/format/backup.ts";
import { expireOnly } from "../../../../src/host/backup/save/expire.ts";
import { BackupLock, LAPSE_MS } from "../../../../src/host/backup/save/lock.ts";
import { LONG } from "../../../support/long.ts";
import { codeFrom } from "../../../support/refusal.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";
import { MemoryTarget } from "./memory-target.ts";
import { openSite } from "./site.ts";

const temporary = temporaryDirs();

function newKey(): string {
  const file = join(temporary(), "key");
  writeFileSync(file, randomBytes(32));
  return file;
}

/**
 * Calls `disturb` once for each target operation of a run that adds one generation and expires another. The default tests take
 * only the first and the last operation of each kind in each folder.
 */
async function forEachOperation(disturb) {
  const site = await openSite({ keyFile: newKey() });
  await site.put("/same", "same");
  for (let run = 0; run < 7; run++) {
    await site.save({ exempts: ["/"] });
    await site.put("/changed", `${run}`);
  }
  await site.save();
  await site.put("/changed", "last");
  const before = new Map(site.target.files);
  const operations = [];
  await site.save({ around: async (what, operation) => operations.push(what) && operation() });
  expect(operations.join()).toMatch(/put packs.*put generations.*delete generations.*delete packs/);
  const kinds = operations.map((what) => what.split("/")[0]);
  for (const [index, what] of operations.entries()) {
    if (!LONG && index !== kinds.indexOf(kinds[index]) && index !== kinds.lastIndexOf(kinds[index])) continue;
    site.target.files = new Map(before);
    const code = await disturb(site, index);
    expect([what, (await site.verify()).found]).toEqual([what, []]);
    if (code !== undefined) {
      site.target.nowMs += 2 * LAPSE_MS;
      await site.save();
    }
    expect([what, await site.contents()]).toEqual([what, { "/changed": ["last"], "/same": ["same"] }]);
  }
}

const FAILURES = ["takes effect but fails", ...(LONG ? ["fails", "fails with all later ones"] : [])];

test.each(FAILURES)("each operation in turn %s", async (how) => {
  await forEachOperation(async (site, failing) => {
    let count = 0;
    const around = async (_, operation) => {
      const index = count++;
      if (index < failing || (index > failing && how !== "fails with all later ones")) return operation();
      if (how === "takes effect but fails") operation();
      throw new QdfsError("LOCAL_FILE", "the disk reports an error");
    };
    const code = await codeFrom(site.save({ around }));
    expect([undefined, "LOCAL_FILE"]).toContain(code);
    return code;
  });
});

test.if(LONG)(
  "a run that freezes before any operation, while another takes its lock, spoils nothing when it continues",
  async () => {
    await forEachOperation(async (site, freezing) => {
      const [frozen, thawed] = [Promise.withResolvers(), Promise.withResolvers()];
      let count = 0;
      const around = async (_, operation) => {
        if (count++ < freezing) return operation();
        frozen.resolve();
        return await thawed.promise.then(operation);
      };
      const first = codeFrom(site.start({ around }));
      await site.until(frozen.promise);
      site.target.nowMs += 2 * LAPSE_MS;
      await site.put("/changed", "other"); // so that the second run deletes the pack of the first
      await site.save();
      await site.put("/changed", "last");
      await site.save();
      thawed.resolve();
      expect([undefined, "CONFLICT", "WRONG_STATE"]).toContain(await site.until(first));
    });
  },
);

test("a file is read again if the store has stalled in the middle of it", async () => {
  const site = await openSite();
  await site.put("/a", "whole");
  async function* stalling() {
    yield Buffer.from("wh");
    throw new QdfsError("QUORUM_UNAVAILABLE", "dn-1: timed out");
  }
  let stalls = 0;
  site.intercept("get", async (original, path, ...rest) => {
    const found = await original(path, ...rest);
    return path === "/a" && stalls++ < 2 ? { ...found, passingBody: stalling() } : found;
  });
  const problems = [];
  await site.save({ onProblem: (problem) => problems.push(problem) });
  expect([problems, await site.contents()]).toEqual([[], { "/a": ["whole"] }]);
});

test("a lock keeps others out while it is renewed, but not after its process has ended", async () => {
  const [target, runtime] = [new MemoryTarget(), new FakeRuntime(1)];
  const locked = (work = async () => {}) => new BackupLock(target, runtime.timers).holding(work);
  let left: Buffer;
  await locked(async () => {
    for (let minute = 0; minute < 90; minute++) {
      target.nowMs += 60_000;
      runtime.advance(60_000);
    }
    expect(await codeFrom(locked())).toBe("CONFLICT");
    left = await target.get(target.names("locks/")[0]);
  });
  const afterCrash = async (fields) => {
    await target.put(`locks/${"0".repeat(32)}`, JSON.stringify({ ...JSON.parse(left), pid: 2 ** 30, ...fields }));
    return await codeFrom(locked());
  };
  expect(await afterCrash({ pidSpace: "another machine" })).toBe("CONFLICT");
  if (process.platform === "linux") expect([await afterCrash({}), target.names("")]).toEqual([undefined, []]);
});

const DAMAGES = {
  changed: (bytes) => bytes.map((byte, at) => (at === bytes.length >> 1 ? byte ^ 1 : byte)),
  cut: (bytes) => bytes.subarray(0, -1),
  empty: () => Buffer.alloc(0),
  missing: () => undefined,
};

test.each([true, false])("damage is found, and the next run is intact (encrypted: %p)", async (isEncrypted) => {
  const { target, ...site } = await openSite({ keyFile: isEncrypted ? newKey() : undefined });
  await site.put("/a", "confidential");
  const { name } = (await site.save()).generation;
  const intact = new Map(target.files);
  expect([...intact.values()].some(({ bytes }) => bytes.includes("confidential"))).toBe(!isEncrypted);
  for (const file of ["packs/", "lists/", "generations/"].flatMap((folder) => target.names(folder))) {
    for (const [how, damage] of Object.entries(DAMAGES)) {
      if (how === "missing" && file.startsWith("generations/")) continue;
      target.files = new Map(intact);
      const bytes = damage(await target.get(file));
      await (bytes ? target.put(file, bytes) : target.delete(file));
      expect([how, (await site.verify()).found]).toMatchObject([how, [{ file }]]);
      site.warnings.length = 0;
      expect((await site.save()).freedBytes).toBe(0);
      expect([await site.contents(), (await site.verify()).damaged]).toEqual([{ "/a": ["confidential"] }, [name]]);
      expect(site.warnings.join()).toMatch(/damaged|missing/);
    }
  }
});

test("an expiry without a backup makes room on a full target", async () => {
  const { target, ...site } = await openSite();
  for (let run = 0; run < 9; run++) {
    await site.save({ keepMs: 3_600_000, exempts: ["/"] });
    await site.put("/a", `${run}`);
  }
  const capacity = target.names("packs/").length;
  target.around = async (what, operation) => {
    if (what.startsWith("put packs/") && target.names("packs/").length >= capacity) throw new QdfsError("LOCAL_FILE", "full");
    return operation();
  };
  expect(await codeFrom(site.save())).toBe("LOCAL_FILE");
  expect((await expireOnly(site.backup, new BackupLock(target, site.runtime.timers), 0)).expiredGenerations).toBe(2);
  await site.save();
  expect([await site.contents(), (await site.verify()).damaged]).toEqual([{ "/a": ["8"] }, []]);
});

test("a target that silently drops a pack or a list gets no generation", async () => {
  const site = await openSite();
  await site.put("/a", "a");
  for (const dropped of ["put packs/", "put lists/"]) {
    const around = async (what, operation) => what.startsWith(dropped) || operation();
    expect([await codeFrom(site.save({ around })), await site.numbers()]).toEqual(["CORRUPT", []]);
  }
});

test("a wrong key, a newer format, a forged plain header and a damaged one each have their own error", async () => {
  const keyFile = newKey();
  const { target, save } = await openSite({ keyFile });
  await save();
  for (const wrong of [newKey(), undefined]) expect(await codeFrom(Backup.open(target, wrong))).toBe("WRONG_KEY");
  const openWith = async (header) => {
    await target.put("qdfs-backup.json", header);
    return await Backup.open(target, keyFile).catch(({ code, details }) => `${code} ${details.hint}`);
  };
  expect(await openWith('{"format":2}')).toStartWith("CLIENT_TOO_OLD");
  expect(await openWith("{")).toStartWith("CORRUPT qdfs-backup-copy.json is intact");
  await target.delete("qdfs-backup-copy.json");
  expect(await openWith('{"format":1,"id":"","key":null}')).toStartWith("WRONG_KEY");
});

test("a run waits for listings that are incomplete at first, as after a restart", async () => {
  const site = await openSite();
  await site.put("/a", "a");
  const tries = { buckets: 0, files: 0 };
  site.intercept("names", async (original, prefix, options) => {
    const isEarly = options?.deleted && tries[options.stamps ? "files" : "buckets"]++ < 3;
    return { ...(await original(prefix, options)), ...(isEarly && { entries: [], incomplete: "dn-1 is down" }) };
  });
  await site.save();
  expect(await site.contents()).toEqual({ "/a": ["a"] });
});
