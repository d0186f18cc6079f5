/** A client of the service Files that knows only files.proto. */
import { join } from "node:path";
import {
  Client,
  type ClientWritableStream,
  credentials,
  Metadata,
  type ServiceDefinition,
  type ServiceError,
  status,
} from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";
import type { FileChangeReply, FileReply, FileVersionsReply, ListFilesReply } from "../../../src/core/wire/generated/messages.ts";

export const PROTO_DIRECTORY = join(import.meta.dir, "../../../proto/qdfs/v1");
const SERVICE = loadSync(join(PROTO_DIRECTORY, "files.proto"), { longs: Number, defaults: true })[
  "qdfs.v1.Files"
] as ServiceDefinition<Replies>;

interface Replies {
  Put: FileChangeReply;
  PutStream: FileChangeReply;
  Delete: FileChangeReply;
  Get: FileReply;
  GetStream: FileReply;
  Stat: FileReply;
  List: ListFilesReply;
  Versions: FileVersionsReply;
}

export interface Access {
  readonly ca?: string;
  readonly tlsName?: string;
  readonly credential?: string;
}

export class PlainFiles implements Disposable {
  readonly #client: Client;
  readonly #metadata = new Metadata();

  constructor(address: string, { ca, tlsName, credential }: Access = {}) {
    const trust = ca === undefined ? credentials.createInsecure() : credentials.createSsl(Buffer.from(ca));
    const name = tlsName && { "grpc.ssl_target_name_override": tlsName };
    this.#client = new Client(address, trust, { "grpc.use_local_subchannel_pool": 1, "grpc.enable_http_proxy": 0, ...name });
    if (credential !== undefined) this.#metadata.set("authorization", `Bearer ${credential}`);
  }

  call<Method extends keyof Replies>(method: Method, request: object): Promise<Replies[Method]> {
    const { path, requestSerialize, responseDeserialize } = SERVICE[method];
    return new Promise((resolve, reject) =>
      this.#client.makeUnaryRequest(path, requestSerialize, responseDeserialize, request, this.#metadata, (error, reply) =>
        error ? reject(error) : resolve(reply),
      ),
    );
  }

  upload(): { readonly stream: ClientWritableStream<object>; readonly reply: Promise<FileChangeReply> } {
    const { path, requestSerialize, responseDeserialize } = SERVICE.PutStream;
    const { promise: reply, resolve, reject } = Promise.withResolvers<FileChangeReply>();
    const stream = this.#client.makeClientStreamRequest(
      path,
      requestSerialize,
      responseDeserialize,
      this.#metadata,
      (error, done) => (error ? reject(error) : resolve(done)),
    );
    return { stream, reply };
  }

  putStream(pieces: readonly object[]): Promise<FileChangeReply> {
    const { stream, reply } = this.upload();
    for (const piece of pieces) stream.write(piece);
    stream.end();
    return reply;
  }

  getStream(request: object): Promise<FileReply[]> {
    const { path, requestSerialize, responseDeserialize } = SERVICE.GetStream;
    return this.#client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, request, this.#metadata).toArray();
  }

  [Symbol.dispose](): void {
    this.#client.close();
  }
}

/** How a call has ended: "OK", or its status and its trailer `qdfs-outcome`, as in "NOT_FOUND refused". */
export function endOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => "OK",
    ({ code, metadata }: ServiceError) => [status[code], ...metadata.get("qdfs-outcome")].join(" "),
  );
}
