/** A gateway with a cache. */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { openChunkCache } from "../../../src/adapters/storage/cache/chunk-cache.ts";
import { serveUpS3 } from "../../../src/cli/serve/up-s3.ts";
import { CallerCache } from "../../../src/client/chunks/chunk-cache.ts";
import { S3Keys } from "../../../src/frontends/iam/keys/s3-keys.ts";
import { GatewayCache } from "../../../src/frontends/s3/cache.ts";
import { runCli } from "../../cli/run-cli.ts";
import { LONG } from "../../support/long.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { ServedS3 } from "./served.ts";

const newDir = temporaryDirs();
const runtime = realRuntime("quiet");
/** By default, it is too long to be inline, so it is a chunk. */
const someText = (length = 300_000) => randomBytes(length / 2).toString("hex");
const filesIn = (directory) => [...new Bun.Glob("*/*.chunk").scanSync({ cwd: directory, absolute: true })];
const holdsInClear = (directory, text) => filesIn(directory).some((path) => readFileSync(path).includes(text.slice(0, 64)));
const cacheIn = (directory) => ({ directory, sizeBytes: 2 ** 30 });

async function counts({ gateway }) {
  const text = await (await fetch(`${gateway.endpoint}/.metrics`)).text();
  const value = (name) => Number(text.split(`\nqdfs_s3_cache_${name} `)[1].split("\n")[0]);
  return {
    memory: value('hits_total{tier="memory"}'),
    disk: value('hits_total{tier="disk"}'),
    misses: value("misses_total"),
    diskHitBytes: value('hit_bytes_total{tier="disk"}'),
  };
}

test.if(LONG)("content is fetched once, is never stale, and is still there after a restart", async () => {
  const directory = newDir();
  await using s3 = await ServedS3.start({ cache: cacheIn(directory) });
  const [first, second] = [someText(4_300_000), someText()];
  const reads = async (text, headers) => (await s3.send("GET", "/photos/a", "", headers)).text === text;
  await s3.send("PUT", "/photos");
  await s3.send("PUT", "/photos/a", first);
  expect(await Promise.all([reads(first), reads(first)])).toEqual([true, true]);
  expect(await reads(first.slice(4_194_000, 4_195_000), { range: "bytes=4194000-4194999" })).toBe(true);
  expect(await counts(s3)).toMatchObject({ misses: 2, memory: 4 });

  await s3.client.put("/photos/a", Buffer.from(second));
  expect(await reads(second)).toBe(true);
  await s3.gateway.drain();
  expect(holdsInClear(directory, second)).toBe(true);
  s3.gateway = await s3.serve();
  expect(await reads(second.slice(-10), { range: "bytes=-10" })).toBe(true);
  expect(await counts(s3)).toEqual({ misses: 0, memory: 0, disk: 1, diskHitBytes: 10 });

  for (const path of filesIn(directory)) writeFileSync(path, readFileSync(path).reverse());
  expect(await reads(second)).toBe(true);
  expect(await counts(s3)).toMatchObject({ misses: 1 });
  await s3.client.remove("/photos/a");
  expect((await s3.send("GET", "/photos/a")).status).toBe(404);
});

test.if(LONG)("a cached object goes only to keys that may read it, and nothing of an encrypted one is in clear", async () => {
  const directory = newDir();
  const serve = (admin) => serveUpS3(runtime, admin, 0, { cache: cacheIn(directory) });
  await using s3 = await ServedS3.start({}, serve, { isEncrypted: true });
  const text = someText();
  await s3.send("PUT", "/vault");
  await s3.send("PUT", "/vault/a", text, { "x-amz-server-side-encryption": "AES256" });
  const keys = new S3Keys(s3.client, runtime);
  const keyFor = (name, prefix) => keys.create({ name, role: "reader", prefixes: [prefix], untilMs: 0 });
  const [friend, stranger] = [await keyFor("friend", "/vault"), await keyFor("stranger", "/elsewhere")];
  await s3.gateway.drain();
  const root = await s3.serve(); // it knows the new keys at once
  const readAs = async (key) => {
    s3.gateway = { ...root, ...key };
    const answer = await s3.send("GET", "/vault/a");
    return answer.text === text ? "read" : answer.xml.textOf("Code");
  };

  expect([await readAs(root), await readAs(root), await readAs(stranger)]).toEqual(["read", "read", "AccessDenied"]);
  expect((await fetch(`${root.endpoint}/vault/a`)).status).toBe(403);
  expect(await counts(s3)).toMatchObject({ misses: 1, memory: 1 });
  expect(await readAs(friend)).toBe("read");
  expect(await counts(s3)).toMatchObject({ misses: 2, memory: 1 });

  await root.drain();
  expect(filesIn(directory)).toHaveLength(2);
  expect(holdsInClear(directory, text)).toBe(false);
  s3.gateway = await s3.serve();
  expect(filesIn(directory)).toEqual([]);
});

