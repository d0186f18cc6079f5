/** What `qdfs server` of a release has stored works after an upgrade, with mixed versions, and after a rollback. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { MinioWriter } from "../../host/minio/writer.ts";
import { builtBinary, until } from "../../support/harness.ts";
import {
  RELEASE_0_3_0,
  RELEASE_0_4_0,
  RELEASE_0_5_0,
  RELEASE_0_6_0,
  RELEASE_0_7_0,
  RELEASE_0_8_0,
  RELEASE_0_9_0,
  releaseOf,
} from "../../support/old-release.ts";
import { BUCKET, presign, StoredObjects, statusOf, untilSettled } from "../machine-objects.ts";
import { ROOT_ENV, ROOT_KEY, type TestMachine, TestNetwork, WITH_MACHINES } from "../machines.ts";

const MOVED_READER = { accessKey: "reader", secretKey: "reader-secret" };
const ADDED_WRITER = { accessKey: "writer", secretKey: "writer-secret" };

async function checkUsers(machine: TestMachine): Promise<void> {
  const put = (key) => statusOf(presign(machine, "by-user", "PUT", key), { method: "PUT", body: "x" });
  expect({
    read: await (await fetch(presign(machine, "moved", "GET", MOVED_READER), { keepalive: false })).text(),
    readerPuts: await put(MOVED_READER),
    writerPuts: await put(ADDED_WRITER),
    strangerReads: await statusOf(`${machine.s3}/${BUCKET}/moved`),
  }).toEqual({ read: "from MinIO", readerPuts: 403, writerPuts: 200, strangerReads: 403 });
}

async function storeLevel(machine: TestMachine): Promise<number> {
  return (await machine.rows(["status"]))[0].storeLevel;
}

test.if(WITH_MACHINES).each([
  { commit: RELEASE_0_3_0.commit, level: 2, mirrorLevel: 2 },
  { commit: RELEASE_0_4_0.commit, level: 2, mirrorLevel: 3 },
  { commit: RELEASE_0_5_0.commit, level: 2, mirrorLevel: 3 },
  { commit: RELEASE_0_6_0.commit, level: 2, mirrorLevel: 3 },
  // The migration from MinIO creates a bucket that drops leading slashes, and the mirror copies that setting.
  { commit: RELEASE_0_7_0.commit, level: 5, mirrorLevel: 5 },
  { commit: RELEASE_0_8_0.commit, level: 5, mirrorLevel: 5 },
  { commit: RELEASE_0_9_0.commit, level: 5, mirrorLevel: 5 },
])(
  "a moved volume, users, a list of machines and a mirror of $commit are upgraded, and can go back",
  async ({ commit, level, mirrorLevel }) => {
    const old = releaseOf(commit);
    await using network = await TestNetwork.create(4);
    const [node1, node2, node3, copy] = network.machines;
    const cluster = [node1, node2, node3];
    const directory = join(network.mount, "data1");
    const objects = new StoredObjects();
    const restart = async (machine: TestMachine, binary: string, args: readonly string[], env = ROOT_ENV) => {
      await machine.stop();
      machine.binary = binary;
      await machine.start(args, env).ready;
    };
    const mirrorWith = async (binary: string) => {
      const env = { ...ROOT_ENV, AWS_ACCESS_KEY_ID: ROOT_KEY.accessKey, AWS_SECRET_ACCESS_KEY: ROOT_KEY.secretKey };
      await restart(copy, binary, [directory, "--mirror", `http://node2:9000/${BUCKET}`], env);
      await objects.putSome(node2);
      await until(async () => (await copy.run(["mirror", "verify", BUCKET], { env })).exit === 0, "the copy is complete");
      await objects.compare(copy);
      expect(await copy.rows(["versions", `/${BUCKET}/moved`])).toHaveLength(1);
      expect(await storeLevel(copy)).toBe(mirrorLevel);
    };

    const minio = new MinioWriter(join(node1.disks, "data1"));
    minio.bucket(BUCKET);
    minio.object(`${BUCKET}/moved`, { body: "from MinIO" });
    minio.user(MOVED_READER.accessKey, "readonly");
    await restart(node1, old, [directory]);
    await node1.ok(["user", "add", ADDED_WRITER.accessKey, "--policy", "readwrite", "--secret-key-file", "-"], {
      stdin: ADDED_WRITER.secretKey,
    });
    for (const binary of [builtBinary(), old]) {
      await objects.putSome(node1);
      await restart(node1, binary, [directory]);
      await objects.compare(node1);
      await checkUsers(node1);
    }

    await Promise.all(cluster.map((machine) => restart(machine, old, network.list(3))));
    await untilSettled(node3, 3);
    await mirrorWith(old);
    for (const binary of [builtBinary(), old]) {
      for (const machine of cluster) {
        const writer = objects.keepWriting(cluster.filter((other) => other !== machine));
        await restart(machine, binary, network.list(3));
        await untilSettled(machine, 3);
        expect(await writer.stop()).toBeGreaterThan(0);
        await objects.compare(machine);
        for (const gateway of cluster) await checkUsers(gateway);
      }
      await mirrorWith(binary);
      expect(await storeLevel(node1)).toBe(level);
    }
  },
);
