/** A file that changes its bucket during a run, and one name of a target at two services. */
import { expect, test } from "bun:test";
import { ok } from "../../host/minio/answers.ts";
import { LONG } from "../../support/long.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { BEFORE_READING, openBusySite } from "./busy-site.ts";

const newDir = temporaryDirs();

test.if(LONG)("a file that moves to a new bucket is restored, and a second service gets its own record", async () => {
  await using site = await openBusySite(newDir);
  const [store, other] = [await site.newMachine(), await site.newMachine()];
  const backUp = (url: string) =>
    store.qdfs("backup", "--to", "s3://backups/store", "--init", "--endpoint-url", new URL(url).origin);
  await ok(store, "PUT", "inbox");
  await ok(store, "PUT", "inbox/a", { body: Buffer.from("content") });
  const moving = site.hold(BEFORE_READING, async () => {
    await ok(store, "PUT", "done");
    await ok(store, "PUT", "done/a", { headers: { "x-amz-copy-source": "/inbox/a" } });
    await ok(store, "DELETE", "inbox/a");
    await store.qdfs("purge", "/inbox", "--trash");
  });
  await Promise.all([backUp(site.target), moving]);
  await other.qdfs("restore-backup", "--from", site.target);
  expect((await other.qdfs("cat", "/done/a")).stdout).toBe("content");

  await backUp(other.endpoint);
  const report = await store.start("doctor").stdout.text();
  for (const name of ["s3://backups/store", `${other.endpoint}/backups/store`])
    expect(report).toContain(`backup to ${name}: the last success`);
});
