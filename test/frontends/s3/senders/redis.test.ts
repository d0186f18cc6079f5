/** The sender for Redis, with the real server. */
import { beforeAll, describe, expect, test } from "bun:test";
import { REDIS } from "../../../../src/frontends/s3/notifications/senders/redis.ts";
import { BROKER_PASSWORD } from "../../../../src/tools/brokers/broker.ts";
import { REDIS as BROKER, startRedis } from "../../../../src/tools/brokers/redis.ts";
import { hasBroker } from "../../../support/brokers.ts";
import { until } from "../../../support/patience.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";
import { messageOf, open, outcomeOf, outcomeWith } from "./direct.ts";

const newDir = temporaryDirs();

describe.if(hasBroker(BROKER))("Redis", () => {
  beforeAll(() => BROKER.install());

  test("a hash has the last event of each object, and only a deletion removes one", async () => {
    await using broker = await startRedis(newDir());
    await using sender = await open(REDIS, { ...broker.settings, KEY: "index", FORMAT: "" });
    const [odd, marker] = [messageOf("b/a\r\nFLUSHALL ü"), messageOf("b/marked", "s3:ObjectRemoved:DeleteMarkerCreated")];
    await Promise.all([odd, messageOf("b/marked"), messageOf("b/gone")].map(sender.send));
    await Promise.all([marker, messageOf("b/gone", "s3:ObjectRemoved:Delete")].map(sender.send));
    const fields = [odd, marker].map(({ key, record }) => [key, JSON.stringify({ Records: [record] })]);
    expect(await broker.ask("HGETALL", "index")).toEqual(Object.fromEntries(fields));
  });

  test("a user with few rights writes to the chosen database", async () => {
    await using broker = await startRedis(newDir());
    await broker.ask("ACL", "SETUSER", "a@b", "on", ">own", "~events", "+rpush", "+select");
    expect(await outcomeOf(REDIS, { ...broker.settings, USER: "a@b", PASSWORD: "own", DATABASE: "3" })).toBe("accepted");
    expect(await broker.ask("INFO", "keyspace")).toMatch(/^# Keyspace\s+db3:keys=1\S+\s*$/);
  });

  test("a wrong password, a key of another type and the end of the server are failures", async () => {
    await using broker = await startRedis(newDir());
    expect(await outcomeOf(REDIS, { ...broker.settings, PASSWORD: "wrong" })).toMatch(/^failed: .*WRONGPASS/);
    await using sender = await open(REDIS, broker.settings);
    await sender.send(messageOf("b/k"));
    expect(await outcomeOf(REDIS, { ...broker.settings, FORMAT: "namespace" })).toMatch(/^failed: .*WRONGTYPE/);
    await broker.stop();
    await until(() => sender.losses.length > 0);
    await broker.resume();
    await expect(sender.send(messageOf("b/late"))).rejects.toThrow();
    expect(await broker.take()).toHaveLength(1);
  });

  test("no password comes from the environment", async () => {
    await using broker = await startRedis(newDir());
    const url = `redis://:${encodeURIComponent(BROKER_PASSWORD)}@${broker.settings.ADDRESS}`;
    const outcome = await outcomeWith({ REDIS_URL: url, VALKEY_URL: url }, "redis", { ...broker.settings, PASSWORD: "" });
    expect(outcome).toMatch(/^failed: .*NOAUTH/);
  });
});
