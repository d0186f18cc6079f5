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
    store.start("backup", "--to", "s3://backups/store", "--init", "--endpoint-url", new URL(url).origin).exited;
  await ok(store, "PUT", "inbox");
  await ok(store, "PUT", "inbox/a", { body: Buffer.from("content") });
  const moving = site.hold(BEFORE_READING, async () => {
    await ok(store, "PUT", "done");
    await ok(store, "PUT", "done/a", { headers: { "x-amz-copy-source": "/inbox/a" } });
    await ok(store, "DELETE", "inbox/a");
    await store.qdfs("purge", "/inbox", "--trash");
  });
  // The purge takes the file of the run's moment away, so the generation is saved, but not as of one moment.
  expect((await Promise.all([backUp(site.target), moving]))[0]).toBe(13);
  await other.qdfs("restore-backup", "--from", site.target);
  expect((await other.qdfs("cat", "/done/a")).stdout).toBe("content");

  expect(await backUp(other.endpoint)).toBe(0);
  const report = await store.start("doctor").stdout.text();
  for (const name of ["s3://backups/store", `${other.endpoint}/backups/store`])
    expect(report).toContain(`backup to ${name}: the last success`);
});
