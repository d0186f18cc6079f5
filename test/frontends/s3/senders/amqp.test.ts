import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { join } from "node:path";
import type { Channel, GetMessage } from "amqplib";
import { AMQP } from "../../../../src/frontends/s3/notifications/senders/amqp.ts";
import { type AmqpBroker, AMQP as FIXTURE, startRabbit } from "../../../../src/tools/brokers/amqp.ts";
import type { Certificate } from "../../../../src/tools/brokers/broker.ts";
import { makeCertificate } from "../../../../src/tools/brokers/server-process.ts";
import { run } from "../../../../src/tools/run-command.ts";
import { hasBroker } from "../../../support/brokers.ts";
import { until } from "../../../support/patience.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";
import { messageOf, open, outcomeOf, problemsOf, settingsOf } from "./direct.ts";

const newDirectory = temporaryDirs();

test("our own URL gives persistent and mandatory messages, and its description has no login", () => {
  const given = AMQP.fromUrl(new URL("amqps://a%40b@[::1]/shop%2F1"), "p@ss:/%41 #");
  const settings = settingsOf(AMQP, { ...given, EXCHANGE: "events" });
  expect(settings).toMatchObject({ persistent: true, mandatory: true, exchange: { durable: true } });
  expect(settings.server).toMatchObject({ hostname: "::1", username: "a@b", password: "p@ss:/%41 #", vhost: "shop%2F1" });
  expect(AMQP.describe(settings)).toBe("the AMQP exchange events at [::1]:5671");
});

test("messages are persistent unless DELIVERY_MODE is 1", () => {
  const read = (DELIVERY_MODE: string) => settingsOf(AMQP, { URL: "amqp://host", EXCHANGE: "events", DELIVERY_MODE });
  expect(["", "0", "1", "2"].map((mode) => read(mode).persistent)).toEqual([true, true, false, true]);
});

test("all wrong settings are named at once, without their values", () => {
  expect(problemsOf(AMQP, { URL: "amqp://user:se#cret@host", IMMEDIATE: "on", INTERNAL: "on", DELIVERY_MODE: "3" })).toEqual([
    expect.stringMatching(/^IMMEDIATE cannot be honoured/),
    expect.stringMatching(/^INTERNAL cannot be honoured/),
    "EXCHANGE must be set, unless the routing key names a queue",
    "URL must look like amqp://USER:PASSWORD@HOST:PORT/VHOST, with special characters encoded",
    "DELIVERY_MODE must be one of 0, 1, 2",
  ]);
  expect(
    problemsOf(AMQP, { URL: "amqps://host?cacertfile=/missing", EXCHANGE: "ä".repeat(128), CERTFILE: import.meta.path }),
  ).toEqual(["EXCHANGE must have at most 255 bytes", "URL has a cacertfile that names no file", "CERTFILE needs a keyfile, too"]);
});

