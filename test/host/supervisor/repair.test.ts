/** The parts of `qdfs recover` in a machine's server. e2e/cluster/replacement.test.ts runs the whole command. */
import { expect, test } from "bun:test";
import { disksOfLostMachines } from "../../../src/client/admin/recover.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { refuseIfGivenUp } from "../../../src/host/supervisor/machines/given-up.ts";
import { requestRepair, serveMachinePort } from "../../../src/host/supervisor/machines/machine-port.ts";
import { freePort } from "../../../src/tools/free-port.ts";

test("a repair needs the machine key and a known step, and its failure reaches the command", async () => {
  const port = await freePort();
  const steps = [];
  const repair = async ({ step }) => {
    steps.push(step);
    if (step === "give-up") throw new QdfsError("WRONG_STATE", "it cannot be done");
  };
  const close = serveMachinePort({ host: "127.0.0.1", port, machineKey: "key", repair });
  const ask = (key, request) => requestRepair(`127.0.0.1:${port}`, key, request).catch(({ message }) => message);
  expect(await ask("other", { step: "continue-alone" })).toContain("lacks the machine key");
  expect(await ask("key", { step: "await-copies", copies: 0 })).toContain("does not know this request");
  expect(await ask("key", { step: "continue-alone" })).toBeUndefined();
  expect(await ask("key", { step: "give-up", diskIds: [] })).toBe("it cannot be done");
  close();
  expect(await ask("key", { step: "continue-alone" })).toContain("does not answer");
  expect(steps).toEqual(["continue-alone", "give-up"]);
});

function machineWith(...diskIds) {
  const dataNodes = diskIds.map((diskId) => ({ identity: diskId && { diskId, clusterId: "c" } }));
  const record = { name: "node2", clusterId: "c" };
  return { record, directories: [{ path: "/data", dataNodes }], update: (change) => Object.assign(record, change) };
}

const saying = (givenUp, clusterId = "c") => new Map([["node1", { name: "node1", clusterId, givenUp }]]);

test("a machine whose disks were given up refuses to run, also when nobody answers later", () => {
  const machine = machineWith("a", undefined);
  expect(() => refuseIfGivenUp(machine, saying(["a", "b"]))).toThrow("node2 was given up");
  expect(() => refuseIfGivenUp(machine, new Map())).toThrow("node2 was given up");
});

test("a disk that was removed earlier does not hide that its machine was given up", () => {
  const machine = machineWith("a");
  machine.directories.push({ ...machineWith("removed").directories[0], path: "/other" });
  expect(() => refuseIfGivenUp(machine, saying(["a"]))).toThrow(
    expect.objectContaining({ details: { hint: expect.stringMatching(/empty \/data$/) } }),
  );
});

test("a surviving machine is not given up because one of its disks is", () => {
  const nodes = ["node1", "node1", "node2", "node2", "node3", "node3"].map((host, at) => ({
    number: at + 1,
    grpc: `${host}:${7001 + at}`,
    diskId: `disk${at + 1}`,
  }));
  const plan = { survivor: { address: "node1:7000" }, lostNodes: [1, 2, 3, 5, 6] };
  expect(disksOfLostMachines({ nodes }, plan)).toEqual(["disk5", "disk6"]);
});

test("other machines run, and pass on the list of their own cluster", () => {
  for (const machine of [machineWith("new"), machineWith(undefined)]) {
    refuseIfGivenUp(machine, saying(["new"], "other"));
    refuseIfGivenUp(machine, saying(["a"]));
    expect(machine.record.givenUp).toEqual(["a"]);
  }
});
