import { expect, test } from "bun:test";
import { MQTT } from "../../../../src/frontends/s3/notifications/senders/mqtt.ts";
import { NATS } from "../../../../src/frontends/s3/notifications/senders/nats.ts";
import { POSTGRESQL } from "../../../../src/frontends/s3/notifications/senders/postgresql.ts";
import { REDIS } from "../../../../src/frontends/s3/notifications/senders/redis.ts";
import { problemsOf, settingsOf } from "./direct.ts";

const KINDS = {
  nats: { kind: NATS, valid: { ADDRESS: "nats:4222", SUBJECT: "store.events" } },
  mqtt: { kind: MQTT, valid: { BROKER: "tcp://mqtt:1883", TOPIC: "store/events" } },
  redis: { kind: REDIS, valid: { ADDRESS: "redis:6379", KEY: "events" } },
  postgresql: { kind: POSTGRESQL, valid: { CONNECTION_STRING: "user=store", TABLE: "events" } },
};
const connectionIn = (text: string) => settingsOf(POSTGRESQL, { CONNECTION_STRING: text, TABLE: "t" }).connection;

test.each([
  ["nats", "ADDRESS", "store:hidden@nats:4222", "HOST:PORT"],
  ["nats", "SUBJECT", "a.*", "wildcards"],
  ["nats", "SUBJECT", "a 0\r\nPUB b", "spaces"],
  ["nats", "SUBJECT", "a..b", "words between dots"],
  ["nats", "STREAMING", "on", "NATS Streaming"],
  ["mqtt", "BROKER", "http://store:hidden@mqtt", "scheme"],
  ["mqtt", "TOPIC", "store/#", "wildcards"],
  ["mqtt", "QOS", "3", "one of"],
  ["redis", "ADDRESS", "redis://:hidden@redis", "HOST:PORT"],
  ["redis", "FORMAT", "list", "one of"],
  ["redis", "DATABASE", "first", "number"],
  ["postgresql", "TABLE", "events; DROP TABLE users", "must be a name"],
  ["postgresql", "TABLE", '"a"; --"', "must be a name"],
  ["postgresql", "CONNECTION_STRING", "user=a password='hidden", "pairs such as"],
  ["postgresql", "CONNECTION_STRING", "user=a password=very hidden", "pairs such as"],
  ["postgresql", "CONNECTION_STRING", "password=hidden", "must name a user"],
  ["postgresql", "CONNECTION_STRING", "user=a host=b,c", "one host"],
  ["postgresql", "CONNECTION_STRING", "user=a sslmode=hidden", "sslmode"],
  ["postgresql", "CONNECTION_STRING", "postgres://a:hidden@b?sslcrl=c", "does not support sslcrl"],
] as const)("%s refuses %s=%j by name, without its value", (name, setting, text, why) => {
  const { kind, valid } = KINDS[name];
  expect(problemsOf(kind, valid)).toEqual([]);
  const problems = problemsOf(kind, { ...valid, [setting]: text });
  expect(problems).toEqual([expect.stringMatching(`^${setting} .*${why}`)]);
  expect(problems[0]).not.toContain("hidden");
});

test.each(["Events", "store.events", '"My ""events"""', "größe_1$"])("%s is the name of a table", (TABLE) => {
  expect(problemsOf(POSTGRESQL, { ...KINDS.postgresql.valid, TABLE })).toEqual([]);
});

test("both forms of a connection string mean the same", () => {
  const pairs = String.raw`host=::1 port = 6432 user=a@b password='it\'s a\\b' dbname=d connect_timeout=5 search_path=s`;
  const expected = { host: "::1", port: 6432, user: "a@b", password: "it's a\\b", database: "d", sslMode: "require" };
  expect(connectionIn(pairs)).toMatchObject(expected);
  expect(connectionIn(pairs).session).toEqual({ search_path: "s" });
  expect(connectionIn("postgresql://a%40b:it's%20a%5Cb@[::1]:6432/d?search_path=s")).toEqual(connectionIn(pairs));
});

test("MQTT raises MinIO's default QoS to 1, and keeps the password of a URL out of its description", () => {
  const settings = settingsOf(MQTT, { BROKER: "wss://store:hidden%21@mqtt/path", TOPIC: "t", QOS: "0" });
  expect(settings).toEqual({ url: "wss://mqtt/path", topic: "t", qos: 1, username: "store", password: "hidden!" });
  expect(MQTT.describe(settings)).toBe("the MQTT topic t at mqtt");
});

test("our own URLs name the address, the user and the destination", () => {
  const read = (kind, url: string, more = {}) => settingsOf(kind, { ...kind.fromUrl(new URL(url), "a b&c"), ...more });
  expect(read(NATS, "nats://n/a.b")).toMatchObject({ address: "n:4222", subject: "a.b", login: { token: "a b&c" } });
  expect(read(NATS, "nats://u@n:1/a")).toMatchObject({ address: "n:1", login: { user: "u", pass: "a b&c" } });
  expect(read(MQTT, "mqtts://u@m/a/b")).toMatchObject({ url: "mqtts://m", topic: "a/b", username: "u", password: "a b&c" });
  expect(read(REDIS, "rediss://r/3", { KEY: "k" })).toMatchObject({ address: "r:6379", usesTls: true, database: 3 });
  expect(read(POSTGRESQL, "postgres://u@p/d", { TABLE: "t" })).toMatchObject({
    connection: { host: "p", port: 5432, user: "u", password: "a b&c", database: "d", sslMode: "verify-full" },
  });
});
