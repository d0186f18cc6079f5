/** What the expiry deletes and what it must leave, in a backup that is written by hand. */
import { expect, test } from "bun:test";
import { Backup } from "../../../../src/host/backup/format/backup.ts";
import { padded } from "../../../../src/host/backup/format/records.ts";
import { writeRetention } from "../../../../src/host/backup/format/retention.ts";
import { expire, expireOnly } from "../../../../src/host/backup/save/expire.ts";
import { BackupLock } from "../../../../src/host/backup/save/lock.ts";
import { codeFrom } from "../../../support/refusal.ts";
import { MemoryTarget, NO_TIMERS } from "./memory-target.ts";

const DAY = 86_400_000;
const nameOf = (number) => `${padded(number)}-${"0".repeat(16)}`;
const packOf = (number) => String(number).padStart(32, "0");
const filesOf = (number) => [`generations/${nameOf(number)}`, `lists/${nameOf(number)}/${padded(0)}`, `packs/${packOf(number)}`];
const usesPack = (number) => ({ packs: [{ id: packOf(number), sizeBytes: 1, usedBytes: 1 }] });

/** Nine daily generations, each with a list and a pack of its own. `changes` has other fields for some of them, by number. */
async function nineDays(changes = {}) {
  const target = new MemoryTarget();
  const backup = await Backup.create(target, undefined);
  await writeRetention(backup, { keepMs: 0, exempt: [], replacements: [] });
  for (let number = 1; number <= 9; number++) {
    target.nowMs = number * DAY;
    const [file, ...parts] = filesOf(number);
    const identity = { name: nameOf(number), clusterId: "", writtenBy: "", startedAtMs: 0, finishedAtMs: target.nowMs };
    const content = { files: 0, versions: 0, sizeBytes: 0, problemCount: 0, problems: [], pins: [], lists: [], settings: {} };
    await backup.writeText(
      file,
      Buffer.from(JSON.stringify({ ...identity, ...content, ...usesPack(number), ...changes[number] })),
    );
    for (const part of parts) await target.put(part, "x");
  }
  const lock = new BackupLock(target, NO_TIMERS);
  /** The error code of the expiry, and the files that are gone afterwards. */
  const outcomeOf = async (run = () => expireOnly(backup, lock, undefined)) => {
    const before = target.names("");
    const code = await codeFrom(run());
    return { code, deleted: before.filter((name) => !target.files.has(name)) };
  };
  return { target, backup, lock, outcomeOf };
}

test.each([
  ["all but seven generations are too old", {}, [1, 2].flatMap(filesOf)],
  ["a generation is pinned", { 9: { pins: [{ generation: nameOf(1), why: "" }] } }, filesOf(2)],
  ["a generation is incomplete", { 5: { problemCount: 1 } }, filesOf(1)],
  ["a remaining generation uses an old pack", { 3: usesPack(1) }, [...filesOf(1).slice(0, 2), ...filesOf(2), filesOf(3)[2]]],
])("the files that expire if %s", async (_, changes, deleted) => {
  expect(await (await nineDays(changes)).outcomeOf()).toEqual({ deleted });
});

test.each([
  ["is eight days", 8 * DAY, {}, filesOf(1)],
  ["is unknown", undefined, {}, []],
  ["was lost", "lost", {}, []],
  ["has passed only by the recorded times", 30 * DAY, { 9: { finishedAtMs: 400 * DAY } }, []],
  ["has passed only by the times of the files", 8 * DAY, { 1: { finishedAtMs: 2 * DAY } }, []],
])("the files that expire if the remembered period %s", async (_, keepMs, changes, deleted) => {
  const { backup, outcomeOf } = await nineDays(changes);
  await writeRetention(backup, { keepMs, exempt: [], replacements: [] });
  expect(await outcomeOf()).toEqual({ deleted });
});

test("leftovers are deleted, but neither foreign files nor the damage marks of what remains", async () => {
  const { target, outcomeOf } = await nineDays();
  const marksOf = (number) => [`damaged/${nameOf(number)}`, `damaged/${packOf(number)}`];
  const leftovers = [...filesOf(10).map((name) => `${name}.0123abcd.part`), ...filesOf(10).slice(1), ...marksOf(1)];
  const foreign = ["generations/notes.0123abcd.part", "lists/notes/a", "packs/notes", "damaged/notes", "notes"];
  for (const name of [...leftovers, ...foreign, ...marksOf(3)]) await target.put(name, "x");
  expect(await outcomeOf()).toEqual({ deleted: [...[1, 2].flatMap(filesOf), ...leftovers] });
});

test("nothing is deleted if a generation is unreadable", async () => {
  const { target, outcomeOf } = await nineDays();
  await target.put(filesOf(5)[0], "damaged");
  expect(await outcomeOf()).toEqual({ code: "CORRUPT", deleted: [] });
});

test("nothing is deleted if the target does not list the new generation yet", async () => {
  const { target, backup, lock, outcomeOf } = await nineDays();
  const newest = await backup.readGeneration(nameOf(9));
  target.files.delete(filesOf(9)[0]);
  const run = () => lock.holding(() => expire(backup, lock, newest, { keepMs: 0 }));
  expect(await outcomeOf(run)).toEqual({ code: "WRONG_STATE", deleted: [] });
});

test.each([
  ["list damaged/", []],
  ["delete lists/", [1, 2].flatMap((number) => filesOf(number).slice(0, 2))],
])("an expiry whose lock is taken away during %p deletes no files of the next kind", async (operationName, deleted) => {
  const { target, lock, outcomeOf } = await nineDays();
  target.around = async (what, operation) => {
    if (what.startsWith(operationName)) target.files.delete(lock.name);
    return operation();
  };
  expect(await outcomeOf()).toEqual({ code: "CONFLICT", deleted });
});

test("generations are deleted before their lists and packs, and packs are listed before the lock is confirmed", async () => {
  const { target, outcomeOf } = await nineDays();
  const steps = [];
  target.around = async (what, operation) => {
    const [step] = what.split("/");
    if (/^(delete|put|list packs)/.test(step) && step !== steps.at(-1)) steps.push(step);
    return operation();
  };
  await outcomeOf();
  expect(steps.join(", ")).toBe(
    "put locks, list packs, put locks, delete generations, delete lists, put locks, delete packs, delete locks",
  );
});
