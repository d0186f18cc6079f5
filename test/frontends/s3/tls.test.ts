/** An endpoint that speaks HTTPS, with a certificate that others renew. */
import { afterAll, expect, test } from "bun:test";
import { createPrivateKey, createPublicKey, X509Certificate } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "node:tls";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { readCertificate, watchCertificate } from "../../../src/adapters/transport/certificate-files.ts";
import { makeCaCertificate, makeServerCertificate } from "../../../src/core/access/certificates.ts";
import { newTlsKey, pemOf } from "../../../src/core/access/keys.ts";
import { until } from "../../support/patience.ts";
import { ServedS3 } from "./served.ts";

const dir = mkdtempSync(join(tmpdir(), "qdfs-tls-"));
afterAll(() => rmSync(dir, { recursive: true, force: true }));
const files = { cert: join(dir, "cert.pem"), key: join(dir, "key.pem") };

const clusterKey = newTlsKey();
const ca = await makeCaCertificate(clusterKey);

/** A certificate and its key. */
async function made(serial: string): Promise<readonly [cert: string, key: string]> {
  const key = newTlsKey();
  const cert = await makeServerCertificate({ clusterKey, ca, server: "dn-1", publicKey: createPublicKey(key), serial });
  return [cert, pemOf(key)];
}

const serialOf = (cert: string | Buffer) => new X509Certificate(cert).serialNumber;

/** The serial number of the certificate that a new connection gets. */
function served(endpoint: string): Promise<string> {
  const { hostname: host, port } = new URL(endpoint);
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port: Number(port), ca, servername: "dn-1.qdfs.internal" }, () => {
      resolve(serialOf(socket.getPeerCertificate().raw));
      socket.end();
    });
    socket.on("error", reject);
  });
}

function write([cert, key]: readonly [cert: string, key: string]): void {
  writeFileSync(files.cert, cert);
  writeFileSync(files.key, key);
}

async function lookThrice(runtime: FakeRuntime): Promise<void> {
  for (let look = 0; look < 3; look++) {
    runtime.advance(60_000);
    await until(() => runtime.waiting > 0);
  }
}

test("a renewed certificate is used once its key is there, too", async () => {
  const [first, second] = await Promise.all([made("0011"), made("0022")]);
  write([first[0], second[1]]);
  expect(() => readCertificate(files)).toThrow(`${files.key} is not the key of the certificate in ${files.cert}`);
  write(first);
  const runtime = new FakeRuntime();
  const used: string[] = [];
  const stop = watchCertificate(runtime, files, readCertificate(files), ({ cert }) => used.push(serialOf(cert)));
  await lookThrice(runtime);
  writeFileSync(files.cert, second[0]);
  await lookThrice(runtime);
  expect(used).toEqual([]);
  expect(runtime.lines.filter((line) => line.includes("cannot be renewed"))).toHaveLength(1);
  write(second);
  await lookThrice(runtime);
  expect(used).toEqual([serialOf(second[0])]);
  stop();
  expect(runtime.waiting).toBe(0);
});

test("a certificate file that does not answer blocks nothing, and is used once it does", async () => {
  const [first, second] = await Promise.all([made("0099"), made("00aa")]);
  write(second);
  const pipe = join(dir, "pipe.pem");
  Bun.spawnSync(["mkfifo", pipe]);
  const runtime = new FakeRuntime();
  const renewed = Promise.withResolvers<{ cert: string }>();
  const stop = watchCertificate(runtime, { ...files, cert: pipe }, { cert: first[0], key: first[1] }, renewed.resolve);
  runtime.advance(60_000);
  await Bun.spawn(["cp", files.cert, pipe]).exited;
  expect(serialOf((await renewed.promise).cert)).toBe(serialOf(second[0]));
  stop();
});

test("certificates and keys are read as people save them", async () => {
  const [cert, key] = (await made("0055")).map((pem) => `${pem.trimEnd()}\n`);
  write([`${cert}${ca}`, key]);
  const expected = readCertificate(files);
  const forms = [
    (pem) => `\ufeff${pem.replaceAll("\n", "\r\n")}`,
    (pem) => Buffer.from(`\ufeff${pem}`, "utf16le"),
    (pem) => `Bag Attributes\n${pem.replace(/^/gm, "    ")}`,
    (pem) => pem.replaceAll("\n", "\\n"),
    (pem) => pem.replaceAll("\n", ""),
    () => `${ca}\n${key}${cert}`,
  ];
  for (const form of forms) {
    write([form(`${cert}${ca}`), form(key)]);
    expect(readCertificate(files)).toEqual(expected);
  }
  write([new X509Certificate(cert).raw, createPrivateKey(key).export({ type: "sec1", format: "der" })]);
  expect(readCertificate(files)).toEqual({ cert, key: expected.key });
});

