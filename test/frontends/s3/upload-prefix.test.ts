/** Listings of unfinished uploads whose prefix begins with a slash, in a secure cluster. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { World } from "./authorization/world.ts";

let world: World;

const listing = (bucket: string, query: object) => ({ method: "GET", path: `/${bucket}`, query: { uploads: "", ...query } });

async function listed(bucket: string, query: object) {
  const { text } = await world.must(world.keys.root, listing(bucket, query));
  return [...text.matchAll(/<(?:Key|NextKeyMarker|CommonPrefixes><Prefix)>([^<]*)/g)].map(([, name]) => name);
}

beforeAll(async () => {
  world = await World.start();
  const { client } = world.served;
  const buckets = new Buckets(client, realRuntime("quiet"));
  await buckets.create("moved", "", false, { dropsLeadingSlashes: true });
  await buckets.create("usual", "");
  for (const path of ["/moved/d/a", "/moved/d/e/b", "/moved//earlier", "/moved/private/a", "/usual/d/a"])
    await client.uploads.begin(path, {}, "");
});
afterAll(() => world.close());

test("a client finds its uploads under its own spelling of their keys", async () => {
  expect(await listed("moved", { prefix: "/d/a" })).toEqual(["/d/a"]);
  expect(await listed("moved", { prefix: "d/a" })).toEqual(["d/a"]);
  expect(await listed("moved", { prefix: "/d/", delimiter: "/" })).toEqual(["/d/a", "/d/e/"]);
  expect(await listed("moved", { prefix: "//d/", "max-uploads": "1" })).toEqual(["//d/a", "//d/a"]);
  expect(await listed("moved", { prefix: "//d/", "key-marker": "//d/a" })).toEqual(["//d/e/b"]);
});

test("other buckets, and uploads that are stored with the slash, keep the prefix", async () => {
  expect(await listed("usual", { prefix: "/d/a" })).toEqual([]);
  expect(await listed("moved", { prefix: "/earlier" })).toEqual(["/earlier"]);
});

test("policies see the prefix without its slashes", async () => {
  const common = { Principal: "*", Action: "s3:List*", Resource: "arn:aws:s3:::moved" };
  const Statement = [
    { ...common, Effect: "Allow" },
    { ...common, Effect: "Deny", Condition: { StringLike: { "s3:prefix": "private/*" } } },
  ];
  await world.must(world.keys.root, {
    method: "PUT",
    path: "/moved",
    query: { policy: "" },
    body: JSON.stringify({ Statement }),
  });
  const statusOf = async (prefix: string) => (await world.send(undefined, listing("moved", { prefix }))).status;
  expect(await Promise.all(["/d/a", "private/a", "/private/a"].map(statusOf))).toEqual([200, 403, 403]);
});