test("a cache is emptied before the first read after its cluster has become encrypted", async () => {
  const directory = newDir();
  const client = { map: { encrypted: false, nodes: [{ encrypted: false }] } };
  const [before, after] = [someText(), someText()];
  const run = async (text, change) => {
    const cache = new GatewayCache(openChunkCache(directory, { diskBytes: 2 ** 30 }, runtime.log), runtime);
    cache.follow(client);
    change();
    const fetch = async () => new TextEncoder().encode(text);
    await cache.read({ key: text, sizeBytes: text.length, start: 0, end: 0, signal: new AbortController().signal, fetch });
    await cache.close();
    return [holdsInClear(directory, before), holdsInClear(directory, after)];
  };
  expect(await run(before, () => {})).toEqual([true, false]);
  expect(await run(after, () => Object.assign(client.map, { encrypted: true }))).toEqual([false, false]);
});

test("a head with the id of another's chunk does not find it in the cache", async () => {
  const cache = openChunkCache(undefined, { diskBytes: 0 }, runtime.log);
  const chunk = { chunk: "0123456789abcdef-0", sizeBytes: 1, checksum: "xxh3:0000000000000000" };
  const gateway = { clusterId: "c1", grant: { name: "gateway-1", role: "gateway" } };
  const mount = { clusterId: "c1", grant: { name: "alice", role: "writer" } };
  const finds = async (holder, spokenFor, path, named = chunk) => {
    const read = { start: 0, end: 0, signal: new AbortController().signal, fetch: () => Promise.reject(new Error("denied")) };
    return await new CallerCache(cache, holder, spokenFor).read(path, named, read).then(Boolean, () => false);
  };
  for (const [holder, spokenFor] of [[gateway, "alice"], [gateway], [mount]])
    new CallerCache(cache, holder, spokenFor).put("/a/secret", chunk, new Uint8Array(1));

  expect(await finds(gateway, "alice", "/a/secret")).toBe(true);
  expect(await finds(gateway, "bob", "/a/secret")).toBe(false);
  expect(await finds(gateway, "alice", "/b/made-up")).toBe(false);
  expect(await finds(gateway, undefined, "/b/made-up")).toBe(false);
  // A mount finds a file's chunks after a rename.
  expect(await finds(mount, undefined, "/a/renamed")).toBe(true);
  expect(await finds({ ...mount, grant: { name: "bob", role: "writer" } }, undefined, "/a/secret")).toBe(false);
  expect(await finds({ ...mount, clusterId: "c2" }, undefined, "/a/secret")).toBe(false);
  expect(await finds(mount, undefined, "/a/secret", { ...chunk, checksum: "xxh3:0000000000000001" })).toBe(false);
});

test.each([
  [["--cache-size", "1GiB"], "--cache-size needs --cache"],
  [["--cache="], "--cache needs"],
  [["--cache", import.meta.path, "--cache-size", "lots"], "is not a size"],
  [["--cache", import.meta.path, "--cache-size", "10"], "--cache-size must be 0 or at least 16 MiB"],
])("qdfs s3 %j does not start", async (flags, said) => {
  const { exit, stderr } = await runCli(["s3", ...flags]);
  expect(stderr).toContain(said);
  expect(exit).toBe(2);
});
