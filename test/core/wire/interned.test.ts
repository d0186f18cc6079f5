/** Equal configurations are decoded and encoded only once. The result must be the same as without that. */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import protobuf from "protobufjs";
import { codecOf, mapCodec } from "../../../src/core/wire/codec.ts";
import type { ClusterMap, Configuration } from "../../../src/core/wire/generated/messages.ts";
import { INTERNED_MAX } from "../../../src/core/wire/interned.ts";
import { refusalOf } from "../../support/refusal.ts";
import { mapOf } from "../cluster/maps.ts";

const someConfiguration: fc.Arbitrary<Configuration> = fc.record({
  number: fc.nat(),
  sets: fc.array(
    fc.record({
      nodes: fc.array(fc.nat(), { maxLength: 40 }),
      w: fc.nat(9),
      r: fc.nat(9),
      since: fc.array(fc.nat(), { maxLength: 9 }),
    }),
    { maxLength: 3 },
  ),
  recovered: fc.boolean(),
});

const overTheNetwork = (map: ClusterMap): ClusterMap => mapCodec.decode(Buffer.from(mapCodec.encode(map)));

describe("a configuration within a map", () => {
  test("arrives as it was sent, whatever came before", async () => {
    await fc.assert(
      fc.property(fc.array(someConfiguration, { maxLength: 20 }), (partitions) => {
        expect(overTheNetwork({ ...mapOf(3, 64), partitions }).partitions).toEqual(partitions);
      }),
    );
  });

  test("is the same object in every map that contains it", () => {
    const map = overTheNetwork(overTheNetwork(mapOf(3, 64))); // the first time, default values are still spelled out
    const next = overTheNetwork({ ...map, version: map.version + 1 });
    expect(next.partitions.length).toBeGreaterThan(0);
    next.partitions.forEach((configuration, partition) => {
      expect(configuration).toBe(map.partitions[partition] ?? expect.unreachable());
    });
  });

  test("is decoded as if it stood alone when default values are left out", () => {
    const alone = codecOf("Configuration").decode(Buffer.alloc(0));
    expect(alone).toEqual({ number: 0, sets: [], recovered: false });
    const inMap = codecOf("ClusterMap");
    const bytes = protobuf.Writer.create()
      .uint32((4 << 3) | 2)
      .bytes(codecOf("Policy").encode({}))
      .uint32((6 << 3) | 2)
      .bytes(Buffer.alloc(0))
      .finish();
    expect(inMap.decode(bytes).partitions).toEqual([alone]);
  });

  test("that extends beyond the end of its map is refused, even if its beginning is cached", () => {
    const bytes = mapCodec.encode({ ...mapOf(3, 64), supernodes: [], waitingFor: "", nextNode: 0, gone: [] });
    expect(mapCodec.decode(bytes).partitions.length).toBeGreaterThan(0);
    expect(refusalOf(() => mapCodec.decode(bytes.subarray(0, -1)))).toBe("BAD_REQUEST");
  });

  test("is correct even if there are more different ones than the cache holds", () => {
    const [first] = mapOf(3, 64).partitions;
    if (first === undefined) throw new Error("the map has no partitions");
    const many = Array.from(
      { length: 2 * INTERNED_MAX },
      (_, at): Configuration => ({ ...first, number: at + 1, recovered: false }),
    );
    const numbers = overTheNetwork({ ...mapOf(3, 64), partitions: many }).partitions.map(({ number }) => number);
    expect(numbers).toEqual(many.map(({ number }) => number));
  });
});
