/** A real MinIO compresses and encrypts objects. After the move, qdfs serves them, and answers requests for SSE-KMS alike. */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { parseXml } from "../../../src/frontends/s3-protocol/parse-xml.ts";
import { xml } from "../../../src/frontends/s3-protocol/xml.ts";
import { freePort } from "../../../src/tools/free-port.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import { startMinio } from "../../frontends/s3/minio/server.ts";
import { ServedS3 } from "../../frontends/s3/served.ts";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { builtBinary } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { launch, ROOT_KEY } from "../../support/qdfs-server.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { Deployment } from "./deployment.ts";
import { type Access, send } from "./requests.ts";

useFewPartitions();

const newDir = temporaryDirs();
const SSE = "x-amz-server-side-encryption";
const [KEY_ID, CONTEXT] = [`${SSE}-aws-kms-key-id`, `${SSE}-context`];
const KMS = { [SSE]: "aws:kms", [KEY_ID]: "my-key" };
const WAYS = {
  plain: {},
  aes: { [SSE]: "AES256" },
  kms: KMS,
  context: { ...KMS, [CONTEXT]: btoa('{"10":"a","9":"b","z":"c"}') },
};
const KEY = { MINIO_KMS_SECRET_KEY: `my-key:${Buffer.alloc(32, 1).toString("base64")}` };
/** MinIO compresses the objects whose names end with .txt. */
const VARIABLES = { ...KEY, MINIO_COMPRESSION_ENABLE: "on", MINIO_COMPRESSION_ALLOW_ENCRYPTION: "on" };

async function sendOk(...request: Parameters<typeof send>): ReturnType<typeof send> {
  const answer = await send(...request);
  expect(answer.status, `${request[2]} ${answer.bytes.subarray(0, 300)}`).toBe(200);
  return answer;
}

function defaultWith(KMSMasterKeyID: string): { query: string; body: string } {
  const Rule = { ApplyServerSideEncryptionByDefault: { SSEAlgorithm: "aws:kms", KMSMasterKeyID } };
  return { query: "encryption=", body: xml("ServerSideEncryptionConfiguration", { Rule }) };
}

const checksumOf = (body: Buffer) => ({ "x-amz-checksum-sha256": Bun.SHA256.hash(body, "base64") });

async function uploadParts(minio: Access, name: string, bodies: readonly Buffer[], headers: object): Promise<void> {
  const begun = await sendOk(minio, "POST", name, {
    query: "uploads=",
    headers: { ...headers, "x-amz-checksum-algorithm": "SHA256" },
  });
  const query = `uploadId=${parseXml(begun.text()).textOf("UploadId")}`;
  const Part = [];
  for (const [index, body] of bodies.entries()) {
    const PartNumber = 2 + 3 * index;
    const part = await sendOk(minio, "PUT", name, {
      query: `partNumber=${PartNumber}&${query}`,
      body,
      headers: checksumOf(body),
    });
    Part.push({ PartNumber, ETag: part.headers.get("etag"), ChecksumSHA256: Bun.SHA256.hash(body, "base64") });
  }
  await sendOk(minio, "POST", name, { query, body: xml("CompleteMultipartUpload", { Part }) });
}

type Descriptions = Record<string, Record<string, string>>;

/** Returns what qdfs should serve. */
async function fill(minio: Access, release = ""): Promise<Descriptions> {
  const text = Buffer.from(Array.from({ length: 900 }, (_, line) => `${line ** 3} ${"ab".repeat(line % 200)}\n`).join(""));
  const large = Buffer.concat([randomBytes(1_100_000), text, Buffer.alloc(4 << 20, "abc")]);
  const names: string[] = [];
  await sendOk(minio, "PUT", "vault");
  for (const [way, headers] of Object.entries(WAYS)) {
    const add = (key: string): string => names[names.push(`vault/${way}/${key}`) - 1];
    const bodies = { "folder/": Buffer.alloc(0), 'ü <&"\f.txt': text, "package.bin": randomBytes(65_536), "text.bin": text };
    for (const [key, body] of Object.entries({ ...bodies, "edited.txt": text, "zeros.txt": Buffer.alloc(2 << 20) }))
      await sendOk(minio, "PUT", add(key), { body, headers: { ...headers, ...checksumOf(body) } });
    await uploadParts(minio, add("parts.txt"), [large, text], headers);
    await uploadParts(minio, add("part.bin"), [text], headers);
    const from = (key: string) => ({
      ...headers,
      "x-amz-copy-source": `vault/${way}/${key}`,
      "x-amz-metadata-directive": "REPLACE",
    });
    await sendOk(minio, "PUT", add("copy.txt"), { headers: from("part.bin") });
    await sendOk(minio, "PUT", add("copy.bin"), { headers: from("edited.txt") });
    // The old release damages an unencrypted object here: it then serves the compressed bytes, under the old ETag.
    if (release !== "" && way === "plain") continue;
    await sendOk(minio, "PUT", `vault/${way}/edited.txt`, { headers: from("edited.txt") });
  }
  await sendOk(minio, "PUT", "vault", defaultWith("my-key"));
  const expected = await describeAll(minio, names);
  const composite = (...parts: Buffer[]): string =>
    `${Bun.SHA256.hash(Buffer.concat(parts.map((part) => new Bun.CryptoHasher("sha256").update(part).digest())), "base64")}-${parts.length}`;
  for (const [name, one] of Object.entries(expected)) {
    // The old release stores the checksum of a multipart upload, but its GET does not show it.
    if (name.includes("/part")) one["x-amz-checksum-sha256"] ??= name.endsWith(".txt") ? composite(large, text) : composite(text);
    one[SSE] ??= "AES256";
    if (one[SSE] === "aws:kms") one.etag = one.etag.replace(/^"(\w+)"$/, '"$1-1"');
  }
  return expected;
}

