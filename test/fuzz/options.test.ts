/**
 * Options that a program may pass to the client library. Either they are refused before anything is sent, or they pass the wire
 * unchanged.
 */
import { describe, expect } from "bun:test";
import * as fc from "fast-check";
import type { Client } from "../../src/client/client.ts";
import type { PutOptions, ReadOptions, ReadResult } from "../../src/client/types.ts";
import { warmUpChecksums } from "../../src/core/base/checksum.ts";
import { collect } from "../client/fakes.ts";
import { MemoryCluster } from "../datanode/memory-cluster.ts";
import { fuzzing, outcomeOfPromise } from "./fuzz.ts";
import { anyText } from "./texts.ts";

/** In this time, every operation ends. */
const ENOUGH_MS = 500;

/** The cluster is secure, so this is the author of every change, whatever `by` says. */
const CLIENT = "client";

const fuzz = fuzzing(import.meta.path);
const number = fc.oneof(
  fc.nat(4),
  fc.integer(),
  fc.double(),
  fc.constantFrom(2 ** 32, 2 ** 53, 8.64e15, 1e17, -1, 0.5, Number.NaN, Number.POSITIVE_INFINITY),
);
/** Usually valid, so that later steps are reached, too. */
const mostly = <T>(good: fc.Arbitrary<T>, any: fc.Arbitrary<T>) =>
  fc.oneof({ weight: 6, arbitrary: good }, { weight: 1, arbitrary: any });
const path = fc.oneof({ weight: 3, arbitrary: fc.constantFrom("/a", "/b") }, { weight: 1, arbitrary: anyText });
const putOptions: fc.Arbitrary<PutOptions> = fc.record(
  {
    ifAbsent: fc.boolean(),
    ifVersion: fc.record(
      { version: mostly(fc.nat(3), number), random: mostly(fc.constant(""), anyText) },
      { requiredKeys: ["version"] },
    ),
    ack: mostly(fc.integer({ min: 1, max: 3 }), number),
    contentType: mostly(fc.string(), anyText),
    metadata: mostly(
      fc.dictionary(fc.string(), fc.string(), { maxKeys: 3, noNullPrototype: true }),
      fc.dictionary(anyText, anyText, { maxKeys: 3, noNullPrototype: true }),
    ),
    modifiedAtMs: mostly(fc.double({ min: -8.64e15, max: 8.64e15, noNaN: true }), number),
    mode: mostly(fc.nat(0o777), number),
    by: mostly(fc.string(), anyText),
    sizeHintBytes: number,
  },
  { requiredKeys: [] },
);
const readOptions: fc.Arbitrary<ReadOptions> = fc.record(
  { version: mostly(fc.nat(4), number), consistency: fc.constantFrom("strong" as const, "eventual" as const) },
  { requiredKeys: [] },
);

const operation = fc.oneof(
  fc.record({ do: fc.constant("put" as const), path, size: fc.constantFrom(0, 3, 2_000), options: putOptions }),
  fc.record({ do: fc.constantFrom("read" as const, "stat" as const), path, options: readOptions }),
  fc.record({
    do: fc.constant("get" as const),
    path,
    options: readOptions,
    range: fc.option(fc.record({ start: number, end: number }), { nil: undefined }),
  }),
  fc.record({ do: fc.constant("restore" as const), path, version: mostly(fc.nat(4), number), by: anyText }),
  fc.record({
    do: fc.constant("remove" as const),
    path,
    options: fc.record(
      { by: anyText, timeoutMs: mostly(fc.integer({ min: ENOUGH_MS, max: 60_000 }), number) },
      { requiredKeys: [] },
    ),
  }),
  fc.record({ do: fc.constantFrom("copy" as const, "move" as const), path, to: path, by: anyText }),
);
type Operation = typeof operation extends fc.Arbitrary<infer T> ? T : never;

const contentOf = (size: number) => Uint8Array.from({ length: size }, (_, at) => at + size);