test("the refusal of a certificate or a key names the cause", async () => {
  const [cert, key] = await made("0066");
  const locked = (type) => createPrivateKey(key).export({ type, format: "pem", cipher: "aes-128-cbc", passphrase: "secret" });
  const cases = [
    [key, cert, "it has a private key, but no certificate; are --tls-cert and --tls-key swapped?"],
    [cert, cert, "it has a certificate, but no private key"],
    [`${cert}\n${ca.slice(0, 300)}`, key, "it is cut off"],
    [`${cert}\n${ca.slice(0, 8)}`, key, "it is cut off"],
    [`${cert}\n${ca.replace(/\n.{40}/, "\n")}`, key, "certificate 2 of 2 is damaged"],
    [cert, locked("pkcs8"), "the key has a passphrase"],
    [cert, locked("sec1"), "the key has a passphrase"],
    ["", key, "it is empty"],
    [btoa(cert), key, "base64 -d"],
    ["<html>", key, "it has no certificate in PEM or DER"],
    ["x".repeat(2 ** 20 + 1), key, "at most 1 MiB"],
  ];
  for (const [badCert, badKey, cause] of cases) {
    write([badCert, badKey]);
    expect(() => readCertificate(files)).toThrow(cause);
  }
});

test("a renewal that the server refuses ends nothing, and an expired certificate is warned of once", async () => {
  write(await made("0077"));
  const runtime = new FakeRuntime();
  const stop = watchCertificate(runtime, files, readCertificate(files), () => {
    throw new Error("refused by TLS");
  });
  write(await made("0088"));
  await lookThrice(runtime);
  runtime.wallSkewMs = 100 * 365 * 86_400_000;
  await lookThrice(runtime);
  stop();
  expect(runtime.lines).toEqual([expect.stringContaining("refused by TLS"), expect.stringContaining("it expired at 2049-12-31")]);
});

test("S3 clients use HTTPS, and new connections get a renewed certificate", async () => {
  const [first, second] = await Promise.all([made("0033"), made("0044")]);
  write(first);
  await using s3 = await ServedS3.start({ tls: files });
  const { endpoint } = s3.gateway;
  expect(endpoint).toStartWith("https://");
  const tls = { ca, serverName: "dn-1.qdfs.internal" };
  expect((await fetch(`${endpoint}/photos/a`, { tls })).status).toBe(403);
  expect(await served(endpoint)).toBe(serialOf(first[0]));
  write(second);
  while ((await served(endpoint)) !== serialOf(second[0])) await Bun.sleep(100);
});

test("policies see the TLS version of the connection", async () => {
  write(await made("0077"));
  await using s3 = await ServedS3.start({ tls: files });
  const { hostname, port } = new URL(s3.gateway.endpoint);
  const status = (maxVersion, method, path, body = "") => {
    const headers = s3.as(s3.gateway).sign(method, path, { body, signsBody: true });
    const head = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
    return new Promise((resolve, reject) => {
      const socket = connect({ host: hostname, port: Number(port), ca, servername: "dn-1.qdfs.internal", maxVersion });
      socket.on("error", reject).write(`${method} ${path} HTTP/1.1\r\n${head.join("")}\r\n${body}`);
      socket.once("data", (answer) => {
        resolve(String(answer).split(" ")[1]);
        socket.destroy();
      });
    });
  };
  const Condition = { NumericLessThan: { "s3:TlsVersion": 1.3 } };
  const Statement = { Effect: "Deny", Principal: "*", Action: "s3:ListBucket", Resource: "arn:aws:s3:::modern", Condition };
  await status("TLSv1.3", "PUT", "/modern");
  await status("TLSv1.3", "PUT", "/modern?policy", JSON.stringify({ Statement }));
  expect([await status("TLSv1.2", "GET", "/modern"), await status("TLSv1.3", "GET", "/modern")]).toEqual(["403", "200"]);
});

test("a gateway reports when the certificate expires, also in an open cluster", async () => {
  const pair = await made("0077");
  write(pair);
  const validUntilMs = Date.parse(new X509Certificate(pair[0]).validTo);
  await using s3 = await ServedS3.start({ tls: files });
  const answer = await fetch(`${s3.gateway.endpoint}/.metrics`, { tls: { ca, serverName: "dn-1.qdfs.internal" } });
  expect(await answer.text()).toContain(`qdfs_s3_certificate_expiry_timestamp_seconds ${validUntilMs / 1_000}\n`);
  await until(async () => (await s3.client.examine(0)).gatewayPorts[0]?.validUntilMs === validUntilMs, "it is reported");
});
