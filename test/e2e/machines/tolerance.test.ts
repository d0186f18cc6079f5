/** S3 clients meet the tolerance that a new store reports: as many disks as it names are taken away, and then one more. */
import { expect, test } from "bun:test";
import { Exit } from "../../../src/core/base/errors.ts";
import { formatTolerance } from "../../../src/core/views/tolerance.ts";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { until } from "../../support/harness.ts";
import { BUCKET, statusOf } from "../machine-objects.ts";
import { TestNetwork, WITH_MACHINES } from "../machines.ts";
import { SeveralDisks } from "./several-disks.ts";

useFewPartitions();

const ANNA = { accessKey: "anna", secretKey: "annas-password" };
/** With this many names, some are certain to be in a partition that has lost its quorum. */
const PROBES = 300;
/**
 * Replicas store that a value is chosen shortly after its put is acknowledged. Until then, the object counts as being written,
 * and two of four disks may be unable to read it after a crash.
 */
const MARKS_MS = 3_000;

/** Whether a put of one of many names is refused. */
async function refusesSomePut({ s3 }: SeveralDisks): Promise<boolean> {
  const stop = new AbortController();
  const refusal = async (number: number): Promise<void> => {
    const { status } = await s3.send("PUT", `/${BUCKET}/probe-${number}`, { body: "x", keepalive: false, signal: stop.signal });
    expect(status).toBe(503);
  };
  const refusals = Array.from({ length: PROBES }, (_, number) => refusal(number));
  return await Promise.any(refusals)
    .then(
      () => true,
      () => false,
    )
    .finally(() => stop.abort());
}

for (const disks of [3, 4, 5, 6, 7, 8, 9, 12])
  test.if(WITH_MACHINES)(`a new store on ${disks} disks tolerates the failures that it reports, and no more`, async () => {
    await using network = await TestNetwork.create(1);
    const store = await SeveralDisks.mount(network, disks);
    const { machine, objects, s3 } = store;
    const log = (await store.boot()).log();
    const [{ tolerance, code }] = await machine.rows(["storage"]);
    const { reads, writes, loss } = tolerance.disks;
    expect(Math.min(reads, loss)).toBe(disks < 4 ? 1 : disks < 7 ? 2 : disks < 9 ? 3 : 4);
    expect(log).toContain(formatTolerance(tolerance));
    for (const command of ["status", "storage", "quorum", "doctor"])
      expect((await machine.run([command])).stdout.toString().replaceAll(/\s+/g, " ")).toContain(formatTolerance(tolerance));
    await machine.ok(["user", "add", ANNA.accessKey, "--policy", "readonly", "--secret-key-file", "-"], {
      stdin: ANNA.secretKey,
    });
    await objects.putSome(machine);
    // Large objects must depend on their shards alone.
    if (code !== "copies") await machine.ok(["storage", "set", code, "--drop-copies-after", "0s", "--until-done"]);
    const health = (route: string) => statusOf(`${machine.s3}/minio/health/${route}`);

    // The first disks have the SuperNodes, so their loss is the worst case.
    for (let failed = 1; failed <= reads; failed++) {
      await Bun.sleep(MARKS_MS);
      await store.takeAway(failed);
      // A restart empties the gateway's caches of settings and users.
      if (failed === reads) await store.boot();
      await store.expectReadable();
      expect((await s3.as(ANNA).send("GET", `/${BUCKET}/object-2`, { keepalive: false })).status).toBe(200);
      await until(async () => (await machine.status()).tolerance.disks.reads === reads - failed, "the status counts the failure");
      const { exit, stdout, stderr } = await machine.run(["status"]);
      expect(exit, `${failed} failed: ${stdout}${stderr}`).toBe(failed <= writes ? Exit.DONE : Exit.UNAVAILABLE);
      expect(await health("cluster")).toBe(failed <= writes ? 200 : 503);
      if (failed <= writes) await objects.putSome(machine);
      else expect(await refusesSomePut(store)).toBe(true);
    }

    await store.takeAway(reads + 1);
    await until(async () => (await health("cluster/read")) === 503, "the check of reads fails");
    await until(async () => (await machine.run(["status"])).exit === Exit.UNAVAILABLE, "the status fails");
    const [listing, isRefused] = await Promise.all([s3.send("GET", `/${BUCKET}`, { keepalive: false }), refusesSomePut(store)]);
    expect([listing.status, isRefused]).toEqual([503, true]);
  });
