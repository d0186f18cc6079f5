/**
 * What small writes and holes cost. Everything here is 1,024 times smaller than in a real cluster: a chunk has 4,096 bytes, and
 * `KIB` stands for one byte. The heads have their real size, because that depends only on the number of chunks and extents.
 */
import { expect, test } from "bun:test";
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import { MemorySpool } from "../../../src/adapters/storage/memory/memory-spool.ts";
import { Draft } from "../../../src/client/files/draft.ts";
import { DraftSpace } from "../../../src/client/files/draft-space.ts";
import { newVersion } from "../../../src/client/files/new-version.ts";
import { checksumOf } from "../../../src/core/base/checksum.ts";
import { codeOf, QdfsError } from "../../../src/core/base/errors.ts";
import { HEAD_BYTES_MAX } from "../../../src/core/limits.ts";
import { decide } from "../../../src/core/register/decide.ts";
import { absentHead } from "../../../src/core/register/head.ts";
import { headCodec } from "../../../src/core/wire/codec.ts";
import { chunkCountOf, chunkId, chunksOf, extentsOf, validateExtents, ZEROS_INDEX } from "../../../src/core/wire/extents.ts";
import { LONG } from "../../support/long.ts";

const [KIB, MIB, GIB] = [1, 1024, 1024 ** 2];

/** One file, in a cluster that only counts. Its head is made by the coordinators' own function. */
class File {
  head = absentHead(0);
  storedBytes = 0;
  readonly chunks = new Map<string, Uint8Array>();
  readonly random = seededRandom(1);
  readonly policy;
  readonly #ports;
  #stamp = 0;

