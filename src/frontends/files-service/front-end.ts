/** Answers the calls of the gRPC service Files (files.proto): moves their messages within the memory budget, and audits them. */

import { CHANGES, type FilesCall, type FilesFrontEnd, type FilesMethod } from "../../adapters/transport/grpc/files.ts";
import { codeOf, ignoreFailure, QdfsError } from "../../core/base/errors.ts";
import { INLINE_BYTES_MAX, KIB } from "../../core/limits.ts";
import type { Timers } from "../../core/ports.ts";
import { codecOf, PARTS_MAX } from "../../core/wire/codec.ts";
import { DirectWriter } from "../../core/wire/direct-writer.ts";
import type { FileChangeReply, MessageName, Messages, PutFilePiece } from "../../core/wire/generated/messages.ts";
import type { Clients } from "./clients.ts";
import { MessageMemory } from "./message-memory.ts";
import { FileOperations, type OpenedFile } from "./operations.ts";

/** With this much content, a message stays below the 4 MiB that gRPC accepts by default. */
export const UNARY_BYTES_MAX = 4_000_000;
const PIECE_BYTES = 256 * KIB;
/** Begins the field `content` of a FileReply. Later pieces have no other field, so their bytes are sent without encoding. */
const CONTENT_TAG = (2 << 3) | 2;
/** A walk through a local directory yields paths such as `./a`, whose dot is not meant as a part of the name. */
const LEADING_DOTS = /^(?:\.(?:\/+|$))+/;

type RequestName = `${"PutFile" | "GetFile" | "StatFile" | "ListFiles" | "DeleteFile" | "FileVersions"}Request`;
/** The work of a call. A change returns its reply. A read sends its own replies, and returns undefined. */
type Outcome = Promise<FileChangeReply | undefined>;

export class FrontEnd implements FilesFrontEnd {
  readonly #clients: Clients;
  /** The pools are separate, so that small calls do not wait behind streams, and a download can feed an upload. */
  readonly #requests: MessageMemory;
  readonly #uploads: MessageMemory;
  readonly #downloads: MessageMemory;
  /** Listings need a SuperNode, so versions must not wait behind them. */
  readonly #listings: MessageMemory;
  readonly #versions: MessageMemory;

  constructor(clients: Clients, timers: Timers) {
    this.#clients = clients;
    this.#requests = new MessageMemory(timers);
    this.#uploads = new MessageMemory(timers);
    this.#downloads = new MessageMemory(timers);
    this.#listings = new MessageMemory(timers);
    this.#versions = new MessageMemory(timers);
  }

  answer(call: FilesCall): Promise<void> {
    switch (call.method) {
      case "Put":
        return this.#withRequest(call, "PutFileRequest", (files, request) => {
          requireUnarySize(request.content.length, "PutStream");
          return files.put(request, request.content, { signal: call.stream.signal });
        });
      case "PutStream":
        return this.#uploads.hold(call.stream.signal, () => this.#putStream(call));
      case "Get":
      case "GetStream":
        return this.#withRequest(call, "GetFileRequest", (files, request) => this.#get(call, () => files.open(request)));
      case "Stat":
        return this.#withRequest(call, "StatFileRequest", async (files, request) =>
          send(call, "FileReply", await files.stat(request)),
        );
      case "List":
        return this.#withRequest(call, "ListFilesRequest", (files, request) =>
          this.#listings.hold(call.stream.signal, async () => send(call, "ListFilesReply", await files.list(request))),
        );
      case "Delete":
        return this.#withRequest(call, "DeleteFileRequest", (files, request) => files.delete(request));
      case "Versions":
        return this.#withRequest(call, "FileVersionsRequest", (files, request) =>
          this.#versions.hold(call.stream.signal, async () => send(call, "FileVersionsReply", await files.versions(request))),
        );
    }
  }

  close(): Promise<void> {
    return this.#clients.close();
  }

  /** Answers a call that has a single request. */
  #withRequest<Name extends RequestName>(
    call: FilesCall,
    name: Name,
    work: (files: FileOperations, request: Messages[Name]) => Outcome,
  ): Promise<void> {
    const { stream, method } = call;
    return this.#requests.hold(stream.signal, async (release) => {
      const bytes = await stream.receive();
      if (bytes === undefined || (await stream.receive()) !== undefined)
        throw new QdfsError("BAD_REQUEST", `${method} takes exactly one request`);
      if (bytes.length <= INLINE_BYTES_MAX) release();
      const request = codecOf(name, PARTS_MAX).decode(bytes);
      await this.#run(call, request.path, (files) => work(files, request));
    });
  }

  async #putStream(call: FilesCall): Promise<void> {
    const first = await nextPiece(call);
    const { file, sizeHintBytes } = first;
    if (file === null) throw new QdfsError("BAD_REQUEST", "the first piece must have `file`");
    const { signal } = call.stream;
    let checksum = file.checksum;
    const content = contentOf(call, first, (piece) => {
      checksum = piece.checksum || checksum;
    });
    await this.#run(call, file.path, (files) =>
      files.put(file, content, { signal, sizeHintBytes, expectedChecksum: () => checksum }),
    );
  }

  async #get(call: FilesCall, open: () => Promise<OpenedFile>): Promise<undefined> {
    const openChecked = async (): Promise<OpenedFile> => {
      const opened = await open();
      if (call.method === "Get") requireUnarySize(opened.sizeBytes, "GetStream");
      return opened;
    };
    let file: OpenedFile | undefined = await openChecked();
    if (file.sizeBytes <= INLINE_BYTES_MAX) return void (await sendWhole(call, file));
    // A call that waits for memory must not hold large inline content meanwhile, so it opens its file again.
    if (this.#downloads.isFull) file = undefined;
    await this.#downloads.hold(call.stream.signal, async () => {
      const opened = file ?? (await openChecked());
      // The file may have been emptied meanwhile, and an empty file has no pieces to carry the reply.
      await (call.method === "Get" || opened.sizeBytes === 0 ? sendWhole : sendPieces)(call, opened);
    });
  }

  /** Does the work with the caller's rights, and records it in the audit log with the caller's address. */
  async #run(call: FilesCall, given: string, work: (files: FileOperations) => Outcome): Promise<void> {
    const { method, delegation, caller } = call;
    // Internal registers, such as the S3 keys, have names without a leading slash. This keeps them out of reach.
    const path = given.startsWith("/") ? given : `/${given.replace(LEADING_DOTS, "")}`;
    const event = { what: `Files/${method}`, path, isRead: !CHANGES.includes(method) };
    try {
      const change = await this.#clients.use(delegation, call.stream.signal, (client) => {
        call.stream.signal.throwIfAborted();
        return work(new FileOperations(client, path, `grpc@${caller.address}`));
      });
      caller.note?.({ ...event, version: change?.version, outcome: "done" });
      // The change is made, so a reply that the client does not read must not turn into a refusal.
      if (change !== undefined) await send(call, "FileChangeReply", change).catch(ignoreFailure);
    } catch (error) {
      caller.note?.({ ...event, outcome: codeOf(error) ?? "BUG" });
      throw error;
    }
  }
}

