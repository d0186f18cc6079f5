/** The sender for NATS, with the real server. */
import { beforeAll, describe, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { jetstreamManager } from "@nats-io/jetstream";
import { nkeys } from "@nats-io/transport-node";
import { NATS } from "../../../../src/frontends/s3/notifications/senders/nats.ts";
import { NATS as BROKER, NATS_PROGRAM, startNats } from "../../../../src/tools/brokers/nats.ts";
import { makeCertificate, ServerProcess } from "../../../../src/tools/brokers/server-process.ts";
import { freePort } from "../../../../src/tools/free-port.ts";
import { hasBroker } from "../../../support/brokers.ts";
import { until } from "../../../support/patience.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";
import { largeMessage, messageOf, open, outcomeOf } from "./direct.ts";

const newDir = temporaryDirs();

async function serverWith(config: object) {
  const [directory, port] = [newDir(), await freePort()];
  writeFileSync(join(directory, "nats.conf"), JSON.stringify({ listen: `127.0.0.1:${port}`, ...config }, undefined, 2));
  const connect = async () => (await Bun.connect({ hostname: "127.0.0.1", port, socket: { data() {} } })).end();
  const server = new ServerProcess({ command: [NATS_PROGRAM, "-c", "nats.conf"], directory, connect });
  await server.start();
  return { settings: { ADDRESS: `127.0.0.1:${port}`, SUBJECT: "events" }, [Symbol.asyncDispose]: () => server.stop() };
}

function jwtOf(issuer, subject, nats: object): string {
  const encode = (value: object) => Buffer.from(JSON.stringify(value)).toString("base64url");
  const claims = { iat: 1, iss: issuer.getPublicKey(), sub: subject.getPublicKey(), nats: { version: 2, ...nats } };
  const signed = `${encode({ typ: "JWT", alg: "ed25519-nkey" })}.${encode(claims)}`;
  return `${signed}.${Buffer.from(issuer.sign(Buffer.from(signed))).toString("base64url")}`;
}

describe.if(hasBroker(BROKER))("NATS", () => {
  beforeAll(() => BROKER.install());

  test("subscribers get each message without JetStream, and the end of the server is reported", async () => {
    await using broker = await startNats(newDir());
    const got: string[] = [];
    broker.connection().subscribe("plain", { callback: (_, message) => void got.push(message.string()) });
    await broker.connection().flush();
    await using sender = await open(NATS, { ...broker.settings, SUBJECT: "plain", JETSTREAM: "off" });
    const messages = Array.from({ length: 200 }, (_, index) => messageOf(`b/${index}`));
    expect(new Set(await Promise.all(messages.map(sender.send)))).toEqual(new Set([undefined]));
    await until(() => got.length === messages.length);
    expect(got).toEqual(messages.map(({ body }) => body));
    await broker.stop();
    await until(() => sender.losses.length > 0);
    await expect(sender.send(messageOf("b/late"))).rejects.toThrow();
  });

  test("a missing stream and a wrong password are failures, and only a message that is too large is refused", async () => {
    await using broker = await startNats(newDir());
    expect(await outcomeOf(NATS, { ...broker.settings, SUBJECT: "other" })).toMatch(/^failed: .*no stream takes/);
    expect(await outcomeOf(NATS, { ...broker.settings, PASSWORD: "wrong" })).toMatch(/^failed: .*Authorization/);
    await (await jetstreamManager(broker.connection())).streams.update("EVENTS", { max_msg_size: 2_000 });
    await using sender = await open(NATS, broker.settings);
    const outcomes = await Promise.all([3_000, 2_000_000, 1_000].map(largeMessage).map(sender.send));
    expect(outcomes).toEqual([{ reason: "the message is too large" }, { reason: "the message is too large" }, undefined]);
  });

  test("a message that the user may not publish is a failure, although the server only drops it", async () => {
    const users = [{ user: "store", password: "secret", permissions: { publish: ["events"] } }];
    await using server = await serverWith({ authorization: { users } });
    const settings = { ...server.settings, USERNAME: "store", PASSWORD: "secret" };
    expect(await outcomeOf(NATS, settings)).toBe("accepted");
    expect(await outcomeOf(NATS, { ...settings, SUBJECT: "other" })).toMatch(/^failed: .*Permissions Violation/);
  });

  test("a token signs in, and TLS is not skipped if the server lacks it", async () => {
    await using server = await serverWith({ authorization: { token: "secret" } });
    expect(await outcomeOf(NATS, { ...server.settings, TOKEN: "secret" })).toBe("accepted");
    expect(await outcomeOf(NATS, { ...server.settings, TOKEN: "wrong" })).toMatch(/^failed: .*Authorization/);
    expect(await outcomeOf(NATS, { ...server.settings, TOKEN: "secret", TLS: "on" })).toMatch(/^failed: .*tls/);
  });

  test("a credentials file signs in", async () => {
    const [operator, account, user] = [nkeys.createOperator(), nkeys.createAccount(), nkeys.createUser()];
    const unlimited = { subs: -1, data: -1, payload: -1 };
    const accountJwt = jwtOf(operator, account, { type: "account", limits: { ...unlimited, conn: -1 } });
    await using server = await serverWith({
      operator: jwtOf(operator, operator, { type: "operator" }),
      resolver: "MEMORY",
      resolver_preload: { [account.getPublicKey()]: accountJwt },
    });
    const block = (name: string, text: string) => `-----BEGIN ${name}-----\n${text}\n------END ${name}------\n\n`;
    const file = join(newDir(), "user.creds");
    const jwt = block("NATS USER JWT", jwtOf(account, user, { type: "user", ...unlimited }));
    writeFileSync(file, jwt + block("USER NKEY SEED", Buffer.from(user.getSeed()).toString()));
    expect(await outcomeOf(NATS, { ...server.settings, USER_CREDENTIALS: file })).toBe("accepted");
    expect(await outcomeOf(NATS, server.settings)).toMatch(/^failed: .*Authorization/);
  });

  test("TLS verifies the server, and shows the client's certificate", async () => {
    const [own, client] = [makeCertificate(newDir()), makeCertificate(newDir())];
    const tls = { cert_file: own.certFile, key_file: own.keyFile, ca_file: client.certFile, verify: true };
    await using server = await serverWith({ tls });
    const settings = { ...server.settings, CLIENT_CERT: client.certFile, CLIENT_KEY: client.keyFile };
    expect(await outcomeOf(NATS, { ...settings, CERT_AUTHORITY: own.certFile })).toBe("accepted");
    expect(await outcomeOf(NATS, { ...settings, TLS_SKIP_VERIFY: "on" })).toBe("accepted");
    expect(await outcomeOf(NATS, settings)).toMatch(/^failed: .*self.signed/);
    expect(await outcomeOf(NATS, { ...server.settings, CERT_AUTHORITY: own.certFile })).toStartWith("failed");
  });
});
