/** The CPU time of what plain puts and gets leave out, beside MinIO. */
import { createHash, randomBytes, randomInt } from "node:crypto";
import { existsSync } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { formatCount, formatRoundSize } from "../../../core/base/units.ts";
import { KIB, MIB } from "../../../core/limits.ts";
import { CUSTOMER_ALGORITHM, CUSTOMER_KEY } from "../../../frontends/s3-protocol/customer-key.ts";
import { makeRepository, mountWith, shell, variablesOf } from "../client-programs.ts";
import { putObjects, valuesOf } from "../load.ts";
import { executableOf, MC, RCLONE } from "../programs.ts";
import { BUCKET, PREFIX, WEBHOOK_RULE, webhookVariables } from "../s3-client.ts";
import { type Section, say } from "../section.ts";
import { waitUntil } from "../store.ts";
import { MINIO } from "../stores/minio.ts";
import { makeCertificate } from "../stores/three-machines.ts";
import { compareWork, type Trial } from "../trial.ts";

const OBJECTS = `/${BUCKET}/${PREFIX}`;
const VERSIONING = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>";
/** No clock has to be advanced for a rule with a date in the past. */
const EXPIRY =
  "<LifecycleConfiguration><Rule><ID>all</ID><Status>Enabled</Status><Filter><Prefix>load/old/</Prefix></Filter>" +
  "<Expiration><Date>2020-01-01T00:00:00Z</Date></Expiration></Rule></LifecycleConfiguration>";
/** Expiry yields to clients, and a DataNode remembers their requests for this long. */
const LOAD_FADES_MS = 8_000;
const KEYS_PER_REQUEST = 1_000;
const discarded = { onDiscarded: () => {} };
const COMMON = { defaults: { rounds: 3 }, programs: [MINIO] };

/** Puts `count` objects, and then gets each of them twice. */
async function putsAndGets(
  { client, row, many }: Trial,
  kind: string,
  sizeBytes: number,
  count: number,
  headers = {},
): Promise<void> {
  const [size, inFlight, values] = [formatRoundSize(sizeBytes), sizeBytes > 4 * MIB ? 2 : 8, valuesOf(sizeBytes)];
  const pathOf = (index: number): string => `${OBJECTS}${kind}-${sizeBytes}/${index % many(count)}`;
  await row(`${kind}, put ${size}`, many(count), inFlight, async (index) => {
    const body = values.next();
    await client.send("PUT", pathOf(index), { body, headers });
    values.reuse(body);
  });
  await row(`${kind}, get ${size}`, 2 * many(count), inFlight, (at) => client.send("GET", pathOf(at), { headers, ...discarded }));
}

function keyHeaders(): Record<string, string> {
  const key = randomBytes(32);
  const md5 = createHash("md5").update(key).digest("base64");
  return { [CUSTOMER_ALGORITHM]: "AES256", [CUSTOMER_KEY]: key.toString("base64"), [`${CUSTOMER_KEY}-md5`]: md5 };
}

export const encryption: Section<"rounds"> = {
  ...COMMON,
  summary: "the CPU time of an encrypted store, of TLS and of SSE-C beside MinIO",
  async measure(scratch, settings) {
    const variables = { MINIO_KMS_SECRET_KEY: `key:${randomBytes(32).toString("base64")}`, MINIO_KMS_AUTO_ENCRYPTION: "on" };
    const atRest = async (trial: Trial): Promise<void> => {
      await putsAndGets(trial, "encrypted", 200 * KIB, 400);
      await putsAndGets(trial, "encrypted", 32 * MIB, 6);
    };
    const caBundle = makeCertificate(join(scratch.data, "certificates"), ["127.0.0.1"]);
    const overTls = async (trial: Trial): Promise<void> => {
      await putsAndGets(trial, "TLS", 4 * MIB, 50);
      await putsAndGets(trial, "SSE-C", 32 * MIB, 6, keyHeaders());
    };
    const works = [
      { run: atRest, options: { variables } },
      { run: overTls, options: { caBundle } },
    ];
    return [await compareWork(scratch, settings, works)];
  },
};

export const parts: Section<"rounds"> = {
  ...COMMON,
  summary: "the CPU time of multipart uploads and ranges beside MinIO",
  measure: async (scratch, settings) => [await compareWork(scratch, settings, [{ run: uploads }, { run: ranges }])],
};

