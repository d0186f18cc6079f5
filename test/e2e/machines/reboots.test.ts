/** The steps of docs/operations/runbooks.md for rebooting the machines of a cluster, on machines in namespaces. */
import { expect, test } from "bun:test";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { until } from "../../support/harness.ts";
import { BUCKET, statusOf } from "../machine-objects.ts";
import { startedCluster, type } from "../machine-runbooks.ts";
import { type TestMachine, TestNetwork, WITH_MACHINES } from "../machines.ts";

useFewPartitions();

const isHealthy = async (machine: TestMachine): Promise<boolean> => (await machine.run(["doctor"])).exit === 0;

test.if(WITH_MACHINES)("machines that reboot one by one keep serving, and the check refuses a second one", async () => {
  await using network = await TestNetwork.create(3);
  const args = [...network.list(3), "--bucket", BUCKET];
  const { objects } = await startedCluster(network, args);
  await until(() => isHealthy(network.machines[0]), "the new cluster is healthy");
  for (const machine of network.machines) {
    const others = network.machines.filter((other) => other !== machine);
    await type(machine, "may-reboot", { node1: machine.name });
    await machine.stop();
    await machine.crash(); // for the new boot ID
    for (const other of others) {
      await objects.putSome(other);
      expect(await other.ok(["ls", `/${BUCKET}`])).toContain("object-1");
      expect(await isHealthy(other)).toBe(false);
      expect(await statusOf(`${other.s3}/minio/health/cluster?maintenance=true`)).toBe(412);
    }
    await objects.compare(others[0]);
    await machine.start(args).ready;
    await until(() => isHealthy(machine), `${machine.name} is back`);
  }
  await objects.compare(network.machines[2]);
});
