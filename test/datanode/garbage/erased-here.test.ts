/** A peer holds a file that this replica does not. Was it erased here, or has it never been here? */
import { expect, test } from "bun:test";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { olderWith, withArchived } from "../../../src/core/register/archived.ts";
import { ABSENT } from "../../../src/core/register/ballot.ts";
import { absentHead } from "../../../src/core/register/head.ts";
import { headCodec } from "../../../src/core/wire/codec.ts";
import { type AnswerBody, type Ballot, Want } from "../../../src/core/wire/generated/messages.ts";
import { type Absence, absenceHere } from "../../../src/datanode/reconciler/erased-here.ts";
import { ballot, HELD_ABSENT } from "../../client/fakes.ts";

const PATH = "/gone";
const PARTITION = 3;

interface Here {
  /** The highest ballot that was erased in the partition here. */
  readonly floor?: Ballot;
  /** What this replica holds of the file. */
  readonly own?: Ballot;
  /** What the peer answers when it is asked again. */
  readonly peer?: AnswerBody | Error;
}

/** How the replica judges a file that the peer holds at ballot 5. `asked`: how often it asked the peer. */
async function judged({
  floor = ballot(7),
  own = ABSENT,
  peer = tombstone(),
}: Here): Promise<{ absence: Absence; asked: number }> {
  let asked = 0;
  const here = {
    maps: { partitionOf: () => PARTITION, configurationOf: () => ({ number: 4, sets: [{ nodes: [1, 2, 3], w: 2, r: 2 }] }) },
    replica: {
      accepted: () => ({ ballot: own, head: new Uint8Array(0), chosen: true }),
      erasureOf: (partition: number) => ({ floor: partition === PARTITION ? floor : ABSENT, forgotten: 0 }),
    },
    peers: {
      call: async (node: number, configuration: number, body: object) => {
        asked += 1;
        expect([node, configuration, body]).toEqual([2, 4, { read: { path: PATH, want: Want.HEAD, version: 0 } }]);
        if (peer instanceof Error) throw peer;
        return peer;
      },
    },
  };
  return { absence: await absenceHere(here, { path: PATH, peer: 2, ballot: ballot(5) }), asked };
}

function heldAt(counter: number, deleted: boolean, more = {}): AnswerBody {
  const { current } = absentHead(0);
  const version = { ...current, version: 2, tombstone: deleted, operation: { stamp: 1, random: "0".repeat(16) } };
  const head = headCodec.encode({ ...absentHead(0), current: version, ...more });
  return { held: { ballot: ballot(counter), head, chosen: true, content: new Uint8Array(0), contentHeld: false } };
}

const tombstone = (counter = 5) => heldAt(counter, true);

test("a tombstone at or below the erase floor was erased, whether the peer still holds it or not", async () => {
  expect(await judged({})).toEqual({ absence: "erased", asked: 1 });
  expect(await judged({ floor: ballot(5) })).toEqual({ absence: "erased", asked: 1 });
  expect(await judged({ peer: HELD_ABSENT })).toEqual({ absence: "erased", asked: 1 });
});

test("a live value below the erase floor has never been here, and must be copied", async () => {
  expect((await judged({ peer: heldAt(5, false) })).absence).toBe("missing");
});

test("a tombstone with earlier versions or a mark cannot have been erased, and must be copied", async () => {
  const history = [{ ...absentHead(0).current, version: 1, operation: { stamp: 1, random: "1".repeat(16) } }];
  for (const more of [{ history }, { older: olderWith(2, 2, withArchived([], 1), 0) }, { leftOut: "all" }])
    expect((await judged({ peer: heldAt(5, true, more) })).absence).toBe("missing");
});

test("a value above the erase floor was not erased, so no peer is asked", async () => {
  expect(await judged({ floor: ballot(4) })).toEqual({ absence: "missing", asked: 0 });
  expect(await judged({ floor: ABSENT })).toEqual({ absence: "missing", asked: 0 });
});

test("a file that this replica holds, even an older version, is not erased", async () => {
  expect(await judged({ own: ballot(3) })).toEqual({ absence: "missing", asked: 0 });
});

test("a silent peer proves neither that the file was erased here nor that it is missing", async () => {
  await expect(judged({ peer: new QdfsError("NODE_SILENT", "no answer") })).rejects.toMatchObject({ code: "NODE_SILENT" });
  await expect(judged({ peer: {} })).rejects.toMatchObject({ code: "BAD_REQUEST" });
});

test("if the peer holds another value by now, the old one is neither erased nor missing here", async () => {
  expect((await judged({ peer: tombstone(6) })).absence).toBe("replaced");
  expect((await judged({ peer: heldAt(6, false) })).absence).toBe("replaced");
});

test("a broken invariant is not swallowed", async () => {
  expect(await judged({ peer: new Error("broken") }).catch(String)).toContain("broken");
});