async function describeAll(server: Access, names: readonly string[]): Promise<Descriptions> {
  const all: Descriptions = {};
  for (const name of names) {
    const { bytes, headers } = await sendOk(server, "GET", name, { headers: { "x-amz-checksum-mode": "ENABLED" } });
    const shown = [...headers].filter(([header]) => /^etag|sha256|encryption|kms/.test(header));
    all[name] = { ...Object.fromEntries(shown), content: String(Bun.hash(bytes)) };
    if (name.endsWith("parts.txt"))
      all[name].firstPart = (await send(server, "HEAD", name, { query: "partNumber=1" })).headers.get("content-length");
  }
  return all;
}

// Without AES instructions, MinIO encrypts with ChaCha20.
test.if(LONG).each([
  ["", ""],
  ["2023.08.23", "cpu.aes=off"],
])("compressed and encrypted objects move in place from MinIO %s %s", async (release, GODEBUG) => {
  const home = newDir();
  const minio = await startMinio(home, { release, ...ROOT_KEY, variables: { ...VARIABLES, GODEBUG } });
  const expected = await fill(minio, release).finally(minio[Symbol.asyncDispose]);
  await using server = await launch(join(home, "drive"), [], builtBinary(), VARIABLES);
  await server.ready;
  expect(await describeAll(server, Object.keys(expected))).toEqual(expected);
  expect((await sendOk(server, "PUT", "vault/new", { body: "x" })).headers.get(SSE)).toBe("aws:kms");
});

test.if(LONG)("encrypted objects on four drives move only to encrypted disks, by import and in place", async () => {
  const deployment = new Deployment(newDir(), { pools: [4] });
  const minio = await deployment.start({ variables: VARIABLES });
  const expected = await fill(minio).finally(minio[Symbol.asyncDispose]);
  const importInto = ({ client }: ServedS3) =>
    runCommand(builtBinary(), ["import", "--supernode", client.map.supernodes[0], ...deployment.volumes], {
      env: { HOME: newDir(), ...KEY },
    });
  await using plain = await ServedS3.start();
  expect(await importInto(plain)).toMatchObject({
    exit: 4,
    stderr: expect.stringContaining("encrypted, and the cluster is not"),
  });
  expect((await plain.send("HEAD", "/vault")).status).toBe(404);
  await using encrypted = await ServedS3.start({}, undefined, { isEncrypted: true });
  expect(await importInto(encrypted)).toMatchObject({ exit: 0 });
  expect(await describeAll(encrypted.gateway, Object.keys(expected))).toEqual(expected);

  const port = String(await freePort(Array.from({ length: 199 }, (_, index) => index + 1)));
  await using withoutKey = await launch(deployment.volumes[0], ["--port", port], builtBinary(), { HOME: newDir() });
  await expect(withoutKey.ready).rejects.toThrow("MINIO_KMS_SECRET_KEY");
  await using server = await launch(deployment.volumes[0], ["--port", port], builtBinary(), { HOME: newDir(), ...KEY });
  await server.ready;
  expect(await describeAll(server, Object.keys(expected))).toEqual(expected);
  expect((await sendOk(server, "PUT", "vault/new", { body: "x" })).headers.get(SSE)).toBe("aws:kms");
});

async function recordAnswers(server: Access): Promise<readonly string[]> {
  const answers: string[] = [];
  const record = async (method: string, name: string, options = {}): Promise<void> => {
    const { status, headers, text } = await send(server, method, name, options);
    const elements = text().match(/<(Code|SSEAlgorithm|KMSMasterKeyID)>[^<]*/g);
    answers.push(`${method} ${name} ${status} ${elements} ${[SSE, KEY_ID, CONTEXT].map((header) => headers.get(header))}`);
  };
  await record("PUT", "vault");
  const unusual = {
    noId: { [SSE]: "aws:kms" },
    onlyId: { [KEY_ID]: "my-key" },
    arn: { ...KMS, [KEY_ID]: "arn:aws:kms:my-key" },
    otherId: { ...KMS, [KEY_ID]: "other" },
    aesWithId: { ...KMS, ...WAYS.aes },
    badContext: { ...KMS, [CONTEXT]: "zz" },
  };
  for (const [name, headers] of Object.entries({ ...WAYS, ...unusual })) {
    await record("PUT", `vault/${name}`, { body: "x", headers });
    await record("GET", `vault/${name}`);
  }
  for (const keyId of ["other", "arn:aws:kms:my-key", "my-key"]) {
    await record("PUT", "vault", defaultWith(keyId));
    await record("GET", "vault", { query: "encryption=" });
  }
  return answers;
}

test.if(LONG)("with automatic encryption, qdfs answers as MinIO does", async () => {
  const variables = { ...KEY, MINIO_KMS_AUTO_ENCRYPTION: "on" };
  await using minio = await startMinio(newDir(), { variables });
  await using server = await launch(newDir(), [], builtBinary(), variables);
  await server.ready;
  expect(await recordAnswers(server)).toEqual(await recordAnswers(minio));
});
