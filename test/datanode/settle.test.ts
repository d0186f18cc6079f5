import { beforeAll, expect, test } from "bun:test";
import { warmUpChecksums } from "../../src/core/base/checksum.ts";
import type { AnswerBody } from "../../src/core/wire/generated/messages.ts";
import { ANYONE } from "../client/fakes.ts";
import { MemoryCluster } from "./memory-cluster.ts";

beforeAll(() => warmUpChecksums(8));

/** The field `forgotten` with its default value, which our encoder leaves out. */
const REDUNDANT_FIELD = Uint8Array.of(0x20, 0);
const DN_3 = { ...ANYONE, node: 3 };

test.each([false, true])("a settled head has the bytes that the replicas have accepted (I3; anew: %p)", async (anew) => {
  const cluster = new MemoryCluster();
  const client = await cluster.client();
  await cluster.until(client.put("/a", Buffer.from("content")));
  cluster.crash(3);
  const ask = (body: object) =>
    cluster.until(
      new Promise<AnswerBody>((answer) => cluster.member(1).node.request({ id: 1, configuration: 1, ...body }, answer, DN_3)),
    );

  // The last proposal of dn-3 has reached only dn-1, and encodes the same head differently.
  const [first] = cluster.accepts;
  const ballot = { ...first.ballot, counter: first.ballot.counter + 1_000, node: 3 };
  const head = Buffer.concat([first.head, REDUNDANT_FIELD]);
  expect(await ask({ accept: { ...first, ballot, head, base: null, next: 0 } })).toMatchObject({ accepted: {} });

  const { settled } = await ask({ settle: { path: "/a", budgetMs: 1_000, anew } });
  const accepted = cluster.accepts.at(-1);
  expect(settled.ballot).toEqual(accepted.ballot);
  expect(accepted.head.toHex()).not.toBe(head.toHex());
  expect(settled.head.toHex()).toBe(accepted.head.toHex());
});
