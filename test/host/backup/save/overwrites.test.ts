/** Neither `--init` nor a run replaces what is in the target, unless it has the right to. */
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { QdfsError } from "../../../../src/core/base/errors.ts";
import { HEADER_COPY_FILE, HEADER_FILE } from "../../../../src/host/backup/format/records.ts";
import { initBackup } from "../../../../src/host/backup/save/init.ts";
import { codeFrom } from "../../../support/refusal.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";
import { MemoryTarget } from "./memory-target.ts";
import { openSite } from "./site.ts";

const temporary = temporaryDirs();

async function init(target, keyFile?) {
  const { client, runtime, until } = await openSite();
  return await codeFrom(until(initBackup(client, runtime, target, keyFile)));
}

test.each([HEADER_FILE, "packs/a"])("--init refuses a target that has %s, and writes nothing", async (name) => {
  const target = new MemoryTarget();
  await target.put(name, "foreign");
  const puts = [];
  target.around = async (what, operation) => {
    if (what.startsWith("put ")) puts.push(what);
    return operation();
  };
  expect([await init(target), puts]).toEqual(["ALREADY_EXISTS", []]);
});

test("--init keeps the header that another --init has written just before it got the lock", async () => {
  const target = new MemoryTarget();
  target.around = async (what, operation) => {
    if (what.startsWith("put locks/")) await target.put(HEADER_FILE, "other");
    return operation();
  };
  expect([await init(target), `${await target.get(HEADER_FILE)}`]).toEqual(["ALREADY_EXISTS", "other"]);
});

test("--init keeps a key file that exists", async () => {
  const [keyFile, key] = [join(temporary(), "key"), "5a".repeat(32)];
  writeFileSync(keyFile, key, { mode: 0o600 });
  expect([await init(new MemoryTarget(), keyFile), readFileSync(keyFile, "utf8")]).toEqual([undefined, key]);
});

test("a run does not add to the backup of another cluster, unless it adopts it", async () => {
  const { backup, save, numbers } = await openSite();
  const { generation } = await save();
  await backup.writeText(`generations/${generation.name}`, Buffer.from(JSON.stringify({ ...generation, clusterId: "other" })));
  expect([await codeFrom(save()), await numbers()]).toEqual(["WRONG_CLUSTER", [1]]);
  expect([await codeFrom(save({ adopts: true })), await numbers()]).toEqual([undefined, [1, 2]]);
});

test("a run keeps a header that was replaced after it began", async () => {
  const { target, save } = await openSite();
  const around = async (what, operation) => {
    if (what === "put retention") await target.put(HEADER_FILE, "other");
    return operation();
  };
  expect([await codeFrom(save({ around })), `${await target.get(HEADER_FILE)}`]).toEqual(["CONFLICT", "other"]);
});

test("a target that garbles what it stores does not get to garble both headers", async () => {
  const { target, backup, save } = await openSite();
  const around = async (what, operation) =>
    [`put ${HEADER_FILE}`, `put ${HEADER_COPY_FILE}`].includes(what) ? target.put(what.slice(4), "garbled") : operation();
  expect([await codeFrom(save({ around })), await target.get(HEADER_FILE)]).toEqual(["CORRUPT", backup.header]);
});

/** Runs a backup whose lock is deleted during the first operation that `isMoment` selects. Returns what it puts afterwards. */
async function saveLosingLock(isMoment) {
  const { target, save, numbers } = await openSite();
  let puts: string[] | undefined;
  const around = async (what, operation) => {
    const result = operation();
    if (what.startsWith("put ")) puts?.push(what);
    if (puts === undefined && isMoment(what, target)) {
      target.files.delete(target.names("locks/")[0]);
      puts = [];
    }
    return result;
  };
  return { code: await codeFrom(save({ around })), puts, generations: await numbers() };
}

test.each([
  ["before its generation writes neither that nor the headers", (what) => what.startsWith("list lists/00000001"), []],
  ["while it writes its generation takes that back", (what) => what.startsWith("put generations/"), []],
])("a run that loses its lock %s", async (_, isMoment, generations) => {
  expect(await saveLosingLock(isMoment)).toEqual({ code: "CONFLICT", puts: [], generations });
});

test("a run that loses its lock after its generation keeps that, and does not write the file `retention`", async () => {
  const isLastConfirmation = (what, target) => what === "list locks/" && target.names("generations/").length > 0;
  expect(await saveLosingLock(isLastConfirmation)).toEqual({ puts: [], generations: [1] });
});

test("a run keeps its generation if the target fails to confirm the lock after it", async () => {
  const { target, save, numbers } = await openSite();
  const around = async (what, operation) => {
    if (what.startsWith("get locks/") && target.names("generations/").length > 0) throw new QdfsError("LOCAL_FILE", "I/O error");
    return operation();
  };
  expect([await codeFrom(save({ around })), await numbers()]).toEqual(["LOCAL_FILE", [1]]);
});
