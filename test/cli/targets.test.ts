/** Where put, cp and mv write, which depends on whether the target is a directory. */
import { expect, test } from "bun:test";
import { parseTarget, resolveTarget } from "../../src/cli/locations/targets.ts";
import { onFile } from "../../src/cli/locations/typed-files.ts";
import { Output } from "../../src/cli/output/output.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import { type TestCluster, testCluster } from "../client/fakes.ts";
import { codeFrom } from "../support/refusal.ts";

const output = new Output({ json: false, quiet: true, verbose: false });

/** The path that `put a.txt /docs` writes, and how long it took to find that out. */
async function resolved(cluster: TestCluster) {
  const client = await cluster.client();
  const startMs = cluster.runtime.clock.monotonicMs();
  const path = await cluster.run(resolveTarget(client, output, parseTarget("/docs"), "a.txt"));
  return { path, tookMs: cluster.runtime.clock.monotonicMs() - startMs };
}

test("a file goes into a directory, also into one that only a complete listing shows", async () => {
  const cluster = testCluster();
  cluster.control.others.list = async () => ({ entries: [], more: false, incomplete: "", ageMs: 0, prefixIsFile: false });
  const facts = { sizeBytes: 0, version: 1, writtenAtMs: 0, modifiedAtMs: 0, checksum: "", etag: "" };
  const inside = { ...facts, name: "/docs/b", group: false, deleted: false };
  cluster.control.others.names = async ({ prefix }) => ({
    entries: prefix === "/docs/" ? [inside] : [],
    more: false,
    incomplete: "",
  });
  expect((await resolved(cluster)).path).toBe("/docs/a.txt");
});

test("without a SuperNode the target is a file, and that costs well under a second", async () => {
  const refuses = await resolved(testCluster());
  expect(refuses.path).toBe("/docs");
  expect(refuses.tookMs).toBeLessThan(700);
  const frozen = testCluster();
  frozen.control.others.list = () => new Promise(() => {});
  const hangs = await resolved(frozen);
  expect(hangs.path).toBe("/docs");
  expect(hangs.tookMs).toBeLessThan(700);
});

test("without a SuperNode, a file that is missing is not taken for a directory", async () => {
  const cluster = testCluster();
  const client = await cluster.client();
  const missing = async () => {
    throw new QdfsError("NOT_FOUND", "/docs does not exist");
  };
  expect(await codeFrom(cluster.run(onFile(client, "/docs", missing)))).toBe("NOT_FOUND");
});