async function uploads({ client, row, many }: Trial): Promise<void> {
  const uploadId = /<UploadId>([^<]+)/.exec((await client.send("POST", `${OBJECTS}parts?uploads=`)).text)?.[1];
  await row("a part of 16 KiB", many(500), 8, (index) =>
    client.send("PUT", `${OBJECTS}parts?partNumber=${index + 1}&uploadId=${uploadId}`, { body: valuesOf(16 * KIB).next() }),
  );
  const upload = (sizeBytes: number) => (index: number) =>
    client.putInParts(`${sizeBytes}/${index}`, valuesOf(sizeBytes).next(), 5 * MIB);
  await row("an upload with one part of 10 KiB", many(200), 8, upload(10 * KIB));
  await row("an upload with 3 parts of 5 MiB", many(10), 2, upload(15 * MIB));
}

async function ranges({ client, row, many }: Trial): Promise<void> {
  const totalBytes = 64 * MIB;
  await client.putInParts("parts", valuesOf(totalBytes).next(), 8 * MIB);
  await client.put("single", valuesOf(totalBytes).next());
  const range = (key: string, sizeBytes: number) => () => {
    const from = randomInt(totalBytes - sizeBytes);
    return client.send("GET", OBJECTS + key, { headers: { range: `bytes=${from}-${from + sizeBytes - 1}` }, ...discarded });
  };
  await row("a range of 1 MiB of an object in parts", many(500), 8, range("parts", MIB));
  await row("a range of 8 MiB of an object in parts", many(100), 4, range("parts", 8 * MIB));
  await row("a range of 1 MiB of a single put", many(500), 8, range("single", MIB));
}

export const metadata: Section<"rounds"> = {
  ...COMMON,
  summary: "the CPU time of versions and buckets, and the delay of a webhook, beside MinIO",
  async measure(scratch, settings) {
    const heard: string[] = [];
    const fetch = async (request: Request): Promise<Response> => {
      heard.push(await request.text());
      return new Response();
    };
    const receiver = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch });
    scratch.cleanup.defer(() => receiver.stop(true));
    const webhook = async ({ client, row, many }: Trial): Promise<void> => {
      const putAndWait = async (): Promise<void> => {
        const key = randomBytes(8).toString("hex");
        await client.put(key, new Uint8Array(1));
        await waitUntil("the webhook", 1, () => heard.some((text) => text.includes(key)));
      };
      await client.send("PUT", `/${BUCKET}?notification=`, { body: WEBHOOK_RULE });
      await putAndWait();
      await row("a put until its webhook has arrived", many(50), 1, putAndWait);
    };
    const works = [
      { run: (trial: Trial) => versions(trial).then(() => buckets(trial)) },
      // A server with a webhook regularly reads the settings of all buckets, which would count in the other rows.
      { run: webhook, options: { variables: webhookVariables(receiver.url.href) } },
    ];
    return [await compareWork(scratch, settings, works)];
  },
};

async function versions({ client, row, many }: Trial): Promise<void> {
  await client.send("PUT", "/versions");
  await client.send("PUT", "/versions?versioning=", { body: VERSIONING });
  const objects: string[] = [];
  await forEachConcurrently(Array(many(2_000)).keys(), 4, async () => {
    const { headers } = await client.send("PUT", "/versions/key", { body: valuesOf(100).next() });
    objects.push(`<Object><Key>key</Key><VersionId>${headers["x-amz-version-id"]}</VersionId></Object>`);
  });
  const all = `${formatCount(objects.length)} versions of one key`;
  await row(`ListObjectVersions of ${all}`, many(10), 1, async () => {
    for (let marker = ""; ;) {
      const { text } = await client.send("GET", `/versions?versions=${marker}`);
      if (!text.includes("<IsTruncated>true")) return;
      marker = `&key-marker=key&version-id-marker=${/<NextVersionIdMarker>([^<]+)/.exec(text)?.[1]}`;
    }
  });
  await row(`DeleteObjects of ${all}`, 1, 1, async () => {
    while (objects.length > 0)
      await client.send("POST", "/versions?delete=", {
        body: `<Delete>${objects.splice(0, KEYS_PER_REQUEST).join("")}</Delete>`,
      });
  });
}

async function buckets({ client, row, many }: Trial): Promise<void> {
  await row("CreateBucket", many(1_000), 4, (index) => client.send("PUT", `/bucket-${index}`));
  await row(`ListBuckets of ${formatCount(many(1_000))}`, many(30), 1, () => client.send("GET", "/"));
  await row("DeleteBucket", many(200), 4, (index) => client.send("DELETE", `/bucket-${index}`));
}

