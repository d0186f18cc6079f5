/** The errors that a new user meets name the next command, and DataNodes can be named by their addresses. */
import { expect, test } from "bun:test";
import { howToComplete, howToStart } from "../../src/cli/base/start-advice.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import { NO_ADDRESS } from "../../src/core/cluster/map/map.ts";
import { addressLegend } from "../../src/core/cluster/membership/address-legend.ts";
import { parseNodeSelector } from "../../src/core/cluster/membership/node-names.ts";
import type { ClusterMap, Node } from "../../src/core/wire/generated/messages.ts";
import { testMap } from "../client/fakes.ts";
import { runCli } from "./run-cli.ts";

function mapOf(...changes: readonly Partial<Node>[]): ClusterMap {
  const nodes = testMap()
    .nodes.slice(0, changes.length)
    .map((node, index) => ({ ...node, ...changes[index] }));
  return testMap({ nodes, nextNode: 4, supernodes: ["127.0.0.1:7000"] });
}
const MAP = mapOf({ grpc: "127.0.0.1:5002" }, { grpc: "127.0.0.1:5001", http: "127.0.0.1:6001" }, { grpc: "db:5002" });

test.each(["dn-2", "2", "127.0.0.1:5001", "LocalHost:5001", "http://127.0.0.1:6001/", "5001"])("%s selects dn-2", (text) => {
  expect(parseNodeSelector(text)(MAP)).toBe(2);
});

test("a name, or a number that a DataNode has had, is never taken for a port", () => {
  expect(parseNodeSelector("dn-5001")(MAP)).toBe(5001);
  expect(parseNodeSelector("5001")({ ...MAP, nextNode: 5002 })).toBe(5001);
});

test("an address that belongs to no DataNode, or to several, selects none", () => {
  for (const text of ["", "dn-0", "two words", "disk/2"]) expect(() => parseNodeSelector(text)).toThrow("names no DataNode");
  expect(() => parseNodeSelector("two")(MAP)).toThrow("neither a DataNode nor a machine");
  expect(() => parseNodeSelector("127.0.0.2:5001")(MAP)).toThrow("no DataNode at 127.0.0.2:5001");
  expect(() => parseNodeSelector("5002")(MAP)).toThrow("port 5002 belongs to dn-1 and dn-3");
  const replacing = mapOf({ grpc: NO_ADDRESS, vacated: "db:5001" }, { grpc: "db:5001" });
  expect(() => parseNodeSelector("db:5001")(replacing)).toThrow("belongs to dn-1 and dn-2");
});

test("a message gets the addresses of the DataNodes that it names, but not of files with such names", () => {
  expect(addressLegend("dn-3: refused; ask dn-2.", MAP)).toBe("dn-2 is 127.0.0.1:5001, dn-3 is db:5002");
  expect(addressLegend("/logs/dn-1, cdn-2, dn-22 and dn-3 at db:5002", MAP)).toBeUndefined();
});

test("a new cluster is suggested only for an address on this machine", () => {
  const advice = (address: string, isKnown = false) =>
    howToStart(new QdfsError("CLUSTER_UNREACHABLE", "", { isKnown }), [address]);
  expect(advice("127.0.0.1:7000")).toStartWith("`qdfs up` ");
  expect(advice("localhost:7300")).toStartWith("`qdfs up --port 7300` ");
  expect(advice("localhost:9000")).toMatch(/port of S3.*try --supernode localhost:7000$/);
  expect(advice("127.0.0.1:7000", true)).toStartWith("a cluster ran here before");
  for (const address of ["db:7000", "qdfs1-abc@127.0.0.1:7000"]) expect(advice(address)).not.toContain("qdfs up");
});

test("no start is suggested while a server of another store level runs", () => {
  const error = new QdfsError("CLUSTER_UNREACHABLE", "", { isKnown: true, otherLevel: 0 });
  for (const address of ["127.0.0.1:7000", "db:7000"]) expect(howToStart(error, [address])).toBeUndefined();
});

test("a single copy is suggested only for a new cluster on this machine that it would complete", () => {
  const waiting = { ...mapOf({ grpc: "127.0.0.1:5001" }), partitions: [] };
  expect(howToComplete(waiting)).toMatch(/`qdfs datanode --port 5002`.*--quorum n=1/s);
  expect(howToComplete({ ...waiting, supernodes: ["db:7000"] })).not.toContain("n=1");
  expect(howToComplete({ ...MAP, partitions: [] })).not.toContain("n=1");
  expect(howToComplete(MAP)).toBeUndefined();
});

test.each([
  ["put --quorum n=3,w=2,r=2 a /a", "`qdfs quorum set` changes them"],
  ["supernode --replicas 5", "use --quorum"],
  ["put --version 1 a /a", "did you mean --if-version?"],
  ["backup --to b --keep-daily 7", "use --keep"],
  ["bench reads", "--mix read-heavy"],
  ["bench --workload balanced", "use --mix"],
  ["up --datanode 3", "up has no option --datanode\n"],
  ["client put a /a", "use `qdfs put` without it"],
  ["backup -q /mnt/monday", "`qdfs backup --to /mnt/monday` saves the store"],
  ["rm ./a", "there is no current one"],
])("`qdfs %s` says where the value belongs", async (line, advice) => {
  expect(await runCli(line.split(" "))).toMatchObject({ exit: 2, stderr: expect.stringContaining(advice) });
});

test.each(["server ./data --memory 1MiB", "backup ./file --keep 3d", "health localhost:x", "cluster add home nas:99999"])(
  "`qdfs %s` gets no advice about paths in a cluster",
  async (line) => {
    const { exit, stderr } = await runCli(line.split(" "));
    expect(exit).toBe(2);
    expect(stderr).not.toMatch(/no current one|is a cluster/);
  },
);
