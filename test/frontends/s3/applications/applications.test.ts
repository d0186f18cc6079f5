/**
 * Applications that prepare their own bucket, as they would on MinIO or at Amazon: with policies, ACLs, tags, temporary
 * credentials and signatures of version 2. Each program beside this file uses one of them on a secure, encrypted cluster.
 */
import { afterAll, beforeAll, describe, test } from "bun:test";
import { dirname, join } from "node:path";
import { LONG } from "../../../support/long.ts";
import { Endpoint } from "../clients/endpoint.ts";
import { installClients } from "../clients/install.ts";

const PROGRAMS = ["ansible.sh", "compose.sh", "django-files.py", "git-annex.sh", "opentofu.sh", "sessions.py", "spark.py"];

describe.if(LONG)("an application", () => {
  let endpoint: Endpoint;
  let installed: string;
  beforeAll(async () => {
    await installClients();
    installed = dirname(await installClients(import.meta.dir));
    endpoint = await Endpoint.start({ keyFlags: ["--role", "writer", "--policies", "--signature-v2"] });
  });
  afterAll(() => endpoint?.[Symbol.asyncDispose]());

  test.concurrent.each(PROGRAMS)("%s finds everything as it should be", async (program) => {
    await endpoint.run(join(import.meta.dir, program), { INSTALLED: installed });
  });
});
