/** Many NAS models run Linux 3.10. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { run } from "../../../src/tools/run-command.ts";
import { builtBinary, scratch } from "../../support/harness.ts";
import { launch } from "../../support/qdfs-server.ts";
import { S3Caller } from "../../support/s3-caller.ts";
import { Ledger } from "./ledger.ts";

/** The C library would find `rseq` before the filter is loaded, and abort when that call fails later. */
const WITHOUT_RSEQ = { GLIBC_TUNABLES: "glibc.pthread.rseq=0" };
const CAN_IMITATE = process.platform === "linux" && process.arch === "x64" && Bun.which("cc") !== null;
if (!CAN_IMITATE) process.stderr.write("\n*** SKIPPED: imitating an old kernel needs Linux on x64, and cc\n");

test.if(CAN_IMITATE)("a server stores objects, and starts after a crash, with only the system calls of Linux 3.10", async () => {
  using directory = scratch();
  const env = { LD_PRELOAD: join(directory.path, "old-kernel.so"), TMPDIR: directory.path, ...WITHOUT_RSEQ };
  run(["cc", "-shared", "-fPIC", "-o", env.LD_PRELOAD, join(import.meta.dir, "old-kernel.c")]);
  const start = () => launch(join(directory.path, "data"), [], builtBinary(), env);
  const ledger = new Ledger();
  await using first = await start();
  await first.ready;
  await ledger.createBucket(new S3Caller(first));
  await ledger.putSome(new S3Caller(first));
  await first.kill();
  await using second = await start();
  await second.ready;
  expect(await ledger.verify(new S3Caller(second))).toBe(10);
});
