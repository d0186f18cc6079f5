/** Imports from real services. Those that are not on the PATH are installed from conda-forge. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdirSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import {
  CreateBucketCommand,
  DeleteObjectCommand,
  PutBucketVersioningCommand,
  PutObjectCommand,
  PutObjectTaggingCommand,
  S3Client,
} from "@aws-sdk/client-s3";
import { Upload } from "@aws-sdk/lib-storage";
import aws4 from "aws4";
import { forEachConcurrently } from "../../../../src/core/base/concurrency/parallel.ts";
import { endWithThisProcess } from "../../../../src/tools/children.ts";
import { freePort } from "../../../../src/tools/free-port.ts";
import type { LocalCluster } from "../../../../src/tools/local-cluster.ts";
import { runCommand } from "../../../../src/tools/run-command.ts";
import { bytesOf, PATIENCE_MS, scratch, startCluster, textOf, until } from "../../../support/harness.ts";
import { LONG } from "../../../support/long.ts";

const [KEY, SECRET, REGION] = [`GK${"1".repeat(24)}`, "2".repeat(64), "us-east-1"];

interface Service {
  readonly name: string;
  readonly program: string;
  readonly condaPackage: string;
  readonly hasVersions: boolean;
  /** The arguments of a server that keeps its files in `dir`, which is its working directory. */
  serve(port: number, dir: string): Promise<readonly string[]>;
  /** Commands that it needs once it runs. */
  setUp?(run: (...args: string[]) => Promise<string>): Promise<void>;
}

const SERVICES: readonly Service[] = [
  {
    name: "minio",
    program: "minio",
    condaPackage: "minio-server=2025.01.20.14.49.07",
    hasVersions: true,
    serve: async (port) => ["server", `--address=127.0.0.1:${port}`, "data"],
  },
  {
    name: "seaweedfs",
    program: "weed",
    condaPackage: "seaweedfs=4.18",
    hasVersions: true,
    serve: async (port, dir) => {
      const identity = { name: "test", credentials: [{ accessKey: KEY, secretKey: SECRET }], actions: ["Admin"] };
      writeFileSync(join(dir, "s3.json"), JSON.stringify({ identities: [identity] }));
      const flags = ["-ip=127.0.0.1", "-dir=.", "-master.telemetry=false", "-master.volumeSizeLimitMB=64", "-volume.max=50"];
      for (const role of ["master", "volume", "filer"])
        flags.push(`-${role}.port=${await freePort()}`, `-${role}.port.grpc=${await freePort()}`);
      const s3 = [`-s3.port=${port}`, `-s3.port.grpc=${await freePort()}`, "-s3.port.iceberg=0", "-s3.config=s3.json"];
      return ["server", ...flags, "-filer.localSocket=filer.sock", "-s3", ...s3, "-s3.localSocket=s3.sock"];
    },
  },
  {
    name: "garage",
    program: "garage",
    condaPackage: "garage=2.2.0",
    hasVersions: false,
    serve: async (port, dir) => {
      const rpc = `"127.0.0.1:${await freePort()}"`;
      const lines = [
        'metadata_dir = "meta"\ndata_dir = "data"\nreplication_factor = 1',
        `rpc_bind_addr = ${rpc}\nrpc_public_addr = ${rpc}\nrpc_secret = "${SECRET}"`,
        `[s3_api]\ns3_region = "${REGION}"\napi_bind_addr = "127.0.0.1:${port}"`,
      ];
      writeFileSync(join(dir, "garage.toml"), lines.join("\n"));
      return ["server"];
    },
    setUp: async (run) => {
      await until(() => run("status").catch(() => undefined), "Garage has started");
      await run("layout", "assign", "-z", "one", "-c", "1G", (await run("node", "id", "-q")).slice(0, 16));
      await run("layout", "apply", "--version", "1");
      await run("key", "import", "--yes", KEY, SECRET);
      await run("key", "allow", "--create-bucket", KEY);
    },
  },
  {
    name: "rclone",
    program: "rclone",
    condaPackage: "rclone=1.73.3", // Debian's cannot serve S3
    hasVersions: false,
    serve: async (port) => ["serve", "s3", `--addr=127.0.0.1:${port}`, `--auth-key=${KEY},${SECRET}`, "data"],
  },
];

