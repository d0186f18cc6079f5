/**
 * Each client library goes through the life of a bucket with its default settings. `npm run test:search` installs the newest
 * versions instead of the pinned ones. QDFS_SDKS_MINIO=1 runs the programs against MinIO, which shows whose fault a failure is.
 */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { cpSync, existsSync, mkdirSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { ROOT } from "../../../../src/tools/repository.ts";
import { makeTree, scratch } from "../../../support/harness.ts";
import { LONG } from "../../../support/long.ts";
import { SEARCH } from "../../../support/seed.ts";
import { installClients } from "../clients/install.ts";
import { CLIENTS } from "./all-clients.ts";
import type { Client, InstalledClient } from "./client.ts";
import { installConda, output } from "./installing.ts";
import { BUCKET_PREFIX, IsolatedStore } from "./isolated-store.ts";
import { build } from "./jvm/build.ts";
import { SDK_2 } from "./jvm/clients.ts";
import { problemsIn } from "./verdict.ts";

const NEWEST = SEARCH;
const ON_MINIO = Boolean(process.env.QDFS_SDKS_MINIO);
const SETTINGS = [
  { title: "over HTTP", scheme: "http", isRestricted: false },
  { title: "over HTTPS", scheme: "https", isRestricted: false },
  { title: "as a restricted user of a secure cluster with a region", scheme: "https", isRestricted: true },
] as const;

// The newest versions are not kept, because a later run would take them for the newest.
const temporary = NEWEST ? scratch() : undefined;
afterAll(() => temporary?.[Symbol.dispose]());
const cache = temporary?.path ?? join(process.env.XDG_CACHE_HOME ?? join(homedir(), ".cache"), "qdfs-s3-sdks/pinned");
const installations = new Map<Client, Promise<InstalledClient>>();

function installOnce(client: Client): Promise<InstalledClient> {
  const installation = installations.get(client) ?? client.install({ cache, newest: NEWEST });
  installations.set(client, installation);
  return installation;
}

for (const { title, scheme, isRestricted } of SETTINGS) {
  describe.if(LONG)(title, () => {
    let store: IsolatedStore;
    beforeAll(async () => {
      mkdirSync(cache, { recursive: true });
      const mc = join(cache, "mc/bin/mc");
      if (!existsSync(mc)) await installConda(join(cache, "mc"), "minio-client=2025.08.13");
      const minio = ON_MINIO ? join(await installClients(join(import.meta.dir, "../minio")), "minio") : undefined;
      store = new IsolatedStore({ scheme, isRestricted, mc, minio });
      await store.start();
    });
    afterAll(() => store?.[Symbol.asyncDispose]());

    for (const client of CLIENTS.filter(({ isOnShortList }) => isOnShortList || !isRestricted)) {
      test(`${client.id} goes through the life of a bucket`, async () => {
        const installed = await installOnce(client);
        if (!NEWEST) expect(installed.version).toBe(client.version);
        const bucket = `${BUCKET_PREFIX}${client.id}`;
        if (client.lacks?.includes("create-bucket")) await store.administer("mb", `root/${bucket}`);
        const { exitCode, stdout, stderr } = await store.run(installed, bucket);
        const details = `${client.name} ${installed.version}\n${stderr.slice(-2_000)}\n${store.log.slice(-1_000)}`;
        expect({ exitCode, problems: problemsIn(stdout, client) }, details).toEqual({ exitCode: 0, problems: [] });
        // This fails unless the client has really emptied the bucket.
        if (client.lacks?.includes("delete-bucket")) await store.administer("rb", `root/${bucket}`);
      });
    }

    if (scheme === "http") {
      test("a Java program with the default SDK stores a real directory tree and reads it back", async () => {
        using dir = scratch();
        const [original, download] = [join(dir.path, "original"), join(dir.path, "download")];
        // These are more files than one page of a listing holds.
        for (const folder of ["src", "docs"]) cpSync(join(ROOT, folder), join(original, folder), { recursive: true });
        makeTree(join(original, "odd names"), 8);
        const { java } = await build(SDK_2, cache, NEWEST);
        const { exitCode, stderr } = await store.run({ command: [...java, "Tree", original, download] }, `${BUCKET_PREFIX}tree`);
        expect(exitCode, stderr).toBe(0);
        // The program stores only files.
        await output(["find", original, "-type", "d", "-empty", "-delete"]);
        expect(await output(["diff", "--recursive", "--brief", original, download])).toBe("");
      });
    }
  });
}
