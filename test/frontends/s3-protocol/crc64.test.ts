import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import * as fc from "fast-check";
import { createCRC64 } from "hash-wasm";
import wabt from "wabt";
import { Crc64 } from "../../../src/frontends/s3-protocol/crc64/crc64.ts";
import { KERNEL_MODULE } from "../../../src/frontends/s3-protocol/crc64/generated/kernel-module.ts";

const hex = (crc) => Buffer.from(crc.digest()).toString("hex");

test("the CRC-64 kernel in the executable is kernel.wat, assembled", async () => {
  const text = readFileSync(new URL("../../../src/frontends/s3-protocol/crc64/kernel.wat", import.meta.url), "utf8");
  const { buffer } = (await wabt()).parseWat("kernel.wat", text, { simd: true }).toBinary({});
  expect(KERNEL_MODULE).toBe(Buffer.from(buffer).toString("base64"));
});

test("CRC-64/NVME has its published check value", () => {
  const crc = new Crc64();
  crc.update(Buffer.from("123456789"));
  expect(hex(crc)).toBe("ae8b14860a799888");
});

test("CRC-64/NVME agrees with another implementation for pieces of any size, also when two streams take turns", async () => {
  const reference = await createCRC64("9a6c9329ac4bc9b5");
  const bytes = Uint8Array.from({ length: 400_000 }, (_, at) => Math.imul(at * at + 1, 2654435761) >>> 13);
  const near = (size) => fc.integer({ min: size - 20, max: size + 20 });
  const sizes = fc.oneof(near(20), near(2 * 3_953), near(128 * 1024), fc.nat(300_000));
  const property = fc.property(fc.array(fc.tuple(fc.nat(99_999), sizes), { maxLength: 4 }), (pieces) => {
    const [crc, other] = [new Crc64(), new Crc64()];
    reference.init();
    for (const [start, size] of pieces) {
      for (const each of [crc, reference]) each.update(bytes.subarray(start, start + size));
      other.update(bytes.subarray(0, 20_000));
    }
    expect(hex(crc)).toBe(reference.digest("hex"));
  });
  await fc.assert(property, { seed: 1, numRuns: 300 });
});

test("without SIMD, as on an x64 processor that lacks AVX, CRC-64/NVME is the same", async () => {
  const bytes = Uint8Array.from({ length: 300_000 }, (_, at) => Math.imul(at * at + 1, 2654435761) >>> 13);
  const script = `
    import { Crc64 } from ${JSON.stringify(Bun.resolveSync("../../../src/frontends/s3-protocol/crc64/crc64.ts", import.meta.dir))};
    const [crc, bytes] = [new Crc64(), await Bun.stdin.bytes()];
    for (const piece of [bytes.subarray(0, 9), bytes.subarray(9)]) crc.update(piece);
    process.stdout.write(crc.digest());`;
  const { stdout } = Bun.spawnSync([process.execPath, "--eval", script], { stdin: bytes, env: { BUN_JSC_useWasmSIMD: "0" } });
  expect(stdout.toString("hex")).toBe((await createCRC64("9a6c9329ac4bc9b5")).init().update(bytes).digest("hex"));
});