/** Undefined: it cannot be installed. */
async function programOf({ name, program, condaPackage }: Service): Promise<string | undefined> {
  const prefix = join(process.env.XDG_CACHE_HOME ?? join(homedir(), ".cache"), "qdfs-s3-services", name);
  const find = () => Bun.which(program, { PATH: `${prefix}/bin${name === "rclone" ? "" : `:${process.env.PATH}`}` });
  const micromamba = Bun.which("micromamba");
  if (find() === null && micromamba !== null)
    await runCommand(micromamba, ["create", "-y", "-p", prefix, "-c", "conda-forge", condaPackage], { timeoutMs: PATIENCE_MS });
  if (find() === null) console.warn(`SKIPPED: ${name} is missing, and micromamba could not install it from conda-forge`);
  return find() ?? undefined;
}

/** Starts the service, and resolves when its empty bucket `old` accepts objects. */
async function start(service: Service, program: string, stack: AsyncDisposableStack) {
  const cwd = stack.use(scratch()).path;
  mkdirSync(join(cwd, "data"));
  const port = await freePort();
  const minio = { MINIO_ROOT_USER: KEY, MINIO_ROOT_PASSWORD: SECRET, MINIO_UPDATE: "off", MINIO_BROWSER: "off" };
  const env = { PATH: process.env.PATH, HOME: cwd, GARAGE_CONFIG_FILE: "garage.toml", ...minio };
  const server = Bun.spawn([program, ...(await service.serve(port, cwd))], { cwd, env, stdout: "ignore", stderr: "ignore" });
  endWithThisProcess(server);
  stack.defer(async () => {
    server.kill("SIGKILL");
    await server.exited;
  });
  await service.setUp?.(async (...args) => (await Bun.$`${program} ${args}`.cwd(cwd).env(env).quiet()).text());
  const endpoint = `http://127.0.0.1:${port}`;
  const client = new S3Client({
    endpoint,
    region: REGION,
    forcePathStyle: true,
    credentials: { accessKeyId: KEY, secretAccessKey: SECRET },
    requestChecksumCalculation: "WHEN_REQUIRED",
  });
  stack.defer(() => client.destroy());
  await until(() => client.send(new CreateBucketCommand({ Bucket: "old" })).catch(() => undefined), `${service.name} is ready`);
  // In its first 15 s, SeaweedFS accepts one put, and holds the next ones back. If several wait, some get an InternalError.
  const probe = { Bucket: "old", Key: "probe" };
  for (const Body of ["first", "second"])
    await until(
      () => client.send(new PutObjectCommand({ ...probe, Body })).catch(() => undefined),
      `${service.name} stores objects`,
    );
  await client.send(new DeleteObjectCommand(probe));
  return { client, endpoint };
}

let cluster: LocalCluster;
beforeAll(async () => {
  if (LONG) cluster = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1" });
});
afterAll(() => cluster?.stop());

/** Their byte order is not that of a walk through directories, and they need more than one page. */
const KEYS = [
  ...["report/2025.csv", "report-old/a", "report.txt", "a b+c%20d&e=ü?#.txt", "zeta", "gone"],
  ...Array.from({ length: 1_050 }, (_, index) => `many${["/", "-", "."][index % 3]}${index}`),
];

