/**
 * Clients that others wrote. Each signs requests, sends bodies and checks answers in its own way. The programs beside this file
 * use them. Each program has a bucket with its name.
 */
import { afterAll, beforeAll, describe, test } from "bun:test";
import { join } from "node:path";
import { LONG } from "../../../support/long.ts";
import { Endpoint } from "./endpoint.ts";
import { installClients } from "./install.ts";

const PROGRAMS = [
  ...["aws.sh", "minio-client.sh", "rclone.sh", "restic.sh", "s3cmd.sh"],
  ...["arrow.py", "delta.py", "duck.py", "minio-streams.py", "s3fs-files.py"],
];

describe.if(LONG).each(["healthy", "failing"])("on a %s cluster", (state) => {
  let endpoint: Endpoint;
  beforeAll(async () => {
    await installClients();
    endpoint = await Endpoint.start({ failing: state === "failing" });
  });
  afterAll(() => endpoint?.[Symbol.asyncDispose]());

  test.each(PROGRAMS)("%s finds everything as it should be", async (program) => {
    await endpoint.sdk.createBucket({ Bucket: program.replace(/\..*/, "") });
    await endpoint.run(join(import.meta.dir, program));
  });
});