  constructor({ keepVersions = 10, chunkSizeBytes = 4 * MIB } = {}) {
    const readChunk = async (_, { chunk }, { start, end }) => {
      if (!this.chunks.has(chunk)) throw new QdfsError("CORRUPT", "no replica has it");
      return this.chunks.get(chunk).slice(start, end + 1);
    };
    const chunkUpload = () => {
      const ids = [];
      const counts = new Map();
      const put = async (index, sizeBytes, fill) => {
        const count = counts.get(index) ?? 0;
        counts.set(index, count + 1);
        ids[count] ??= this.random.hex(16);
        const [chunk, bytes] = [chunkId(ids[count], index), new Uint8Array(sizeBytes)];
        fill(bytes);
        this.chunks.set(chunk, bytes);
        this.storedBytes += sizeBytes;
        return { chunk, sizeBytes, checksum: checksumOf(bytes) };
      };
      const commit = async (named) => {
        const sizeBytes = named.reduce((sum, chunk) => sum + chunk.sizeBytes, 0);
        const facts = { sizeBytes, checksum: "", extents: extentsOf(named, chunkSizeBytes) };
        const version = newVersion(facts, { by: "somebody@somewhere", headers: { etag: "0123456789abcdef-1000" } }, 0);
        expect(validateExtents(version)).toBeUndefined();
        this.#stamp += 1;
        const mutate = { path: "/f", operation: { stamp: this.#stamp, random: this.random.hex(16) }, put: { version } };
        this.head = decide(this.head, mutate, { keepVersions, keepSinceMs: 0, nowMs: 0 }).head;
        return this.head.current;
      };
      return {
        put,
        commit,
        putZeros: (sizeBytes) => put(ZEROS_INDEX, sizeBytes, () => {}),
        noteContent() {},
        close: async () => {},
      };
    };
    this.policy = { chunkSizeBytes, inlineLimitBytes: 0, keepVersions };
    const client = { map: { policy: this.policy }, readChunk, chunkUpload };
    this.#ports = { client, space: new DraftSpace(new MemorySpool(4 * GIB)), by: "" };
  }

  /** Opens the file, changes it and closes it. Returns the bytes of the chunks that this has stored. */
  async change(edit: (draft: Draft) => Promise<unknown>): Promise<number> {
    const before = this.storedBytes;
    const draft = new Draft(this.#ports, "/f", this.head.current.version === 0 ? undefined : { version: this.head.current });
    await edit(draft);
    await draft.commit({});
    draft.close();
    return this.storedBytes - before;
  }

  write(offset: number, bytes: Uint8Array): Promise<number> {
    return this.change((draft) => draft.write(offset, bytes));
  }

  append(bytes: Uint8Array): Promise<number> {
    return this.write(this.head.current.sizeBytes, bytes);
  }

  bytes(sizeBytes: number): Buffer {
    return Buffer.alloc(sizeBytes, this.random.hex(Math.min(sizeBytes, 251)));
  }

  /** The offset of a random page of 8 KiB. */
  page(sizeBytes: number): number {
    return 8 * KIB * Math.floor((this.random.unit() * sizeBytes) / (8 * KIB));
  }

  /** The content as any client reads it, from all chunks that the version names. */
  get content(): Buffer {
    return Buffer.concat(Array.from(chunksOf(this.head.current), ({ chunk }) => this.chunks.get(chunk)));
  }

  expectWholeHistory(count = 10): void {
    expect(this.head.history).toHaveLength(count);
    expect(headCodec.encode(this.head).length).toBeLessThan(HEAD_BYTES_MAX);
  }
}

test("thousands of appends store little each, and the log never has many more chunks than one put of it", async () => {
  const file = new File({ keepVersions: 1 });
  const lines = Array.from({ length: LONG ? 10_000 : 2_200 }, (_, at) => file.bytes((1 + (at % 3)) * KIB));
  let extraChunksMax = 0;
  for (const line of lines) {
    await file.append(line);
    const { current } = file.head;
    extraChunksMax = Math.max(extraChunksMax, chunkCountOf(current) - Math.ceil(current.sizeBytes / (4 * MIB)));
  }
  expect(file.storedBytes / lines.length).toBeLessThan(64 * KIB);
  expect(extraChunksMax).toBeLessThanOrEqual(5);
  expect(file.content.equals(Buffer.concat(lines))).toBe(true);
});

test("an append neither stores nor needs the long chunk before it", async () => {
  const file = new File();
  await file.append(file.bytes(3 * MIB));
  file.chunks.clear();
  expect(await file.append(file.bytes(KIB))).toBe(KIB);
  file.chunks.clear(); // as when the version that a writer has open is collected
  expect(await file.append(file.bytes(KIB))).toBe(KIB);
});

test.if(LONG)("once each chunk of 1 GiB has been changed, those places cost 128 KiB each, and all history stays", async () => {
  const file = new File();
  const model = file.bytes(GIB);
  await file.write(0, model);
  const change = async (draft, offset) => {
    model.set(file.bytes(8 * KIB), offset);
    await draft.write(offset, model.subarray(offset, offset + 8 * KIB));
  };
  const first = await file.change(async (draft) => {
    for (let offset = 0; offset < GIB; offset += 4 * MIB) await change(draft, offset);
  });
  expect(first).toBe(GIB);
  for (let count = 0; count < 400; count += 1)
    expect(await file.change((draft) => change(draft, (count % 256) * 4 * MIB + file.page(128 * KIB)))).toBe(128 * KIB);
  file.expectWholeHistory();
  expect(file.content.equals(model)).toBe(true);
});

test.each([[100, 64 * MIB, 3], ...(LONG ? [[10, GIB, 300]] : [])])(
  "with %p kept versions, scattered changes are merged before they push one out",
  async (keepVersions, sizeBytes, pages) => {
    const file = new File({ keepVersions });
    const model = file.bytes(sizeBytes);
    await file.write(0, model);
    for (let count = 0; count < keepVersions + 6; count += 1) {
      await file.change(async (draft) => {
        for (let page = 0; page < pages; page += 1) {
          const [offset, bytes] = [file.page(sizeBytes), file.bytes(8 * KIB)];
          model.set(bytes, offset);
          await draft.write(offset, bytes);
        }
      });
    }
    file.expectWholeHistory(keepVersions);
    expect(file.content.equals(model)).toBe(true);
  },
);

test.each([4, 8])("the first change of a chunk of %i MiB stores three pieces, and later ones only their piece", async (size) => {
  const file = new File({ chunkSizeBytes: size * MIB });
  await file.append(file.bytes(size * MIB));
  file.policy.chunkSizeBytes = 4 * MIB;
  const change = (offset) => file.write(offset, file.bytes(8 * KIB));
  expect([await change(MIB), chunkCountOf(file.head.current)]).toEqual([size * MIB, 3]);
  expect([await change(MIB + 8 * KIB), await change(0), await change(512 * KIB)]).toEqual([128 * KIB, MIB, 128 * KIB]);
});

test("changes that are scattered over a chunk store eight pieces in one extent", async () => {
  const file = new File();
  const model = file.bytes(4 * MIB);
  await file.append(model);
  await file.change(async (draft) => {
    for (let offset = 5; offset < 4 * MIB; offset += 400 * KIB) {
      model.set(file.bytes(4 * KIB), offset);
      await draft.write(offset, model.subarray(offset, offset + 4 * KIB));
    }
  });
  expect([chunkCountOf(file.head.current), file.head.current.extents.length]).toEqual([8, 1]);
  expect(file.content.equals(model)).toBe(true);
  expect([await file.write(0, file.bytes(KIB)), await file.write(256 * KIB, file.bytes(KIB))]).toEqual([512 * KIB, 128 * KIB]);
});

test("a database that grows while its pages change keeps its slices", async () => {
  const file = new File();
  await file.append(file.bytes(3 * MIB));
  await file.write(0, file.bytes(8 * KIB));
  let storedBytes = 0;
  for (let count = 0; count < 100; count += 1) {
    storedBytes += await file.append(file.bytes(8 * KIB));
    storedBytes += await file.write(file.page(file.head.current.sizeBytes), file.bytes(8 * KIB));
  }
  expect(storedBytes / 200).toBeLessThan(128 * KIB);
});

test("slices that are all overwritten become one chunk again", async () => {
  const file = new File();
  await file.append(file.bytes(8 * MIB));
  await file.write(MIB, file.bytes(8 * KIB));
  expect(chunkCountOf(file.head.current)).toBe(4);
  await file.write(0, file.bytes(8 * MIB));
  expect(chunkCountOf(file.head.current)).toBe(2);
});

test("a hole of 100 GiB is one chunk of zeros, and writes into it store their slices and keep the history", async () => {
  const file = new File();
  expect(await file.change((draft) => draft.resize(100 * GIB))).toBe(64 * MIB);
  // The first write needs the shorter chunks of zeros, which all later ones share.
  expect(await file.write(GIB + 5, file.bytes(8 * KIB))).toBe(64 * MIB);
  let storedBytes = 0;
  for (let count = 2; count < 14; count += 1) storedBytes += await file.write(count * GIB + count * 128 * KIB, file.bytes(KIB));
  expect(storedBytes / 12).toBeLessThan(256 * KIB);
  expect(await file.write(120 * GIB, file.bytes(KIB))).toBe(KIB);
  file.expectWholeHistory();
});

test("a short hole has a short chunk of zeros, and holds zeros around what is written into it", async () => {
  const file = new File();
  const model = Buffer.alloc(64 * MIB + 7);
  expect(await file.change((draft) => draft.resize(64 * MIB))).toBe(256 * KIB);
  for (const offset of [64 * MIB - 1, 0, 4 * MIB - 3, 33 * MIB]) {
    model.set(file.bytes(8), offset);
    expect(await file.write(offset, model.subarray(offset, offset + 8))).toBeLessThanOrEqual(512 * KIB);
  }
  expect(file.content.equals(model)).toBe(true);
});

test("a hole that is filled in any order becomes one extent of whole chunks", async () => {
  const file = new File();
  const stored = await file.change(async (draft) => {
    await draft.resize(16 * MIB);
    for (const at of [2, 0, 3, 1]) await draft.write(at * 4 * MIB, file.bytes(4 * MIB));
  });
  expect([stored, file.head.current.extents.length, chunkCountOf(file.head.current)]).toEqual([16 * MIB, 1, 4]);
});

test("holes end at 480 GiB, and no number of writes into them breaks the limits that all clients check", async () => {
  const file = new File({ chunkSizeBytes: 128 });
  const sizeBytesMax = (480 * GIB) / 32;
  expect(await file.change((draft) => draft.resize(sizeBytesMax + 1)).catch(codeOf)).toBe("BAD_USAGE");
  await file.change(async (draft) => {
    await draft.resize(sizeBytesMax);
    for (let count = 0; count < 700; count += 1) await draft.write(count * 20_011, file.bytes(1));
  });
  expect(file.head.current.extents.length).toBeGreaterThan(9_000);
  expect(file.content.indexOf(0, 20_011)).toBe(20_012);
});