for (const service of SERVICES) {
  const program = LONG ? await programOf(service) : undefined;
  test.if(program !== undefined)(
    `an import from ${service.name} copies everything once, and deletes only what is gone`,
    async () => {
      await using stack = new AsyncDisposableStack();
      const { client, endpoint } = await start(service, program ?? "", stack);
      const put = (Key: string, Body: string, Bucket = "old") => client.send(new PutObjectCommand({ Bucket, Key, Body }));
      const remove = (Key: string, Bucket = "old") => client.send(new DeleteObjectCommand({ Bucket, Key }));
      const env = { AWS_ACCESS_KEY_ID: KEY, AWS_SECRET_ACCESS_KEY: SECRET, AWS_REGION: REGION, AWS_ENDPOINT_URL: endpoint };
      const imported = async (bucket: string) =>
        (
          await cluster.rows(["import", "--delete", `s3://${bucket}`, `/${service.name}-${bucket}`], {
            env,
            timeoutMs: PATIENCE_MS,
          })
        ).at(-1);
      const large = bytesOf(6 * 2 ** 20);
      await forEachConcurrently(KEYS, 8, async (key) => void (await put(key, key)));
      await put("empty", "");
      await new Upload({ client, params: { Bucket: "old", Key: "large", Body: large } }).done();

      expect(await imported("old")).toMatchObject({ copied: KEYS.length + 2, deleted: 0, failed: 0 });
      await remove("gone");
      await put("zeta", "ZETA");
      expect(await imported("old")).toMatchObject({ copied: 1, same: KEYS.length, deleted: 1, failed: 0 });
      const top = `/${service.name}-old`;
      for (const key of KEYS.slice(0, 4)) expect(await textOf(cluster, `${top}/${key}`)).toBe(key);
      expect((await cluster.ok(["cat", `${top}/large`])).stdout.equals(large)).toBe(true);
      expect(await cluster.rows(["trash", top])).toMatchObject([{ path: `${top}/gone` }]);
      if (!service.hasVersions) return;

      await client.send(new CreateBucketCommand({ Bucket: "kept" }));
      await client.send(new PutBucketVersioningCommand({ Bucket: "kept", VersioningConfiguration: { Status: "Enabled" } }));
      await forEachConcurrently(KEYS, 8, async (key) => void (await put(key, "one", "kept")));
      const changed = KEYS.slice(0, 4);
      for (const key of ["gone", ...changed]) await remove(key, "kept");
      for (const key of changed) await put(key, "two", "kept");
      expect(await imported("kept")).toMatchObject({ copied: KEYS.length + 9, failed: 0 });
      expect(await imported("kept")).toMatchObject({ copied: 0, same: KEYS.length, deleted: 0, failed: 0 });
      const kept = `/${service.name}-kept`;
      for (const key of changed)
        expect([await textOf(cluster, `${kept}/${key}@1`), await textOf(cluster, `${kept}/${key}@3`)]).toEqual(["one", "two"]);
      expect((await cluster.run(["cat", `${kept}/gone`])).exit).toBe(3);
    },
  );
}

/** The variables of a session of MinIO that may do everything but read the tags of this object. */
async function sessionWithoutTagsOf(endpoint: string, object: string): Promise<Record<string, string>> {
  const Statement = [
    { Effect: "Allow", Action: "s3:*", Resource: "arn:aws:s3:::*" },
    { Effect: "Deny", Action: "s3:GetObjectTagging", Resource: `arn:aws:s3:::${object}` },
  ];
  const Policy = JSON.stringify({ Version: "2012-10-17", Statement });
  const body = new URLSearchParams({ Action: "AssumeRole", Version: "2011-06-15", Policy }).toString();
  const request = { host: new URL(endpoint).host, method: "POST", service: "sts", region: REGION, body };
  const { headers } = aws4.sign(request, { accessKeyId: KEY, secretAccessKey: SECRET });
  const answer = await (await fetch(endpoint, { method: "POST", headers, body })).text();
  const field = (name: string): string => new RegExp(`<${name}>([^<]+)`).exec(answer)?.[1] ?? "";
  return {
    AWS_ACCESS_KEY_ID: field("AccessKeyId"),
    AWS_SECRET_ACCESS_KEY: field("SecretAccessKey"),
    AWS_SESSION_TOKEN: field("SessionToken"),
    AWS_REGION: REGION,
  };
}

const minio = LONG ? await programOf(SERVICES[0]) : undefined;
test.if(minio !== undefined)("a later import from MinIO fails if an object has new tags that its key may not read", async () => {
  await using stack = new AsyncDisposableStack();
  const { client, endpoint } = await start(SERVICES[0], minio ?? "", stack);
  for (const Key of ["first", "hidden"]) await client.send(new PutObjectCommand({ Bucket: "old", Key, Body: Key }));
  const command = ["import", `${endpoint}/old`, "/tagged"];
  const limited = { env: await sessionWithoutTagsOf(endpoint, "old/hidden"), timeoutMs: PATIENCE_MS };
  expect((await cluster.rows(command, limited)).at(-1)).toMatchObject({ copied: 2 });

  const Tagging = { TagSet: [{ Key: "keep", Value: "forever" }] };
  await client.send(new PutObjectTaggingCommand({ Bucket: "old", Key: "hidden", Tagging }));
  const refused = await cluster.run(command, limited);
  expect(refused.exit).toBeGreaterThan(0);
  expect(refused.stderr).toContain("hidden");

  const env = { AWS_ACCESS_KEY_ID: KEY, AWS_SECRET_ACCESS_KEY: SECRET, AWS_REGION: REGION };
  expect((await cluster.rows(command, { env, timeoutMs: PATIENCE_MS })).at(-1)).toMatchObject({ copied: 0, updated: 1 });
});
