/** What plain JavaScript can pass to the library, which no type checker has seen. */
import { expect, test } from "bun:test";
import { Readable } from "node:stream";
import { connect } from "../../../src/library.ts";
import { NOBODY } from "../../cli/run-cli.ts";
import { startSmallCluster } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

test("connect refuses an address in the wrong place, instead of using the default one", async () => {
  const before = process.env.QDFS_SUPERNODE;
  process.env.QDFS_SUPERNODE = NOBODY;
  try {
    for (const options of [NOBODY, [NOBODY], new URL(`http://${NOBODY}`), { address: NOBODY }, { addresses: NOBODY }, null])
      await expect(connect(options as never)).rejects.toThrow('connect({ addresses: ["HOST:PORT"] })');
  } finally {
    if (before === undefined) delete process.env.QDFS_SUPERNODE;
    else process.env.QDFS_SUPERNODE = before;
  }
});

test.if(LONG)("put stores a string as UTF-8, and refuses what is neither text nor bytes", async () => {
  await using cluster = await startSmallCluster();
  const client = await connect({ addresses: [cluster.address], cacheDir: null });
  try {
    await client.put("/a", "café");
    await client.put("/b", Readable.from([Buffer.from("s")]));
    for (const content of [undefined, 3, { a: 1 }, new ArrayBuffer(1), Readable.from(["text"])])
      expect(await client.put("/a", content as never).catch(({ code }) => code)).toBe("BAD_USAGE");
    expect((await cluster.ok(["cat", "/a", "/b"])).stdout.toString()).toBe("cafés");
  } finally {
    await client.close();
  }
});
