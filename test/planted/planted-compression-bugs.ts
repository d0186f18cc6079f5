/** Mistakes in the compression of chunks. */
import { disabledGuards, type UnitTestBug } from "./planted-bug.ts";

const TEST = "test/client/compression.test.ts";
const EVERY_READER = "every reader gets";

export const COMPRESSION_BUGS: readonly UnitTestBug[] = [
  ...disabledGuards("src/client/chunks/compression.ts", TEST, [
    ["a frame may expand without limit", "maxOutputLength: sizeBytes, ", "", "a read fails on"],
    ["a short frame is accepted", "plain.length !== sizeBytes", "plain.length > sizeBytes", "a read fails on"],
    [
      "a chunk is compressed although its copies take more space than its shards did",
      "diskBytesOfChunk(map, compressed.length) >",
      "0 >",
      "no chunk takes more space",
    ],
  ]),
  ...disabledGuards("src/core/wire/extents.ts", TEST, [
    [
      "a copied part forgets which chunks are compressed",
      "compressedSizes ? { ...slice, compressedSizes } : slice",
      "slice",
      EVERY_READER,
    ],
  ]),
  ...disabledGuards("src/core/register/holdings.ts", TEST, [
    ["repair expects the size of a compressed chunk's content", "{ ...asStored(named), role", "{ ...named, role", "a lost copy"],
  ]),
  ...disabledGuards("src/client/chunks/upload.ts", TEST, [
    [
      "a put gets the checksum of its compressed bytes",
      "ofOnlyChunk = checksumOf(bytes)",
      "ofOnlyChunk = undefined",
      "one compressed chunk",
    ],
  ]),
  ...disabledGuards("src/client/files/chunk-upload.ts", TEST, [
    [
      "a mount's file gets the checksum of its compressed bytes",
      "first.compressedBytes === undefined ?",
      "first.checksum ?",
      "one compressed chunk",
    ],
  ]),
  ...disabledGuards("src/core/register/history-room.ts", "test/core/register/large-versions.test.ts", [
    [
      "the sizes of compressed chunks push the previous version out",
      "envelopeBytes(version) + sizesBytes",
      "envelopeBytes(version)",
      "compressed chunks",
    ],
  ]),
];
