/** Encodes and decodes messages. */
import { isOperatingFailure, messageOf, QdfsError } from "../base/errors.ts";
import { DirectWriter } from "./direct-writer.ts";
import { validateExtents } from "./extents.ts";
import { MESSAGES } from "./generated/codecs.ts";
import type { Batch, ClusterMap, Head, MessageName, Messages, Version } from "./generated/messages.ts";
import { writeHead } from "./head-writer.ts";
import type { MessageType } from "./interned.ts";
import { MayBeInPieces, StrictReader } from "./strict-reader.ts";

export interface Codec<T> {
  /** `sizeBytes`: approximate encoded size. Useful for large messages. */
  encode(message: T, sizeBytes?: number): Buffer;
  /** @throws QdfsError BAD_REQUEST if the bytes are not such a message. Byte fields of the result are views into `bytes`. */
  decode(bytes: Uint8Array): T;
}

/** The most sub-messages in a message from an untrusted peer. A batch of the smallest prepares and hints has 40,000. */
export const PARTS_MAX = 65_536;

/**
 * The codec of a message type of qdfs.v1, by its name in the .proto file. `partsMax` is for messages from untrusted peers,
 * because an empty part takes 2 bytes there, and a hundred times as much when it is decoded.
 */
export function codecOf<Name extends MessageName>(name: Name, partsMax?: number): Codec<Messages[Name]> {
  const type = MESSAGES[name];
  return {
    encode: (message, sizeBytes) => {
      const writer = new DirectWriter(sizeBytes);
      type.write(writer, message);
      return writer.finish();
    },
    decode: (bytes) => {
      try {
        return readMessage(type, bytes, partsMax);
      } catch (error) {
        throw new QdfsError("BAD_REQUEST", `not a ${name} message: ${messageOf(error)}`);
      }
    },
  };
}

function readMessage<T>(type: MessageType<T>, bytes: Uint8Array, partsMax: number | undefined): T {
  try {
    return type.read(new StrictReader(bytes, partsMax), bytes.length);
  } catch (error) {
    if (!(error instanceof MayBeInPieces)) throw error;
    return type.read(new StrictReader(bytes, partsMax, true), bytes.length);
  }
}

const plainHead = codecOf("Head");

export const headCodec: Codec<Head> = {
  encode: writeHead,
  decode: (bytes) => {
    const head = plainHead.decode(bytes);
    checkVersion(head.current);
    for (const version of head.history) checkVersion(version);
    return head;
  },
};

/** Undefined if the head is damaged, or if there is none. */
export function readableHead(bytes: Uint8Array): Head | undefined {
  if (bytes.length === 0) return undefined;
  try {
    return headCodec.decode(bytes);
  } catch (error) {
    if (!isOperatingFailure(error)) throw error;
    return undefined;
  }
}

function checkVersion(version: Version): void {
  const problem = validateVersion(version);
  if (problem !== undefined) throw new QdfsError("BAD_REQUEST", `not a Head message: ${problem}`);
}

function validateVersion(version: Version): string | undefined {
  return version.operation === null ? "a version without its operation" : validateExtents(version);
}

export const mapCodec: Codec<ClusterMap> = codecOf("ClusterMap");

export const batchCodec: Codec<Batch> = codecOf("Batch", PARTS_MAX);
