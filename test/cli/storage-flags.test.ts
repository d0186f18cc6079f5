import { expect, test } from "bun:test";
import { parseCode, storageFor } from "../../src/cli/flags/storage-flags.ts";

const NO_FLAGS = { storage: undefined, dropCopiesAfter: undefined, acceptRisk: false };

test.each(["4+2", " 4 + 2 ", "EC 4+2", "ec:4+2", "rs-4-2", "RS_4_2", "k=4,m=2"])("%j is the code 4+2", (text) => {
  expect(parseCode(text)).toEqual({ k: 4, m: 2 });
});

test.each([
  [{ storage: "EC:2" }, "2+2 needs 4 disks, and 4+2 needs 6"],
  [{ storage: "RS(6,4)" }, "is not a code; write 4+2"],
  [{ storage: "4 2" }, "is not a code"],
  [{ storage: "0+0" }, "is not a code"],
  [{ storage: "" }, "is not a code"],
  [{ storage: "1+2" }, "it needs 2 to 16 data shards"],
  [{ storage: "6+2" }, "needs 8 DataNodes, one for each shard, but --nodes is 6"],
  [{ storage: "4+2", dropCopiesAfter: "10" }, "has no unit"],
  [{ storage: "4+2", dropCopiesAfter: "2y" }, "from 0 to 365 days"],
  [{ storage: "copies", dropCopiesAfter: "1h" }, "no copies are dropped"],
  [{ dropCopiesAfter: "1h" }, "need --storage"],
  [{ directShards: true }, "need --storage"],
  [{ storage: "copies", directShards: true }, "direct shards need an erasure code"],
])("%j is refused", (flags, why) => {
  expect(() => storageFor({ ...NO_FLAGS, ...flags }, 6)).toThrow(why);
});

test("without a time, the one in force stays, and 0 is a time", () => {
  expect(storageFor(NO_FLAGS, 6)).toBeUndefined();
  expect(storageFor({ ...NO_FLAGS, storage: "Copies" }, 1)).toEqual({ k: 0, m: 0, acceptRisk: false });
  expect(storageFor({ ...NO_FLAGS, storage: "4+2", dropCopiesAfter: "0" }, 6)?.dropCopiesAfterMs).toBe(0);
});