export const expiry: Section<"rounds" | "objects"> = {
  ...COMMON,
  summary: "the expiry of objects by a new lifecycle rule beside MinIO",
  defaults: { rounds: 3, objects: 2_000 },
  async measure(scratch, settings) {
    const work = async ({ isQdfs, setup, client, row }: Trial): Promise<void> => {
      const minioFolder = join(setup.dataDir, "drive-1", OBJECTS, "old");
      const page = { prefix: `${PREFIX}old/`, "max-keys": isQdfs ? "1" : "1000" };
      const isEmpty = async () => (await client.listPage(page)).count === 0;
      await putObjects(client, { directory: "old", files: settings.objects }, KIB);
      if (isQdfs) await Bun.sleep(LOAD_FADES_MS);
      await row(`expiry of ${formatCount(settings.objects)} objects of 1 KiB`, 1, 1, async () => {
        await client.send("PUT", `/${BUCKET}?lifecycle=`, { body: EXPIRY });
        // A listing of MinIO hides the expired objects that it meets, and has some of them deleted in the background.
        await waitUntil("the expiry", 250, async () => (await isEmpty()) && !existsSync(minioFolder));
      });
      await client.send("DELETE", `/${BUCKET}?lifecycle=`);
      if (!(await isEmpty())) throw new Error("objects are back without the rule, so they had not been deleted");
    };
    return [await compareWork(scratch, settings, [{ run: work }])];
  },
};

export const clients: Section<"rounds"> = {
  ...COMMON,
  summary: "the CPU time of --grpc and of a mount beside mc and rclone, which needs FUSE and git",
  programs: [MINIO, MC, RCLONE],
  async measure(scratch, settings) {
    const inputs = join(scratch.data, "inputs");
    const largeBytes = (settings.quick ? 16 : 128) * MIB;
    await makeRepository(inputs, settings.quick ? 30 : 300);
    const [mc, rclone] = [await executableOf(MC, say), await executableOf(RCLONE, say)];
    const work = async ({ isQdfs, setup, client, variables, pids, row }: Trial): Promise<void> => {
      const env = { ...variablesOf(setup.logDir, client.address), ...variables, IN: inputs, OUT: setup.dataDir };
      const run = (script: string) => shell(script, { ...env, PROGRAM: isQdfs ? setup.executable : mc });
      const size = formatRoundSize(largeBytes);
      await client.putInParts("large/file", valuesOf(largeBytes).next(), 64 * MIB);
      const get = isQdfs ? `get --grpc -qr ${OBJECTS}large` : `mirror -q store${OBJECTS}large`;
      await row(`\`qdfs get --grpc -r\` or \`mc mirror\` of ${size}`, 2, 1, (at) => run(`"$PROGRAM" ${get} "$OUT/got-${at}"`));

      const rcloneFlags = ["--vfs-cache-mode", "writes", "--vfs-write-back", "0", "--cache-dir", "cache"];
      const argsOf = (point: string) =>
        isQdfs ? ["mount", `/${BUCKET}`, point, "--cache", "cache"] : ["mount", `store:${BUCKET}`, point, ...rcloneFlags];
      const { point, pid } = await mountWith(isQdfs ? setup : { ...setup, executable: rclone }, argsOf, env);
      pids.push(pid);
      await run(`git clone -q "file://$IN" "$OUT/point/clone"`);
      await row("`git status` on a mount", 1, 1, () => run(`git -C "$OUT/point/clone" status`));

      const etag = async () => (await client.send("HEAD", `${OBJECTS}large/file`)).headers.etag;
      const before = await etag();
      await row(`300 random writes of 4 KiB into ${size} on a mount`, 1, 1, async () => {
        await using file = await open(join(point, PREFIX, "large/file"), "r+");
        for (let done = 0; done < 300; done++)
          await file.write(randomBytes(4 * KIB), 0, 4 * KIB, 4 * KIB * randomInt(largeBytes / (4 * KIB)));
        await file.sync();
        await file.close();
        // rclone uploads the file after it has been closed.
        await waitUntil("the upload", 50, async () => (await etag()) !== before);
      });
    };
    return [await compareWork(scratch, settings, [{ run: work }])];
  },
};
