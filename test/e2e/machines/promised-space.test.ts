/** A fast fill of small file systems stores what `qdfs storage` has promised. */
import { expect, test } from "bun:test";
import { KIB, MIB } from "../../../src/core/limits.ts";
import { bytesOf, until } from "../../support/harness.ts";
import { S3Caller } from "../../support/s3-caller.ts";
import { BUCKET } from "../machine-objects.ts";
import { ROOT_ENV, ROOT_KEY, TestNetwork, WITH_MACHINES } from "../machines.ts";

const WRITERS = 3;
const SIZES = {
  "large objects": () => 12 * MIB,
  // The logarithms of these sizes are spread evenly.
  photos: (index: number) => Math.round(300 * KIB * (4096 / 300) ** ((index * 0.618) % 1)),
};

for (const { disksMib, mix, flags = [] } of [
  { disksMib: [400, 400, 400, 400], mix: "large objects" },
  { disksMib: [250, 250, 250, 250, 250, 250], mix: "photos" },
  { disksMib: [300, 300, 300, 300], mix: "photos", flags: ["--storage", "2+2", "--no-direct-shards"] },
  { disksMib: [220, 500, 500, 500], mix: "large objects" },
  { disksMib: [220, 500, 500, 500], mix: "photos", flags: ["--storage", "2+2"] },
] as const)
  test.if(WITH_MACHINES)(`${mix} fill the promised space on disks of ${disksMib} MiB with [${flags.join(" ")}]`, async () => {
    await using network = await TestNetwork.create(1);
    const [machine] = network.machines;
    for (const [at, mib] of disksMib.entries())
      await machine.shell(`mount --mkdir -t tmpfs -o size=${mib}m disk ${network.mount}/data${at + 1}`);
    await machine.start([`${network.mount}/data{1...${disksMib.length}}`, "--bucket", BUCKET, ...flags], ROOT_ENV).ready;
    const { usableBytes } = await until(async () => (await machine.rows(["storage"]))[0].layout, "the disks have reported");

    const s3 = new S3Caller({ endpoint: machine.s3, ...ROOT_KEY });
    const content = bytesOf(12 * MIB, 1);
    const refusals: number[] = [];
    let [count, storedBytes] = [0, 0];
    const write = async (): Promise<void> => {
      while (refusals.length === 0) {
        const index = count++;
        const body = content.subarray(0, SIZES[mix](index));
        const response = await s3.send("PUT", `/${BUCKET}/${index}`, { body, signsBody: false });
        await response.arrayBuffer();
        if (response.ok) storedBytes += body.length;
        else refusals.push(response.status);
      }
    };
    await Promise.all(Array.from({ length: WRITERS }, write));
    expect(new Set(refusals)).toEqual(new Set([507]));
    expect(storedBytes / usableBytes).toBeWithin(0.9, 1.2);
  });
