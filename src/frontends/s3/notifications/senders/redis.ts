/** Writes each notification to Redis: to a hash with one field for each object, or to the end of a list. */

import { unescape as percentDecoded } from "node:querystring";
import { getCACertificates } from "node:tls";
import { isAddress } from "../../../../core/base/units.ts";
import type { Message, TargetKind } from "./sender.ts";

export interface RedisSettings {
  readonly address: string;
  readonly usesTls: boolean;
  readonly user: string;
  readonly password: string;
  readonly database: number;
  readonly key: string;
  readonly format: "namespace" | "access";
}

const PORT = 6379;

export const REDIS: TargetKind<RedisSettings> = {
  name: "redis",
  minioName: "REDIS",
  schemes: ["redis", "rediss"],
  ignored: [],
  refused: {},
  secrets: ["PASSWORD"],
  inFlightMax: 256,

  fromUrl: ({ protocol, hostname, port, pathname, username }, secret) => ({
    ADDRESS: `${hostname}:${port || PORT}`,
    TLS: protocol === "rediss:" ? "on" : "off",
    USER: percentDecoded(username),
    PASSWORD: secret,
    DATABASE: pathname.slice(1),
  }),

  settingsOf(reader) {
    const [address, database] = [reader.required("ADDRESS"), reader.text("DATABASE")];
    if (!isAddress(address)) reader.refuse("ADDRESS", "must be HOST:PORT");
    if (!/^\d{0,9}$/.test(database)) reader.refuse("DATABASE", "must be the number of a database");
    return {
      address: address.trim(),
      usesTls: reader.isOn("TLS"),
      user: reader.text("USER"),
      password: reader.text("PASSWORD"),
      database: Number(database),
      key: reader.required("KEY"),
      format: reader.oneOf("FORMAT", ["namespace", "access"]),
    };
  },

  describe: ({ key, address }) => `the Redis key ${key} at ${address}`,

  async open(settings, { signal, timeoutMs, lost }) {
    const { address, usesTls, user, password, database } = settings;
    const login = user + password === "" ? "" : `${encodeURIComponent(user)}:${encodeURIComponent(password)}@`;
    const client = new Bun.RedisClient(`${usesTls ? "rediss" : "redis"}://${login}${address}/${database}`, {
      autoReconnect: false,
      enableOfflineQueue: false,
      connectionTimeout: timeoutMs,
      ...(usesTls && { tls: { ca: getCACertificates("default"), rejectUnauthorized: true } }),
    });
    client.onclose = lost;
    const close = (): void => client.close();
    signal.addEventListener("abort", close);
    await client.connect().catch((error: unknown) => {
      close();
      throw error;
    });
    // The client pipelines concurrent commands. Every error concerns all of them, such as a full memory or a wrong type.
    return { send: (message) => client.send(...commandFor(message, settings)).then(() => undefined), close };
  },
};

function commandFor({ key: object, eventName, record }: Message, { key, format }: RedisSettings): [string, string[]] {
  if (format === "access") return ["RPUSH", [key, JSON.stringify([{ Event: [record], EventTime: record.eventTime }])]];
  if (eventName === "s3:ObjectRemoved:Delete") return ["HDEL", [key, object]];
  return ["HSET", [key, object, JSON.stringify({ Records: [record] })]];
}
