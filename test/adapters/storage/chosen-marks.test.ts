/** A wrong mark would let a replica delete the bytes of versions that the chosen head still names (P23). */
import { expect, test } from "bun:test";
import { ChosenMarks } from "../../../src/adapters/storage/datanode/chosen-marks.ts";

const LOG = [1, 2, 3, 4];
const chosenIn = (marks: ChosenMarks) => LOG.filter((sequence) => marks.has(sequence));
const restartedWith = (saved: string) => new ChosenMarks(saved, LOG.length, (sequence) => LOG.slice(sequence));

test("only the values that were reported as chosen are marked, also after a crash", () => {
  const marks = new ChosenMarks("", 0, () => []);
  for (const sequence of [1, 2, 3]) marks.accepted(sequence, sequence === 1, undefined);
  marks.choose(3);
  expect(chosenIn(marks)).toEqual([1, 3]);
  expect(chosenIn(restartedWith(marks.text()))).toEqual([1, 3]);
});

test("saved marks are ignored if they are damaged, or reach beyond the end of the log", () => {
  for (const saved of ["4 x", "4 -2", "5 2"]) expect(chosenIn(restartedWith(saved)), saved).toEqual([]);
});
