import { afterAll, beforeAll, describe, expect, spyOn, test } from "bun:test";
import { readFileSync } from "node:fs";
import { getCACertificates, setDefaultCACertificates } from "node:tls";
import { KAFKA, partitionOf } from "../../../../src/frontends/s3/notifications/senders/kafka.ts";
import type { Certificate } from "../../../../src/tools/brokers/broker.ts";
import { KAFKA as FIXTURE, KAFKA_PARTITIONS, type KafkaBroker, startKafka } from "../../../../src/tools/brokers/kafka.ts";
import { makeCertificate } from "../../../../src/tools/brokers/server-process.ts";
import { freePort } from "../../../../src/tools/free-port.ts";
import { hasBroker } from "../../../support/brokers.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";
import { messageOf, open, outcomeOf, problemsOf, settingsOf } from "./direct.ts";

const newDirectory = temporaryDirs();

test("a key's partition is its FNV-1a hash as a signed number, without the sign", () => {
  // The published hashes of these texts are 0x811c9dc5, 0xe40c292c, 0xbf9cf968 and 0x39aaa18a.
  const partitions = ["", "a", "foobar", "fooba"].map((key) => partitionOf(Buffer.from(key), 2 ** 31));
  expect(partitions).toEqual([2 ** 32 - 0x811c9dc5, 2 ** 32 - 0xe40c292c, 2 ** 32 - 0xbf9cf968, 0x39aaa18a]);
});

test("a URL names the broker, the topic, TLS and the user", () => {
  const read = (url: string, secret = "") => settingsOf(KAFKA, KAFKA.fromUrl(new URL(url), secret));
  expect(read("kafka://[::1]/events")).toEqual({ brokers: ["[::1]"], topic: "events" });
  const secure = read("kafkas://a%40b@broker:9093/events", "secret");
  expect(secure).toMatchObject({
    tls: { skipsVerify: false },
    sasl: { mechanism: "plain", username: "a@b", password: "secret" },
  });
  expect(KAFKA.describe(secure)).toBe("the Kafka topic events at broker:9093");
});

test("all wrong settings are named at once, without their values", () => {
  const wrong = { BROKERS: "a:9092,user:secret@b", TOPIC: "a/b", SASL: "on", SASL_MECHANISM: "gssapi" };
  expect(problemsOf(KAFKA, { ...wrong, CLIENT_TLS_CERT: import.meta.path })).toEqual([
    "BROKERS must be a list of HOST:PORT, separated by commas",
    "TOPIC must have 1 to 249 letters, digits, ., - and _",
    "CLIENT_TLS_KEY must be set for a client certificate",
    "SASL_MECHANISM must be one of plain, sha256, sha512",
    "SASL_USERNAME must be set",
    "SASL_PASSWORD must be set",
  ]);
});

describe.if(hasBroker(FIXTURE))("a real Kafka", () => {
  let authorities: string[] = [];
  let broker: KafkaBroker;
  let certificate: Certificate;
  const outcome = (more: Record<string, string>) => outcomeOf(KAFKA, { ...broker.settings, ...more });
  const trust = (): void => setDefaultCACertificates([readFileSync(certificate.certFile, "utf8")]);
  beforeAll(async () => {
    authorities = getCACertificates("default");
    await FIXTURE.install();
    certificate = makeCertificate(newDirectory());
    broker = await startKafka(newDirectory(), certificate);
    trust();
  });
  afterAll(async () => {
    setDefaultCACertificates(authorities);
    await broker?.stop();
  });

  test("creates the topic, and has each message once, under its key and in its partition", async () => {
    await using sender = await open(KAFKA, { ...broker.settings, TOPIC: "new" });
    const messages = Array.from({ length: 200 }, (_, index) => messageOf(`ä +%2F/${index}`));
    expect(new Set(await Promise.all(messages.map(sender.send)))).toEqual(new Set([undefined]));
    const expected = messages.map(({ key, body }) => ({
      key,
      value: body,
      partition: partitionOf(Buffer.from(key), KAFKA_PARTITIONS),
    }));
    expect(await broker.records("new")).toEqual(expected.toSorted((a, b) => a.partition - b.partition));
  });

  test.each(["plain", "sha256", "sha512"])(
    "signs in with %s, and reports a wrong password without showing it",
    async (SASL_MECHANISM) => {
      expect(await outcome({ SASL_MECHANISM })).toBe("accepted");
      const failure = await outcome({ SASL_MECHANISM, SASL_PASSWORD: "wrong-secret" });
      expect(failure).toMatch(/^failed: .*SASL authentication failed/i);
      expect(failure).not.toContain("wrong-secret");
      expect(await broker.take()).toHaveLength(1);
    },
  );

  test("verifies the broker's certificate and its name, unless that is turned off", async () => {
    const BROKERS = broker.settings.BROKERS.replace("127.0.0.1", "localhost");
    expect(await outcome({ BROKERS })).toMatch(/^failed: .*does not match certificate/);
    setDefaultCACertificates(authorities);
    const outcomes = [await outcome({}), await outcome({ TLS_SKIP_VERIFY: "on" })];
    trust();
    expect(outcomes).toEqual([expect.stringMatching(/^failed: .*self.signed certificate/), "accepted"]);
    expect(await broker.take()).toHaveLength(1);
  });

  test("shows a client certificate to a listener that requires one", async () => {
    const mutual = { BROKERS: broker.mutualTlsAddress, SASL: "off" };
    expect(await outcome(mutual)).toStartWith("failed: ");
    expect(await outcome({ ...mutual, CLIENT_TLS_CERT: certificate.certFile, CLIENT_TLS_KEY: certificate.keyFile })).toBe(
      "accepted",
    );
    expect(await broker.take()).toHaveLength(1);
  });

  test("tries the next broker of the list, and says why none answers", async () => {
    const down = `127.0.0.1:${await freePort()}`;
    expect(await outcome({ BROKERS: `${down}, ${broker.settings.BROKERS}` })).toBe("accepted");
    expect(await outcome({ BROKERS: down })).toMatch(/^failed: .*ECONNREFUSED/);
    expect(await broker.take()).toHaveLength(1);
  });

  test("refuses only the message that is too large, and stores the others of its batch once", async () => {
    await broker.createTopic("small", { "max.message.bytes": "2000" });
    await using sender = await open(KAFKA, { ...broker.settings, TOPIC: "small" });
    const messages = Array.from({ length: 40 }, (_, index) =>
      messageOf(`${index}`, undefined, { filler: "x".repeat(index === 17 ? 3_000 : 200) }),
    );
    const refusals = await Promise.all(messages.map(sender.send));
    expect(refusals.flatMap((refusal, index) => (refusal ? [index] : []))).toEqual([17]);
    const stored = (await broker.records("small")).map(({ key }) => key);
    expect(stored.sort()).toEqual(messages.flatMap(({ key }, index) => (index === 17 ? [] : [key])).sort());
  });

  test("asks for the acknowledgement of all in-sync replicas", async () => {
    // One broker acknowledges alike for every setting, so the test looks at the request.
    const { Producer } = await import("@platformatic/kafka");
    using send = spyOn(Producer.prototype, "send");
    expect(await outcome({})).toBe("accepted");
    expect(send.mock.calls.map(([options]) => options.acks)).toEqual([-1]);
  });
});
