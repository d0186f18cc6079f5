/** The chain of an audit log. Whoever changes a line is found, unless they change all hashes, here and elsewhere. */

import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import {
  Anchors,
  anchorLine,
  Batch,
  BEGINNING,
  ChainCheck,
  lastSealIn,
  removedLine,
} from "../../../src/core/access/audit-chain.ts";
import type { Seal } from "../../../src/core/wire/generated/messages.ts";
import { codePoint } from "../../fuzz/texts.ts";
import { LONG } from "../../support/long.ts";

const TIME = "2026-10-01T12:00:00.000Z";
const SERVER = "dn-1";

function entry(text: string): string {
  return JSON.stringify({ time: TIME, who: text });
}

/** Writes a log as a server does, from batches of texts. */
function logOf(batches: readonly (readonly string[])[], first: Seal = BEGINNING): { lines: string[]; last: Seal } {
  const lines: string[] = [];
  let last = first;
  for (const texts of batches) {
    const batch = new Batch();
    for (const text of texts) {
      batch.add(`${entry(text)}\n`);
      lines.push(entry(text));
    }
    const { seal, line } = batch.sealAfter(last);
    lines.push(line.trimEnd());
    last = seal;
  }
  return { lines, last };
}

function flawsIn(lines: readonly string[], ...known: readonly Seal[]): readonly string[] {
  const anchors = new Anchors();
  for (const seal of known) anchors.take(anchorLine(TIME, SERVER, seal).trimEnd());
  const check = new ChainCheck(anchors.of(SERVER));
  for (const line of lines) check.take(line);
  return check.report().flaws;
}

const batches = fc.array(fc.array(fc.string({ unit: codePoint }), { minLength: 1, maxLength: 4 }), {
  minLength: 1,
  maxLength: 5,
});

describe("an audit log", () => {
  test("is sound as it was written", async () => {
    await fc.assert(
      fc.property(batches, (texts) => {
        const { lines, last } = logOf(texts);
        expect(flawsIn(lines, last)).toEqual([]);
      }),
    );
  });

  test("shows each line that was changed, removed, added, repeated or moved, seals included", async () => {
    const change = fc.constantFrom("change", "remove", "add", "repeat", "move", "cut");
    await fc.assert(
      fc.property(batches, change, fc.nat(), fc.nat(), fc.string(), (texts, how, one, other, text) => {
        const { lines, last } = logOf(texts);
        const [at, to] = [one % lines.length, other % lines.length];
        const [line = ""] = lines.slice(at, at + 1);
        const changed = {
          change: lines.with(at, entry(text)),
          remove: lines.toSpliced(at, 1),
          add: lines.toSpliced(at, 0, entry(text)),
          repeat: lines.toSpliced(to, 0, line),
          move: lines.toSpliced(at, 1).toSpliced(to, 0, line),
          cut: lines.slice(0, at),
        }[how];
        fc.pre(changed.join("\n") !== lines.join("\n"));
        expect(flawsIn(changed, last)).not.toEqual([]);
      }),
      { numRuns: LONG ? 1_000 : 200 },
    );
  });

  test("that was written anew is known by a hash that somebody else noted, however often it was noted again", () => {
    const old = logOf([["a"], ["mallory"], ["c"]]);
    const forged = logOf([["a"], ["nobody"], ["c"], ["d"]]);
    expect(flawsIn(forged.lines)).toEqual([]);
    expect(flawsIn(forged.lines, old.last, forged.last)).toEqual([
      expect.stringMatching(/^the log was rewritten, at least in part, up to .* \(batch 3\)$/),
    ]);
  });

  test("may lack its beginning if it says so itself, and nothing else", () => {
    const { last } = logOf([["a"], ["b"]]);
    const rest = logOf([["c"], ["d"]], last).lines;
    expect(flawsIn(rest)).toEqual([`2 batches are missing before ${TIME} (batch 3)`]);
    const batch = new Batch();
    const removed = removedLine(TIME, 2);
    batch.add(removed);
    const { seal } = lastSealIn(`${rest.join("\n")}\n`) ?? { seal: BEGINNING };
    const end = [removed.trimEnd(), batch.sealAfter(seal).line.trimEnd()];
    expect(flawsIn([...rest, ...end])).toEqual([]);
    const first = logOf([["a"]]).lines;
    expect(flawsIn([...first, ...rest, ...end])).toEqual([`1 batches are missing before ${TIME} (batch 3)`]);
  });

  test("goes on after the last whole seal, even if a power loss has torn the one behind it", () => {
    const { lines, last } = logOf([["a"], ["b"]]);
    const torn = `${lines.join("\n")}\n${entry("c")}\n{"batch":3,"after":"ab`;
    expect(lastSealIn(torn)).toMatchObject({ seal: last, rest: `${entry("c")}\n{"batch":3,"after":"ab` });
    expect(lastSealIn(entry('{"batch":1}'))).toBeUndefined();
  });
});