async function run(client: Client, asked: Operation): Promise<unknown> {
  switch (asked.do) {
    case "put":
      return await client.put(asked.path, contentOf(asked.size), asked.options);
    case "read":
      return await client.read(asked.path, asked.options);
    case "stat":
      return await client.stat(asked.path, asked.options);
    case "get":
      return await collect((await client.get(asked.path, { ...asked.options, ...(asked.range && { range: asked.range }) })).body);
    case "restore":
      return await client.restore(asked.path, asked.version, { by: asked.by });
    case "remove":
      return await client.remove(asked.path, asked.options);
    case "copy":
      return await client.copy(asked.path, asked.to, { by: asked.by });
    case "move":
      return await client.move(asked.path, asked.to, { by: asked.by });
  }
}

/** The version that a restore, a copy or a move starts from. To restore version 0 is to restore the last one with content. */
async function sourceOf(client: Client, asked: Operation): Promise<ReadResult> {
  if (asked.do !== "restore") return await client.read(asked.path);
  const kept = (await client.versions(asked.path)).filter(({ tombstone }) => !tombstone).map(({ version }) => version);
  return await client.read(asked.path, { version: asked.version || Math.max(0, ...kept) });
}

/** Compares what a change that succeeded has stored with what was asked for. `before`: the version that it starts from. */
async function expectStored(client: Client, asked: Operation, before: ReadResult | undefined): Promise<void> {
  switch (asked.do) {
    case "put": {
      const { contentType = "", metadata = {}, mode = 0, modifiedAtMs } = asked.options;
      const { version, bytes } = await client.read(asked.path);
      expect([version.contentType, version.mode]).toEqual([contentType, mode + 0]);
      expect(new Map(Object.entries(version.metadata))).toEqual(new Map(Object.entries(metadata)));
      expect(version.by).toBe(CLIENT);
      // Times are whole milliseconds. Adding 0 turns -0 into 0.
      if (modifiedAtMs !== undefined) expect(version.modifiedAtMs + 0).toBe(Math.round(modifiedAtMs) + 0);
      expect(Buffer.from(bytes)).toEqual(Buffer.from(contentOf(asked.size)));
      return;
    }
    case "remove": {
      const [newest] = (await client.versions(asked.path)).toSorted((a, b) => b.version - a.version);
      expect(newest).toMatchObject({ tombstone: true, by: CLIENT });
      return;
    }
    case "restore":
    case "copy":
    case "move": {
      const { version, bytes } = await client.read(asked.do === "restore" ? asked.path : asked.to);
      const { contentType, metadata, mode } = before.version;
      expect(version).toMatchObject({ contentType, metadata, mode, by: CLIENT });
      expect(Buffer.from(bytes)).toEqual(Buffer.from(before.bytes));
    }
  }
}

describe("a client", () => {
  fuzz(
    "stores what it is asked to or says why not, and never leaves that open",
    fc.array(operation, { minLength: 1, maxLength: 8 }),
    async (operations) => {
      await warmUpChecksums(8); // failed uploads do not return their hashers
      const cluster = new MemoryCluster();
      const client = await cluster.client(CLIENT);
      await cluster.until(client.put("/b", contentOf(5), { contentType: "text/b", metadata: { b: "1" }, mode: 0o640 }));
      for (const asked of operations) {
        const before = await cluster.until(outcomeOfPromise(sourceOf(client, asked)));
        const outcome = await cluster.until(outcomeOfPromise(run(client, asked)));
        if ("code" in outcome) {
          const honest = ["BAD_PATH", "BAD_USAGE", "BAD_REQUEST", "NOT_FOUND", "ALREADY_EXISTS", "VERSION_DIFFERS"];
          const isHurried = asked.do === "remove" && (asked.options.timeoutMs ?? ENOUGH_MS) < ENOUGH_MS;
          expect(isHurried ? [...honest, "DEADLINE", "OUTCOME_UNKNOWN"] : honest).toContain(outcome.code);
        } else await cluster.until(expectStored(client, asked, before.value));
      }
      await cluster.until(client.put("/a", new Uint8Array(1)));
      expect(cluster.fatal).toEqual([]);
    },
    { runs: 15 },
  );
});
