import { expect, test } from "bun:test";
import { bucketNames } from "../../src/client/admin/bucket-names.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import { bucketName } from "../../src/core/base/register-name.ts";
import { defaultSettings, encodeSettings } from "../../src/core/bucket-settings/settings.ts";
import { SCAN_PAGE_MAX } from "../../src/core/limits.ts";
import { absentHead } from "../../src/core/register/head.ts";
import { headCodec } from "../../src/core/wire/codec.ts";
import { bucketNames as pageOfNames } from "../../src/datanode/replica/bucket-names.ts";
import type { Source } from "../../src/datanode/replica/store-pages.ts";
import { testHead, testVersion } from "../client/fakes.ts";

const maps = { numberOf: () => 1 };

test.each([
  [0, 1],
  [SCAN_PAGE_MAX, 2],
  [2 * SCAN_PAGE_MAX + 1, 3],
])("%d bucket names arrive in %d pages, although another DataNode fails", async (count, pages) => {
  const names = Array.from({ length: count }, (_, index) => `bucket-${index}`).sort();
  const paths = [...names.map((name) => bucketName(`/${name}`)), "/file", "~other"].sort();
  const pathsAfter = (after: string, limit: number) => paths.filter((path) => path > after).slice(0, limit);
  const replica = { readBetweenCommits: async (read: () => unknown) => read() };
  const source = { store: { pathsAfter, register: () => undefined }, replica, maps } as unknown as Source;
  let calls = 0;
  const server = (address: string) => ({
    bucketNames: ({ after }: { after: string }) => {
      if (address === "failing") return Promise.reject(new QdfsError("BAD_REQUEST", "unknown call"));
      calls += 1;
      return pageOfNames(source, after);
    },
  });
  const nodes = ["failing", "working"].map((grpc, at) => ({ grpc, number: at + 1 }));
  const askWith = (w: number) => {
    const partitions = [{ number: 1, sets: [{ nodes: [1, 2], w, r: 3 - w }] }];
    return bucketNames({ holder: { map: { nodes, partitions } }, servers: { at: server } });
  };
  expect([...(await askWith(2)).keys()]).toEqual(names);
  expect(calls).toBe(pages);
  // With W = 1, the settings of a bucket may be only on the DataNode that fails.
  await expect(askWith(1)).rejects.toMatchObject({ code: "LISTING_INCOMPLETE" });
});

test("a caller gets only the names of existing buckets that its token covers", async () => {
  const live = testHead(testVersion(1, Uint8Array.of(1)));
  const heads = { [bucketName("/deleted")]: absentHead(0), [bucketName("/own")]: live, [bucketName("/secret")]: live };
  const store = {
    pathsAfter: (after: string) => Object.keys(heads).filter((path) => path > after),
    register: (path: string) => ({ head: headCodec.encode(heads[path]) }),
    content: () => undefined,
  };
  const source = { store, maps, replica: { readBetweenCommits: async (read: () => unknown) => read() } } as unknown as Source;
  const namesFor = async (prefix: string) =>
    (await pageOfNames(source, "", { grant: { role: "reader", prefixes: [prefix] } })).names;
  expect(await namesFor("/own")).toEqual(["own"]);
  expect(await namesFor("/")).toEqual(["own", "secret"]);
});

test.each([
  ["settings", {}, 5],
  ["settings with a deletion's mark", { mark: { deletingSinceMs: 9 } }, 0],
  ["settings that do not match their checksum", { content: encodeSettings(defaultSettings(6)) }, 0],
  ["the settings on a former replica", { maps: { numberOf: () => undefined } }, 0],
])("the creation time of %s", async (_, other, expectedMs) => {
  const bytes = encodeSettings({ ...defaultSettings(5), ...other.mark });
  const head = headCodec.encode(testHead(testVersion(1, bytes)));
  const pathsAfter = (after: string) => [bucketName("/data")].filter((path) => path > after);
  const store = { pathsAfter, register: () => ({ head }), content: () => other.content ?? bytes };
  const source = { store, maps: other.maps ?? maps, replica: { readBetweenCommits: async (read: () => unknown) => read() } };
  for (const _ of ["read", "remembered"])
    expect(await pageOfNames(source, "")).toEqual({ names: ["data"], createdAtMs: [expectedMs], more: false });
});

test("a creation time counts only if no replica that has missed a change can have decided it", async () => {
  const held = { 1: { same: 5, recreated: 1, deleted: 2 }, 2: { same: 5, recreated: 7 } };
  const at = (grpc: string) => ({
    bucketNames: async () => {
      if (grpc === "3") throw new QdfsError("NODE_SILENT", "no answer");
      return { names: Object.keys(held[grpc]), createdAtMs: Object.values(held[grpc]), more: false };
    },
  });
  const nodes = [1, 2, 3].map((number) => ({ number, grpc: String(number) }));
  const map = { nodes, partitions: [{ number: 1, sets: [{ nodes: [1, 2, 3], w: 2, r: 2 }] }] };
  const found = await bucketNames({ holder: { map }, servers: { at } });
  expect(Object.fromEntries(found)).toStrictEqual({ same: 5, recreated: undefined, deleted: undefined });
});
