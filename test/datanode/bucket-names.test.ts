import { expect, test } from "bun:test";
import { bucketNames } from "../../src/client/admin/bucket-names.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import { bucketName } from "../../src/core/base/register-name.ts";
import { SCAN_PAGE_MAX } from "../../src/core/limits.ts";
import { absentHead } from "../../src/core/register/head.ts";
import { headCodec } from "../../src/core/wire/codec.ts";
import { bucketNames as pageOfNames } from "../../src/datanode/replica/bucket-names.ts";
import type { Source } from "../../src/datanode/replica/store-pages.ts";
import { testHead, testVersion } from "../client/fakes.ts";

test.each([
  [0, 1],
  [SCAN_PAGE_MAX, 2],
  [2 * SCAN_PAGE_MAX + 1, 3],
])("%d bucket names arrive in %d pages, although another DataNode fails", async (count, pages) => {
  const names = Array.from({ length: count }, (_, index) => `bucket-${index}`).sort();
  const paths = [...names.map((name) => bucketName(`/${name}`)), "/file", "~other"].sort();
  const pathsAfter = (after: string, limit: number) => paths.filter((path) => path > after).slice(0, limit);
  const replica = { readBetweenCommits: async (read: () => unknown) => read() };
  const source = { store: { pathsAfter, register: () => undefined }, replica } as unknown as Source;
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
  expect(await askWith(2)).toEqual(names);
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
  };
  const source = { store, replica: { readBetweenCommits: async (read: () => unknown) => read() } } as unknown as Source;
  const namesFor = async (prefix: string) =>
    (await pageOfNames(source, "", { grant: { role: "reader", prefixes: [prefix] } })).names;
  expect(await namesFor("/own")).toEqual(["own"]);
  expect(await namesFor("/")).toEqual(["own", "secret"]);
});
