/** The sender for MQTT, with Mosquitto. */
import { beforeAll, describe, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { MQTT } from "../../../../src/frontends/s3/notifications/senders/mqtt.ts";
import type { Broker } from "../../../../src/tools/brokers/broker.ts";
import { MQTT as BROKER, startMosquitto } from "../../../../src/tools/brokers/mqtt.ts";
import { makeCertificate } from "../../../../src/tools/brokers/server-process.ts";
import { freePort } from "../../../../src/tools/free-port.ts";
import { hasBroker } from "../../../support/brokers.ts";
import { until } from "../../../support/patience.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";
import { largeMessage, messageOf, open, outcomeOf, outcomeWith } from "./direct.ts";

const newDir = temporaryDirs();
/** Mosquitto's acknowledgement of a connection in MQTT 3.1.1, with the code for another version of the protocol. */
const OTHER_VERSION = Buffer.from([0x20, 2, 0, 1]);

async function expectDelivery(broker: Broker, more: Record<string, string>): Promise<void> {
  await using sender = await open(MQTT, { ...broker.settings, ...more });
  const messages = Array.from({ length: 200 }, (_, index) => messageOf(`b/${index}`));
  expect(new Set(await Promise.all(messages.map(sender.send)))).toEqual(new Set([undefined]));
  const got: string[] = [];
  await until(async () => got.push(...(await broker.take())) >= messages.length);
  expect(got).toEqual(messages.map(({ body }) => body));
}

describe.if(hasBroker(BROKER))("MQTT", () => {
  beforeAll(() => BROKER.install());

  test("messages arrive with QoS 2 within the broker's Receive Maximum, and over a WebSocket", async () => {
    await using broker = await startMosquitto(newDir(), undefined, "max_inflight_messages 3");
    await expectDelivery(broker, { QOS: "2" });
    await expectDelivery(broker, { BROKER: broker.webSocketUrl });
  });

  test.each(["says so", "hangs up"])("a broker without MQTT 5 that %s gets MQTT 3.1.1", async (how) => {
    await using broker = await startMosquitto(newDir());
    const [port, versions] = [await freePort(), [] as number[]];
    await using _old = createServer((client) =>
      client.once("data", (first: Buffer) => {
        versions.push(first[first.indexOf("MQTT") + 4]);
        if (versions.at(-1) === 5) return client.end(how === "says so" ? OTHER_VERSION : "");
        const server = connect(Number(new URL(broker.settings.BROKER).port), "127.0.0.1");
        server.write(first);
        for (const socket of [client, server]) socket.on("error", () => {});
        return client.pipe(server).pipe(client);
      }),
    ).listen(port, "127.0.0.1");
    await expectDelivery(broker, { BROKER: `tcp://127.0.0.1:${port}` });
    expect(versions).toEqual([5, 4]);
  });

  test("a forbidden topic and a wrong password are failures", async () => {
    const directory = newDir();
    writeFileSync(join(directory, "acl"), "user store\ntopic store/events\n");
    await using broker = await startMosquitto(directory, undefined, "acl_file acl");
    expect(await outcomeOf(MQTT, broker.settings)).toBe("accepted");
    expect(await outcomeOf(MQTT, { ...broker.settings, TOPIC: "other" })).toMatch(/^failed: .*Not authorized/);
    expect(await outcomeOf(MQTT, { ...broker.settings, PASSWORD: "wrong" })).toMatch(/^failed: .*Not authorized/);
  });

  test("only a message above the broker's Maximum Packet Size is refused", async () => {
    await using broker = await startMosquitto(newDir(), undefined, "max_packet_size 2000");
    await using sender = await open(MQTT, broker.settings);
    const outcomes = await Promise.all([1_000, 3_000, 1_000].map(largeMessage).map(sender.send));
    expect(outcomes).toEqual([undefined, { reason: "the message is too large" }, undefined]);
  });

  // Mosquitto also closes the connection, so only a message that is retried on its own is sure to get this answer.
  test("a message above a limit that Mosquitto does not announce is refused, too", async () => {
    await using broker = await startMosquitto(newDir(), undefined, "message_size_limit 2000");
    expect(await outcomeOf(MQTT, broker.settings, largeMessage(3_000))).toBe("the message is too large");
    expect(await outcomeOf(MQTT, broker.settings, largeMessage(1_000))).toBe("accepted");
  });

  test("TLS verifies the server, also for a WebSocket, and the library's variables show no password", async () => {
    const certificate = makeCertificate(newDir());
    await using broker = await startMosquitto(newDir(), certificate);
    const proxy = `socks5://127.0.0.1:${await freePort()}`;
    const variables = { NODE_EXTRA_CA_CERTS: certificate.certFile, DEBUG: "*", MQTTJS_SOCKS_PROXY: proxy };
    for (const url of [broker.settings.BROKER, broker.webSocketUrl]) {
      const settings = { ...broker.settings, BROKER: url };
      expect(await outcomeOf(MQTT, settings)).toStartWith("failed");
      const said = await outcomeWith(variables, "mqtt", settings);
      expect(said).toStartWith("accepted");
      expect(said).not.toContain("broker-secret");
    }
  });
});