describe.if(hasBroker(FIXTURE))("a real RabbitMQ", () => {
  let broker: AmqpBroker;
  let certificate: Certificate;
  let channel: Channel;
  const settings = (more: Record<string, string>): Record<string, string> => ({
    ...broker.settings,
    CACERTFILE: certificate.certFile,
    ...more,
  });
  const outcome = (more: Record<string, string>) => outcomeOf(AMQP, settings(more));
  const get = async (queue: string): Promise<GetMessage | undefined> => (await channel.get(queue, { noAck: true })) || undefined;
  beforeAll(async () => {
    await FIXTURE.install();
    certificate = makeCertificate(newDirectory());
    broker = await startRabbit(newDirectory(), certificate);
    channel = await broker.connection().createChannel();
  });
  afterAll(() => broker?.[Symbol.asyncDispose]());

  test("gets MinIO's exchange, properties and headers", async () => {
    await using sender = await open(AMQP, settings({ EXCHANGE: "new", EXCHANGE_TYPE: "direct", DURABLE: "off" }));
    // A declaration fails if the exchange exists with other options.
    await channel.checkExchange("new");
    await channel.assertExchange("new", "direct", { durable: false });
    await channel.bindQueue((await channel.assertQueue("bound")).queue, "new", broker.settings.ROUTING_KEY);
    const message = messageOf("ä");
    expect(await sender.send(message)).toBeUndefined();
    const { content, properties } = (await get("bound")) as GetMessage;
    expect(content.toString()).toBe(message.body);
    const headers = { "minio-bucket": "b", "minio-event": "s3:ObjectCreated:Put" };
    expect(properties).toMatchObject({ contentType: "application/json", deliveryMode: 2, headers });
  });

  test("an exchange without a type must exist, and one of another type is reported", async () => {
    expect(await outcome({ EXCHANGE_TYPE: "" })).toBe("accepted");
    expect(await outcome({ EXCHANGE_TYPE: "", EXCHANGE: "missing" })).toMatch(/^failed: .*no exchange 'missing'/);
    expect(await outcome({ EXCHANGE_TYPE: "fanout" })).toMatch(/^failed: .*inequivalent arg 'type'/);
  });

  test("a mandatory message that no queue takes is not delivered, although the broker confirms it", async () => {
    expect(await outcome({ ROUTING_KEY: "unbound" })).toMatch(/^failed: .*no queue is bound/);
    expect(await outcome({ ROUTING_KEY: "unbound", MANDATORY: "off" })).toBe("accepted");
  });

  test("an exchange that routes by headers refuses only the messages that it returns", async () => {
    await using sender = await open(AMQP, settings({ EXCHANGE: "by-event", EXCHANGE_TYPE: "headers" }));
    await channel.bindQueue((await channel.assertQueue("puts")).queue, "by-event", "", { "minio-event": "s3:ObjectCreated:Put" });
    const messages = [messageOf("a"), messageOf("b", "s3:ObjectRemoved:Delete"), messageOf("c")];
    expect((await Promise.all(messages.map(sender.send))).map(Boolean)).toEqual([false, true, false]);
  });

  test("a message that a full queue rejects is not delivered", async () => {
    await channel.assertQueue("short", { maxLength: 1, arguments: { "x-overflow": "reject-publish" } });
    const direct = { EXCHANGE: "", ROUTING_KEY: "short" };
    expect([await outcome(direct), await outcome(direct)]).toEqual(["accepted", expect.stringMatching(/^failed: .*nacked/)]);
  });

  test("a message for an exchange that has been deleted fails with the broker's reason", async () => {
    await using sender = await open(AMQP, settings({ EXCHANGE: "brief" }));
    await channel.deleteExchange("brief");
    await expect(sender.send(messageOf("a"))).rejects.toThrow("no exchange 'brief'");
    expect(sender.losses).not.toEqual([]);
  });

  test("signs in with a password or a client certificate, and verifies the broker", async () => {
    const file = join(newDirectory(), "client");
    const request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=store".split(" ");
    run([
      ...request,
      "-CA",
      certificate.certFile,
      "-CAkey",
      certificate.keyFile,
      "-keyout",
      `${file}.key`,
      "-out",
      `${file}.crt`,
    ]);
    const [URL, client] = [`amqps://127.0.0.1:${broker.port}`, `certfile=${file}.crt&keyfile=${file}.key`];
    expect(await outcome({ AUTH_MECHANISM: "amqplain" })).toBe("accepted");
    expect(await outcome({ URL: `${URL}?auth_mechanism=external&${client}` })).toBe("accepted");
    expect(await outcome({ URL: `${URL}?auth_mechanism=external` })).toMatch(/^failed: .*ACCESS.REFUSED/);
    const failure = await outcome({ URL: URL.replace("//", "//store:wrong-secret@") });
    expect(failure).toMatch(/^failed: .*ACCESS.REFUSED/);
    expect(failure).not.toContain("wrong-secret");
    expect(await outcome({ CACERTFILE: "" })).toMatch(/^failed: .*self.signed certificate/);
    expect(await outcome({ SERVER_NAME_INDICATION: "other.example" })).toMatch(/^failed: .*does not match certificate/);
  });

  test("closing drops the connection, and a stop of the broker is reported at once", async () => {
    const [closed, kept] = [await open(AMQP, settings({})), await open(AMQP, settings({}))];
    await closed[Symbol.asyncDispose]();
    await expect(closed.send(messageOf("late"))).rejects.toThrow();
    await broker.stop();
    await until(() => kept.losses.length > 0);
    await kept[Symbol.asyncDispose]();
  });
});