function requireUnarySize(sizeBytes: number, instead: FilesMethod): void {
  if (sizeBytes <= UNARY_BYTES_MAX) return;
  throw new QdfsError("BAD_USAGE", `the content has ${sizeBytes} bytes. Use ${instead} for more than ${UNARY_BYTES_MAX}`);
}

async function nextPiece({ stream }: FilesCall): Promise<PutFilePiece> {
  const bytes = await stream.receive();
  if (bytes === undefined)
    throw new QdfsError("BAD_REQUEST", "the stream ended without a piece that has `last`; nothing was stored");
  return codecOf("PutFilePiece", PARTS_MAX).decode(bytes);
}

/** The content of an upload. It fails unless the client marks its end, because a stream that is cut can end like a whole one. */
async function* contentOf(
  call: FilesCall,
  first: PutFilePiece,
  onPiece: (piece: PutFilePiece) => void,
): AsyncGenerator<Uint8Array> {
  onPiece(first);
  if (first.file !== null) yield first.file.content;
  yield first.content;
  for (let piece = first; !piece.last;) {
    piece = await nextPiece(call);
    if (piece.file !== null || piece.sizeHintBytes !== 0)
      throw new QdfsError("BAD_REQUEST", "only the first piece may have `file` or `size_hint_bytes`; nothing was stored");
    onPiece(piece);
    yield piece.content;
  }
  if ((await call.stream.receive()) !== undefined)
    throw new QdfsError("BAD_REQUEST", "a piece follows the one that has `last`; nothing was stored");
}

async function sendWhole(call: FilesCall, { reply, sizeBytes, body }: OpenedFile): Promise<void> {
  const content = new Uint8Array(sizeBytes);
  let filled = 0;
  for await (const piece of body) {
    content.set(piece, filled);
    filled += piece.length;
  }
  await send(call, "FileReply", { ...reply, content });
}

async function sendPieces(call: FilesCall, { reply, body }: OpenedFile): Promise<void> {
  let isFirst = true;
  for await (const chunk of body) {
    for (let at = 0; at < chunk.length; at += PIECE_BYTES) {
      const content = chunk.subarray(at, at + PIECE_BYTES);
      if (isFirst) await send(call, "FileReply", { ...reply, content });
      else await call.stream.send(new DirectWriter().uint32(CONTENT_TAG).uint32(content.length).finish(), content);
      isFirst = false;
    }
  }
}

async function send<Name extends MessageName>({ stream }: FilesCall, name: Name, message: Messages[Name]): Promise<undefined> {
  const sizeBytes = "content" in message && message.content instanceof Uint8Array ? message.content.length + KIB : 0;
  await stream.send(codecOf(name).encode(message, sizeBytes));
}
