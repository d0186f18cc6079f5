/** The time limits of chunk transfers, in virtual time. */

import { expect, spyOn, test } from "bun:test";
import { FakeRuntime } from "../../../../src/adapters/runtime/fake-runtime.ts";
import { HttpBulkClient, TRANSFER_BYTES_PER_SEC_MIN } from "../../../../src/adapters/transport/http/bulk-client.ts";
import { HttpRequests } from "../../../../src/adapters/transport/http-requests.ts";
import { unlessAborted } from "../../../../src/core/base/concurrency/abort.ts";
import { sleep } from "../../../../src/core/base/concurrency/sleep.ts";
import { CHUNK_BYTES_DEFAULT, CHUNK_STALL_MS, HTTP_IDLE_MS } from "../../../../src/core/limits.ts";
import { codeFrom } from "../../../support/refusal.ts";

const CHUNK = "0123456789abcdef-0";
const BYTES = new Uint8Array(CHUNK_BYTES_DEFAULT);
const SLOWEST_MS = (BYTES.length * 1000) / TRANSFER_BYTES_PER_SEC_MIN;
const NEVER_MS = 3_000_000;

test("a server keeps the connection of the slowest transfer open", () => {
  expect(SLOWEST_MS).toBeLessThan(HTTP_IDLE_MS);
});

test.each([
  ["at the minimal rate succeeds", SLOWEST_MS - 1, NEVER_MS, undefined, SLOWEST_MS - 1],
  ["to a hung disk ends", NEVER_MS, NEVER_MS, "NODE_SILENT", SLOWEST_MS],
  ["with a dead server gets no extra time", NEVER_MS, 0, "NODE_SILENT", CHUNK_STALL_MS],
  ["ends soon after its slow server has died", NEVER_MS, 10_001, "NODE_SILENT", 10_000 + CHUNK_STALL_MS],
])("a transfer %s", async (_, takesMs, diesAtMs, code, endsAtMs) => {
  const runtime = new FakeRuntime();
  using _probes = spyOn(globalThis, "fetch").mockImplementation(async (_, { signal }) =>
    runtime.clock.monotonicMs() < diesAtMs ? { text: () => "ok" } : await unlessAborted(new Promise(() => {}), signal),
  );
  const send = async (_link, _request, _allocate, signal: AbortSignal) => {
    await unlessAborted(sleep(runtime.timers, takesMs), signal);
    const receipt = { chunk: CHUNK, diskId: "disk", sizeBytes: BYTES.length, checksum: "sum" };
    return { status: 200, body: Buffer.from(JSON.stringify(receipt)) };
  };
  const client = new HttpBulkClient(runtime, undefined, { send } as never);
  const transfers = [client.putChunk("127.0.0.1:1", CHUNK, "/a", BYTES, "sum"), client.getChunk("127.0.0.1:1", CHUNK)];
  expect(await runtime.until(Promise.all(transfers.map((transfer) => codeFrom(transfer))))).toEqual([code, code]);
  expect(runtime.clock.monotonicMs()).toBe(endsAtMs);
});

test("an optional transfer does not wait for a hung disk", async () => {
  const runtime = new FakeRuntime();
  using _probes = spyOn(globalThis, "fetch").mockImplementation(async () => ({ text: () => "ok" }));
  const send = (_link, _request, _allocate, signal: AbortSignal) => unlessAborted(new Promise(() => {}), signal);
  const client = new HttpBulkClient(runtime, undefined, { send } as never);
  expect(await runtime.until(codeFrom(client.getChunk("127.0.0.1:1", CHUNK, { isOptional: true })))).toBe("NODE_SILENT");
  expect(runtime.clock.monotonicMs()).toBe(CHUNK_STALL_MS);
});

test("a client whose own timers fire late gives the server more time, but not for ever", async () => {
  const runtime = new FakeRuntime();
  const after = (delayMs: number, run: () => void) => runtime.timers.after(delayMs + 1_000, run);
  const requests = new HttpRequests({ ...runtime, timers: { ...runtime.timers, after } }, 2);
  const failed = requests.run(5_000, (signal) => unlessAborted(new Promise(() => {}), signal)).catch(String);
  expect(await runtime.until(failed)).toContain("timed out");
  expect(runtime.clock.monotonicMs()).toBe(3 * 6_000);
});
