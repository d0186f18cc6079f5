/** `--wait` on real processes, while a DataNode restarts. */
import { expect, test } from "bun:test";
import { bytesOf, putText, startCluster } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

test.if(LONG)("commands wait for the DataNodes that they need, and the doctor reports the outage", async () => {
  await using cluster = await startCluster();
  await putText(cluster, "/bucket/old", "old");
  for (const index of [1, 2]) await cluster.node(index).stop("SIGKILL");
  const wait = ["--wait", "1h"];
  const waiting = Promise.all([
    cluster.ok(["cat", "/bucket/old", ...wait]),
    cluster.ok(["ls", "/bucket", ...wait]),
    cluster.ok(["put", "-", "/bucket/large", "--force", ...wait], { stdin: bytesOf(2 ** 21) }),
  ]);
  // Without --wait, the commands give up during this pause.
  const [doctor] = await Promise.all([cluster.run(["doctor", ...wait]), Bun.sleep(15_000)]);
  expect(doctor.stdout.toString()).toContain("cannot be read");
  expect(doctor.stdout.toString()).not.toMatch(/partition|\bphi\b/);
  await cluster.node(1).start();
  const [cat, ls] = await waiting;
  expect([cat.stdout.toString(), ls.stderr]).toEqual(["old", ""]);
});
