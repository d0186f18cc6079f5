/** Lowering N keeps the intact copies (P65) on real servers, also on a full disk. */
import { expect, test } from "bun:test";
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "../../../src/client/connect.ts";
import { MIB } from "../../../src/core/limits.ts";
import { bytesOf, scratch, startCluster } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { onSmallDisk } from "../../support/small-disk.ts";

const SIZE_BYTES = 300_000;
const FILES = Array.from({ length: 32 }, (_, at) => [`/f${at}`, bytesOf(at < 16 ? SIZE_BYTES : 1_000, at)]);
const quorum = "n=2,w=2,r=1";

async function withClient(cluster, use) {
  const client = await connect({ addresses: [cluster.address], cacheDir: null });
  await use(client).finally(() => client.close());
}

const fill = (cluster) => withClient(cluster, (client) => Promise.all(FILES.map(([path, bytes]) => client.put(path, bytes))));
const expectIntact = (cluster) =>
  withClient(cluster, async (client) => {
    for (const [path, bytes] of FILES) expect(bytes.equals((await client.read(path)).bytes)).toBe(true);
  });

function damageChunks(dir: string): void {
  const paths = readdirSync(join(dir, "chunks"), { recursive: true }).map((name) => join(dir, "chunks", name));
  const chunks = paths.filter((path) => statSync(path).size === SIZE_BYTES);
  expect(chunks).toHaveLength(16);
  for (const path of chunks) writeFileSync(path, readFileSync(path).fill(0, 4_096, 4_608));
}

test.if(LONG)("N is lowered although another program has filled the disk with the intact copies", () =>
  onSmallDisk(256 * MIB, async (disk) => {
    using dir = scratch();
    await using cluster = await startCluster({ nodes: 2, quorum, dataDirs: { 0: dir.path, 1: join(disk.path, "dn") } });
    await fill(cluster);
    await cluster.ok(["scrub", "--until-done"]);
    damageChunks(dir.path);
    expect(() => writeFileSync(join(disk.path, "other"), Buffer.alloc(256 * MIB))).toThrow("ENOSPC");
    await cluster.ok(["quorum", "set", "majority,n=1"]);
    await expectIntact(cluster);
  }),
);
