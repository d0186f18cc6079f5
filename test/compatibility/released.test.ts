/** A program written against the last release keeps working: nothing in released/ may disappear. Additions are free. */
import { beforeAll, expect, test } from "bun:test";
import { canMount } from "../frontends/mount/harness.ts";
import { runInProcess } from "../support/in-process.ts";
import { LONG } from "../support/long.ts";
import { KINDS, lostIn, released, type Surface } from "./surface.ts";
import { survey } from "./survey.ts";

let today: Surface;

const canBeSurveyed = (line: string) => canMount || !line.startsWith("mount /tree");

beforeAll(async () => {
  const help = async (...words: string[]) => (await runInProcess(["help", ...words], "/", {})).stdout;
  today = await survey(LONG ? undefined : help);
});

test.each(KINDS)("every line of released/%s.txt still holds", (kind) => {
  expect(released(kind).length).toBeGreaterThan(20);
  expect(lostIn(today, kind).filter(canBeSurveyed)).toEqual([]);
});
