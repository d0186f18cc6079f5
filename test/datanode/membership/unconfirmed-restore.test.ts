import { expect, spyOn, test } from "bun:test";
import { bucketName } from "../../../src/core/base/register-name.ts";
import * as rounds from "../../../src/datanode/garbage/scheduling.ts";
import { markRestored } from "../../../src/datanode/unconfirmed-restore.ts";
import { LONG } from "../../support/long.ts";
import { codeFrom } from "../../support/refusal.ts";
import { MemoryCluster } from "../memory-cluster.ts";

const ROUND_MS = LONG ? 11 * 60_000 : 30_000;

test("after an automatic restore, nothing expires until it is confirmed", async () => {
  using interval = spyOn(rounds, "roundIntervalMs");
  if (!LONG) interval.mockReturnValue(ROUND_MS / 2);
  const cluster = new MemoryCluster({ n: 1, w: 1, r: 1 });
  const client = await cluster.client();
  const lifecycle = [{ id: "all", prefix: "", tags: {}, expireFromMs: 1 }];
  await cluster.until(client.put(bucketName("/b"), Buffer.from(JSON.stringify({ lifecycle }))));
  await cluster.until(client.put("/b/old", new Uint8Array(3)));
  cluster.runtime.advance(1_000);
  await cluster.until(markRestored(cluster.member(1).store));
  cluster.crash(1);
  cluster.restart(1);
  const afterRound = async () => {
    cluster.runtime.advance(ROUND_MS);
    const { raised } = await cluster.until(client.status());
    return [await cluster.until(codeFrom(client.stat("/b/old"))), raised.map(({ alarm }) => alarm.kind)];
  };
  expect(await afterRound()).toEqual([undefined, ["restored"]]);
  expect([await cluster.until(client.confirmRestore()), await cluster.until(client.confirmRestore())]).toEqual([true, false]);
  expect(await afterRound()).toEqual(["NOT_FOUND", []]);
});
