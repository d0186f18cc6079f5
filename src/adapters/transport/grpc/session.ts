/**
 * The client side of sessions over gRPC. It is needed on Node.js (http/web-socket-session.ts). Each
 * attempt has its own channel, so that it never waits for the backoff of grpc-js.
 */
import type { ServiceError } from "@grpc/grpc-js";
import { QdfsError } from "../../../core/base/errors.ts";
import type { Link } from "../links.ts";
import type { Wire, WireEvents } from "../session/wire.ts";
import { clientOf, metadataOf, passThrough } from "./options.ts";
import { errorFromStatus, reasonOf } from "./status.ts";

export const SESSION_PATH = "/qdfs.v1.DataNode/Session";

/** Opens a session over gRPC. */
export function dialGrpc(address: string, events: WireEvents, link?: Link): Wire {
  const client = clientOf(address, link);
  const stream = client.makeBidiStreamRequest(SESSION_PATH, passThrough, passThrough, metadataOf(address, link), {});
  let over = false;
  const ended = (error: QdfsError): void => {
    if (over) return;
    over = true;
    client.close();
    events.ended(error);
  };
  stream.on("data", (batch: Buffer) => {
    if (!over) events.received(batch);
  });
  stream.on("drain", () => {
    if (!over) events.drained();
  });
  stream.on("error", (error: ServiceError) => {
    ended(errorFromStatus(error) ?? new QdfsError("NODE_UNREACHABLE", reasonOf(error), { address }));
  });
  stream.on("end", () => ended(new QdfsError("NODE_UNREACHABLE", "the server ended the session", { address })));
  return {
    server: link?.server,
    write: (batch) => stream.write(batch),
    close: () => {
      if (over) return;
      over = true;
      stream.cancel();
      client.close();
    },
  };
}
