/** Machines that back up to MinIO through a proxy, at which a test can hold a run. */
import { expect } from "bun:test";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { endWithThisProcess } from "../../../src/tools/children.ts";
import { startMinio } from "../../frontends/s3/minio/server.ts";
import { ok } from "../../host/minio/answers.ts";
import { builtBinary } from "../../support/harness.ts";
import { launch, ROOT_KEY } from "../../support/qdfs-server.ts";

/** A run looks for the lists of interrupted runs after it has chosen its moment, and before it reads any file. */
export const BEFORE_READING = /^GET \S*prefix=store%2Flists%2F/;

export async function openBusySite(newDir: () => string) {
  const minio = await startMinio(newDir(), ROOT_KEY);
  await ok(minio, "PUT", "backups");
  const holds = new Map<RegExp, () => Promise<void>>();
  async function* holding(chunks: AsyncIterable<Buffer>) {
    for await (const chunk of chunks) {
      for (const [request, work] of holds)
        if (request.test(chunk.toString("latin1", 0, 500)) && holds.delete(request)) await work();
      yield chunk;
    }
  }
  const proxy = createServer({ noDelay: true }, (client) => {
    const server = connect({ host: "127.0.0.1", port: Number(new URL(minio.endpoint).port), noDelay: true });
    server.pipe(client);
    pipeline(client, holding, server).catch(() => client.destroy()); // some runs are killed
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  const shared = {
    AWS_ACCESS_KEY_ID: ROOT_KEY.accessKey,
    AWS_SECRET_ACCESS_KEY: ROOT_KEY.secretKey,
    AWS_EC2_METADATA_DISABLED: "true",
    QDFS_BACKUP_KEY_FILE: join(newDir(), "key"),
  };
  const machines: AsyncDisposable[] = [];
  return {
    target: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}/backups/store`,
    /** Holds the next matching request until `work` has ended, and returns its result. */
    hold: <Result>(request: RegExp, work: () => Promise<Result>) =>
      new Promise<Result>((resolve, reject) => holds.set(request, () => work().then(resolve, reject))),
    async newMachine() {
      const server = await launch(newDir());
      machines.push(server);
      const env = { ...shared, HOME: newDir(), QDFS_SUPERNODE: (await server.ready).supernode };
      const start = (...args: string[]) => {
        const child = Bun.spawn([builtBinary(), ...args], { env, stdout: "pipe", stderr: "pipe" });
        endWithThisProcess(child);
        return child;
      };
      const qdfs = async (...args: string[]) => {
        const child = start(...args);
        const [stdout, stderr] = await Promise.all([child.stdout.text(), child.stderr.text()]);
        expect(await child.exited, `qdfs ${args.join(" ")}: ${stdout}${stderr}`).toBe(0);
        return { stdout, stderr };
      };
      const rows = async (...args: string[]) => Bun.JSONL.parse((await qdfs(...args, "--json")).stdout);
      return { ...server, env: { ...shared, AWS_ENDPOINT_URL: server.endpoint }, start, qdfs, rows };
    },
    async [Symbol.asyncDispose]() {
      proxy.close();
      await Promise.all([...machines, minio].map((server) => server[Symbol.asyncDispose]()));
    },
  };
}
