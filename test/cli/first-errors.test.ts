/** The errors that a new user meets name the next command, and DataNodes can be named by their addresses. */
import { expect, test } from "bun:test";
import { howToComplete, howToStart } from "../../src/cli/base/start-advice.ts";
import { withAdvice } from "../../src/cli/locations/advice.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import { NO_ADDRESS } from "../../src/core/cluster/map/map.ts";
import { addressLegend, parseNodeSelector } from "../../src/core/cluster/membership/node-names.ts";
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
  expect(() => parseNodeSelector("two")).toThrow("neither the name nor the address");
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
  ["bench --read-quorum=2", "--quorum K sets"],
  ["datanode --quorum 2", "Give it to `qdfs supernode`"],
  ["datanode 5003", "datanode takes the port as a flag: --port 5003"],
  ["datanode 127.0.0.1:1", "as a flag: --supernode 127.0.0.1:1"],
  ["supernode n=3,w=2,r=2", "supernode takes the quorum as a flag"],
  ["supernode --replicas 5", "--quorum majority,n=5"],
  ["up --replication-factor=2", "--quorum majority,n=2"],
  ["up --write-quorum 2", "--quorum n=3,w=2,r=2"],
  ["put --replicas 2 a /a", "`qdfs quorum set majority,n=2`"],
  ["bench balanced", "bench takes the workload as a flag: --mix balanced"],
  ["get --version 1 /a a", "write the version after the path, as in PATH@1"],
  ["cat /a --version-id=12", "PATH@12"],
  ["put --version 1 a /a", "did you mean --if-version?"],
  ["cp --quorum 1 a qdfs:/a", "`qdfs put` and `qdfs get` have it"],
  ["backup --to b --keep-daily 7", "--keep 30d"],
  ["bench put", "--only put"],
  ["bench reads", "--mix read-heavy"],
  ["bench --workload balanced", "use --mix"],
  ["up --datanode 3", "up has no option --datanode\n"],
  ["client put a /a", "use `qdfs put` without it"],
  ["scrub dn-2", "scrub takes the DataNode as a flag: --node dn-2"],
])("`qdfs %s` says where the value belongs", async (line, advice) => {
  expect(await runCli(line.split(" "))).toMatchObject({ exit: 2, stderr: expect.stringContaining(advice) });
});

test("an unknown address after `token revoke` is not taken for a path in another cluster", () => {
  const error = new QdfsError("NOT_FOUND", "there is no token called 127.0.0.1:5999");
  expect(withAdvice(error, "token", ["127.0.0.1:5999"])).toBe(error);
});
