/** Drafts against byte arrays, over a client that takes random times and has chunks of 16 bytes. */
import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { MemorySpool } from "../../../src/adapters/storage/memory/memory-spool.ts";
import { Draft } from "../../../src/client/files/draft.ts";
import { DraftSpace } from "../../../src/client/files/draft-space.ts";
import { newVersion } from "../../../src/client/files/new-version.ts";
import { checksumOf } from "../../../src/core/base/checksum.ts";
import { sleep } from "../../../src/core/base/concurrency/sleep.ts";
import { codeOf, QdfsError } from "../../../src/core/base/errors.ts";
import { chunkId, chunksOf, extentsOf, ZEROS_INDEX } from "../../../src/core/wire/extents.ts";
import { LONG } from "../../support/long.ts";

const CHUNK = 16;

function setUp(seed: number, spoolBytes: number) {
  const runtime = new FakeRuntime(seed);
  const { random, timers, clock } = runtime;
  const pause = () => sleep(timers, 10 * random.unit() ** 3);
  const chunks = new Map<string, Uint8Array>();
  const refused = new Set<string>();
  const client = {
    map: { policy: { chunkSizeBytes: CHUNK, inlineLimitBytes: 6, keepVersions: [10, 700, 1000][seed % 3] } },
    put: async (_, bytes) => ({ version: 1, random: random.hex(16), sizeBytes: bytes.length, checksum: checksumOf(bytes) }),
    readChunk: (_, { chunk }, { start, end }) => pause().then(() => chunks.get(chunk).slice(start, end + 1)),
    chunkUpload: (path) => {
      let isClosed = false;
      const step = async () => {
        if (refused.has(path)) throw new QdfsError("ACCESS_DENIED", "refused");
        await pause();
        if (isClosed) throw new QdfsError("INTERRUPTED", "closed");
      };
      const upload = {
        noteContent() {},
        putZeros: (sizeBytes) => upload.put(ZEROS_INDEX, sizeBytes, (bytes) => bytes.fill(0)),
        put: async (index, sizeBytes, fill) => {
          const [chunk, bytes] = [chunkId(random.hex(16), index), new Uint8Array(sizeBytes).fill(0xee)];
          await step();
          fill(bytes);
          await step();
          chunks.set(chunk, bytes);
          return { chunk, sizeBytes, checksum: checksumOf(bytes) };
        },
        commit: async (named) => {
          const sizeBytes = named.reduce((sum, chunk) => sum + chunk.sizeBytes, 0);
          await step();
          return newVersion({ sizeBytes, checksum: "", extents: extentsOf(named, CHUNK) }, {}, 0);
        },
        close: async () => {
          isClosed = true;
        },
      };
      return upload;
    },
  };
  const spool = new MemorySpool(spoolBytes);
  const space = new DraftSpace(spool);
  const contentOf = ({ version, inline }) =>
    Buffer.concat(inline ? [inline] : Array.from(chunksOf(version), ({ chunk }) => chunks.get(chunk)));
  return { runtime, spool, refused, pause, contentOf, ports: { client, space, clock, by: "" } };
}

function resized(bytes: Buffer, sizeBytes: number): Buffer {
  const copy = Buffer.alloc(sizeBytes);
  bytes.copy(copy);
  return copy;
}

test("drafts that share a tiny spool hold what was written to them, while they evict each other's chunks", async () => {
  for (let seed = 1; seed <= (LONG ? 1000 : 4); seed += 1) {
    const spoolBytes = [1, CHUNK, 3 * CHUNK, 20 * CHUNK][seed % 4];
    const { runtime, spool, pause, contentOf, ports } = setUp(seed, spoolBytes);
    const below = (count) => Math.floor(runtime.random.unit() * count);
    const same = (actual, expected) => expect(actual.toString("hex"), `seed ${seed}`).toBe(expected.toString("hex"));
    const reads = [];
    // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: it has one branch for each random choice
    const edit = async (path) => {
      let [draft, model, base] = [new Draft(ports, path), Buffer.alloc(0), undefined];
      for (let step = 0; step < 60; step += 1) {
        const choice = below(20);
        const somewhere = below(3) === 0 ? CHUNK * below(8) : below(8 * CHUNK);
        if (choice < 9) {
          const offset = choice < 4 && model.length < 12 * CHUNK ? model.length : somewhere;
          const bytes = Buffer.from(runtime.random.hex(below(3) === 0 ? CHUNK : 1 + below(3 * CHUNK)));
          await draft.write(offset, bytes);
          model = resized(model, Math.max(model.length, offset + bytes.length));
          model.set(bytes, offset);
        } else if (choice < 12) {
          model = resized(model, below(4) === 0 ? below(8) : somewhere);
          await draft.resize(model.length);
        } else if (choice < 16) {
          // Nobody waits for it, so it overlaps with the next changes.
          const expected = model.subarray(somewhere, somewhere + 40);
          reads.push(
            draft.read(somewhere, 40).then((pieces) => {
              same(Buffer.concat(pieces), expected);
              for (const piece of pieces) piece.fill(0xdd);
            }),
          );
        } else if (choice < 19) {
          const stored = await draft.commit({});
          same(contentOf(stored), model);
          if (choice < 18) {
            draft.close();
            [draft, base] = [new Draft(ports, path, stored), stored];
          }
        } else {
          draft.close();
          [draft, model] = [new Draft(ports, path, base), base ? contentOf(base) : Buffer.alloc(0)];
        }
        expect(draft.sizeBytes, `seed ${seed}`).toBe(model.length);
        if (below(3) === 0) await pause();
      }
      same(Buffer.concat(await Array.fromAsync(draft.stream())), model);
      draft.close();
    };
    await runtime.until(Promise.all(["/1", "/2", "/3"].map(edit)).then(() => Promise.all(reads)));
    runtime.runUntilIdle();
    expect(spool.files, `seed ${seed}`).toBe(0);
  }
});

test("a draft of any size stays within the spool", async () => {
  const { runtime, spool, ports } = setUp(1, 3 * CHUNK);
  const draft = new Draft(ports, "/f");
  let filesMax = 0;
  runtime.onStep = () => {
    filesMax = Math.max(filesMax, spool.files);
  };
  await runtime.until(draft.write(0, new Uint8Array(100 * CHUNK)));
  expect(filesMax).toBe(3);
});

test("a file that cannot be uploaded fails only its own writer", async () => {
  const { runtime, refused, contentOf, ports } = setUp(1, 2 * CHUNK);
  const [stuck, other] = [new Draft(ports, "/stuck"), new Draft(ports, "/other")];
  const content = Buffer.from(runtime.random.hex(10 * CHUNK));
  refused.add("/stuck");
  await runtime.until(stuck.write(0, new Uint8Array(CHUNK - 1)));
  await runtime.until(other.write(0, content));
  expect(contentOf(await runtime.until(other.commit({})))).toEqual(content);
  expect(await runtime.until(stuck.write(0, content).catch(codeOf))).toBe("ACCESS_DENIED");
});
