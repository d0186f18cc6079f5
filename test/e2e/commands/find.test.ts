/** `qdfs find` and `qdfs tree` */
import { expect, test } from "bun:test";
import { startSmallCluster } from "../../support/harness.ts";

test("files are found by name, size, age, type and version, and shown as a tree", async () => {
  await using cluster = await startSmallCluster();
  const put = (path: string, sizeBytes: number) => cluster.ok(["put", "-", path], { stdin: Buffer.alloc(sizeBytes) });
  await put("/p/a.jpg", 10);
  await put("/p/deep/er/b.jpg", 2000);
  await put("/p/c.txt", 3000);
  await put("/p/c.txt", 3000);
  await cluster.ok(["mkdir", "/p/empty"]);
  const find = async (...args: string[]) => (await cluster.rows<{ path: string }>(["find", ...args])).map(({ path }) => path);

  expect(await find("--name", "*.jpg")).toEqual(["/p/a.jpg", "/p/deep/er/b.jpg"]);
  expect(await find("--name", "/p/**/*.jpg", "--larger", "1KiB")).toEqual(["/p/deep/er/b.jpg"]);
  expect(await find("--smaller", "1KiB", "/p")).toEqual(["/p/a.jpg"]);
  expect(await find("--versions", "2")).toEqual(["/p/c.txt"]);
  expect(await find("--type", "dir")).toEqual(["/p/empty/"]);
  expect(await find("--older", "1h")).toEqual([]);
  expect(await find("--newer", "1h", "--name", "c*")).toEqual(["/p/c.txt"]);

  expect((await cluster.ok(["cat", "/p/*.jpg", "/p/**/b*"])).stdout).toHaveLength(2010);
  await cluster.ok(["rm", "/p/*.j[a-p]g"]);
  expect(await find("--name", "*.jpg")).toEqual(["/p/deep/er/b.jpg"]);
  expect((await cluster.run(["rm", "/p/*.jpg"])).stderr).toContain("/p/*.jpg does not exist");
  await put("/p/a.jpg", 10);

  const { stdout } = await cluster.ok(["tree", "--depth", "2", "/p"]);
  expect(stdout.toString()).toBe(
    [
      "/p  (3 files, 4.9 KiB)",
      "├── a.jpg  10 B",
      "├── c.txt  2.9 KiB",
      "├── deep  (1 file, 2.0 KiB)",
      "│   └── er  (1 file, 2.0 KiB)",
      "└── empty  (0 files, 0 B)",
      "",
    ].join("\n"),
  );
});
