/** `head`, `setAttributes`, and what a DataNode accepts of the fields for file systems. */
import { expect, test } from "bun:test";
import { bucketName } from "../../src/core/base/register-name.ts";
import { LOCK } from "../../src/core/cluster/retention/locks.ts";
import { METADATA_BYTES_MAX } from "../../src/core/limits.ts";
import { absentHead } from "../../src/core/register/head.ts";
import { Kind } from "../../src/core/wire/generated/messages.ts";
import { checkMutate } from "../../src/datanode/check-request.ts";
import { refusalOf } from "../support/refusal.ts";
import { ending, movingCluster } from "./rename-faults.ts";

const { cluster, client, other, until, put } = await movingCluster(3);

test("head finds kept and archived versions, and nothing of missing and deleted files", async () => {
  await put(bucketName("/b"), JSON.stringify({ versioned: [{ fromMs: 0 }] }));
  for (let version = 1; version <= 16; version += 1)
    await (version === 2 ? until(client.remove("/b/f")) : put("/b/f", "x".repeat(version)));
  const sizes = [0, 1, 2, 15, 17].map(async (version) => (await client.head("/b/f", { version }))?.sizeBytes);
  expect(await until(Promise.all(sizes))).toEqual([16, 1, undefined, 15, undefined]);
  expect(await until(client.head("/b/f", { version: 1 }))).toMatchObject({ version: 1 });
  await until(client.remove("/b/f"));
  expect(await until(Promise.all([client.head("/b/f"), client.head("/b/none")]))).toEqual([undefined, undefined]);
});

test("attributes that are set at the same time all stay, in the same version", async () => {
  const made = await put("/set", "content", { mode: 0o644, metadata: { stays: "1", goes: "2" } });
  await until(
    Promise.all([
      client.setAttributes("/set", made, { mode: 0o600 }),
      other.setAttributes("/set", made, { modified: { ms: -5, ns: 7 } }),
      client.setAttributes("/set", made, { owner: { uid: 0, gid: 0 } }),
      other.setAttributes("/set", made, { metadata: { goes: null, empty: "" } }),
    ]),
  );
  const { version, bytes } = await until(client.read("/set"));
  expect(version).toMatchObject({ version: 1, mode: 0o600, modifiedAtMs: -5, modifiedNs: 7, owner: { uid: 0, gid: 0 } });
  expect([version.metadata, Buffer.from(bytes).toString()]).toEqual([{ stays: "1", empty: "" }, "content"]);
});

test("only the current version of a file that exists gets attributes", async () => {
  const old = await put("/old", "1");
  await put("/old", "2");
  expect(await until(ending(client.setAttributes("/old", old, { mode: 1 })))).toBe("VERSION_DIFFERS");
  const tombstone = await until(client.remove("/old"));
  expect(await until(ending(client.setAttributes("/old", tombstone, { mode: 1 })))).toBe("VERSION_DIFFERS");
});

test("attributes that no version can have are refused, and so is new metadata for a locked version", async () => {
  const half = "x".repeat(METADATA_BYTES_MAX / 2);
  const made = await put("/bad", "", { metadata: { half } });
  const changes = [
    { mode: 0o10000 },
    { owner: { uid: -1, gid: 0 } },
    { owner: { uid: 0 } },
    { modified: { ms: 0.5 } },
    { modified: { ms: 0, ns: 1_000_000 } },
    { metadata: { key: undefined } },
    { metadata: { more: half } },
    { metadata: { half: half + half } },
  ];
  for (const one of changes)
    expect([one, await until(ending(client.setAttributes("/bad", made, one)))]).toEqual([one, "BAD_USAGE"]);
  await until(client.setAttributes("/bad", made, { metadata: { half: null, more: half } }));
  const locked = await put("/locked", "", { headers: () => ({ [LOCK.HOLD]: "ON" }) });
  expect(await until(ending(client.setAttributes("/locked", locked, { metadata: { a: "b" } })))).toBe("NOT_ALLOWED");
  await until(client.setAttributes("/locked", locked, { mode: 0o400 }));
});

test("a DataNode refuses the fields of a file system for a bucket's settings, and when they are malformed", () => {
  const id = "0123456789abcdef";
  const code = (path: string, change: object) => {
    const mutate = { path, operation: { stamp: 1, random: id }, attempt: 1, budgetMs: 1, ack: 0, ...change };
    return refusalOf(() => checkMutate(mutate, cluster.map));
  };
  const extents = [{ upload: id, chunkSizeBytes: 4096, checksums: new Uint8Array(8), first: 0, sizeBytes: 0 }];
  const putOf = (fields: object) => ({ put: { version: { ...absentHead(0).current, sizeBytes: 4096, extents, ...fields } } });
  const claim = (fields: object) => ({ claim: { expected: "", claim: { id, atMs: 0, ...fields } } });
  const valid = [
    putOf({ fileId: id }),
    putOf({ owner: { uid: 1, gid: 1 } }),
    putOf({ claim: { id, to: "/e/" } }),
    claim({ from: "/e/" }),
    { attributes: { metadata: {}, removed: [] } },
    { remove: { noTrash: true } },
    { remove: { moved: { claim: "" } } },
    { copy: { from: "/e", move: { claim: "" } } },
  ];
  for (const change of valid)
    expect([change, code("/d/", change), code("bucket /d", change)]).toEqual([change, undefined, "BAD_REQUEST"]);
  const malformed = [
    putOf({ fileId: "x" }),
    putOf({ kind: Kind.DELETED }),
    putOf({ kind: 9 }),
    claim({ id: "" }),
    claim({ to: "/e" }),
    claim({ to: "/d/in/" }),
    claim({ to: "/e/", from: "/f/" }),
    { copy: { from: "/e", move: { claim: "", arriving: { id, from: `upload ${id} /e/` } } } },
    { attributes: { modified: { ms: 0, ns: 1_000_000 }, metadata: {}, removed: [] } },
    { attributes: { metadata: {}, removed: ["x".repeat(METADATA_BYTES_MAX + 1)] } },
  ];
  for (const change of malformed) expect([change, code("/d/", change)]).toEqual([change, "BAD_REQUEST"]);
  expect(code("/file", claim({ to: "/e/" }))).toBe("BAD_REQUEST");
});
