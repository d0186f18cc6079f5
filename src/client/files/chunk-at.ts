/** Reads a known version piece by piece, in any order. Usually only the chunk crosses the network, and no head. */

import { codeOf, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { refuseCustomerKey } from "../../core/register/customer-key.ts";
import { chunkAt } from "../../core/wire/extents.ts";
import type { Version } from "../../core/wire/generated/messages.ts";
import { readChunk } from "../chunks/download.ts";
import type { FileChunk, FileVersion, OperationOptions } from "../types.ts";
import { find, type GetPorts } from "./get.ts";

/** See FileClient.readChunkAt. The versions that a client returns have their extents, although the library's types hide them. */
export async function readChunkAt(
  ports: GetPorts,
  path: Path,
  version: FileVersion & Partial<Pick<Version, "extents">>,
  offset: number,
  options: OperationOptions,
): Promise<FileChunk> {
  refuseCustomerKey(path, { ...version, headers: version.headers ?? {} });
  const { extents = [], sizeBytes } = version;
  if (!Number.isSafeInteger(offset) || offset < 0 || offset >= sizeBytes)
    throw new QdfsError("BAD_USAGE", `offset ${offset} is not within ${path}@${version.version}, which has ${sizeBytes} bytes`);
  // A version that has been through JSON has no usable extents.
  const known = extents[0]?.checksums instanceof Uint8Array ? chunkAt({ extents, sizeBytes }, offset) : undefined;
  try {
    if (known !== undefined) return { offset: known.startByte, bytes: await readChunk(ports, path, known.chunk) };
  } catch (error) {
    if (codeOf(error) === "CORRUPT") await findSame(ports, path, version, options);
    throw error;
  }
  const found = await findSame(ports, path, version, options);
  refuseCustomerKey(path, found.version);
  if (found.bytes !== undefined) return { offset: 0, bytes: found.bytes };
  return await readChunkAt(ports, path, found.version, offset, options);
}

/** Reads the given version again. @throws QdfsError NOT_FOUND: it is not kept, or its number now belongs to a recreated file */
async function findSame(ports: GetPorts, path: Path, { version, operation }: FileVersion, { timeoutMs }: OperationOptions) {
  const found = await find(ports, path, { version, timeoutMs });
  if (found.version.operation.random === operation.random) return found;
  throw new QdfsError("NOT_FOUND", `${path}@${version} is not kept: the file was erased and written again`, { path, version });
}
