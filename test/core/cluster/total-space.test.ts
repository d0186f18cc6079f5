/** Figures of space on file systems that are shared, or that compress. */
import { expect, test } from "bun:test";
import { bytesOnDisk } from "../../../src/core/cluster/capacity/headroom.ts";
import { totalSpaceOf } from "../../../src/core/cluster/capacity/total-space.ts";
import { FREE_BYTES_MIN } from "../../../src/core/limits.ts";
import { usedSpaceOf } from "../../../src/datanode/health/disk-usage.ts";

/** Each place is "HOST DEVICE". A DataNode may report no device. */
function totalOf(places: string[], { capacityBytes = 0, inUseBytes = 500 } = {}) {
  const nodes = places.map((place, index) => {
    const [hostId, device] = place.split(" ");
    const fileSystem = device && { device, usedBytes: inUseBytes };
    return { node: { number: index + 1, hostId }, fileSystem, usedBytes: 100, freeBytes: FREE_BYTES_MIN + 1000, capacityBytes };
  });
  return totalSpaceOf(nodes);
}

test("the free space of a file system is counted once, and that of equal disks for each", () => {
  expect(totalOf(["a 1", "a 1", "a 1"])).toEqual({ usedBytes: 300, roomBytes: 1000, mayShareDisks: false });
  expect(totalOf(["a 1", "b 1", "c 1"])).toEqual({ usedBytes: 300, roomBytes: 3000, mayShareDisks: false });
  expect(totalOf(["a 1", "a 2", "a 2"])).toEqual({ usedBytes: 300, roomBytes: 2000, mayShareDisks: true });
  expect(totalOf(["a", "a"])).toEqual({ usedBytes: 200, roomBytes: 2000, mayShareDisks: true });
});

test("DataNodes on one file system have room up to their capacities, and use no more than it has in use", () => {
  expect(totalOf(["a 1", "a 1"], { capacityBytes: 300, inUseBytes: 150 })).toMatchObject({ usedBytes: 150, roomBytes: 400 });
});

test("compressed data counts with its size on the disk, and other programs' files do not count", () => {
  const usageAt = (usedBytes: number) => ({ ...usedSpaceOf(1000, { device: "1", usedBytes }), freeBytes: 0 });
  expect([usageAt(250).usedBytes, bytesOnDisk(usageAt(250), 40)]).toEqual([250, 10]);
  expect([usageAt(5000).usedBytes, bytesOnDisk(usageAt(5000), 40)]).toEqual([1000, 40]);
});
