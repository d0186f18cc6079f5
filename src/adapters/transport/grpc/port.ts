/**
 * Listens for gRPC. HTTP/2 connections go to grpc-js. HTTP/1 requests are redirected to the HTTP port (server-hints.ts). In a
 * secure cluster, only connections with TLS go to grpc-js. Plain ones are redirected or closed.
 */
import type { Server, Socket } from "node:net";
import { createSecureContext, TLSSocket } from "node:tls";
import type { Gate } from "../../../core/ports.ts";
import { CLUSTER_HEADER, NO_CLUSTER } from "../cluster-header.ts";
import { peekingServer, TLS } from "../first-bytes.ts";
import type { Owner } from "../owner/owner.ts";
import { describeWanted, OWNER_TOKEN_HEADER } from "../owner/tokens.ts";
import { CA_HEADER, SERVER_HEADER } from "../server-hints.ts";

/** The first bytes of each HTTP/2 connection (RFC 9113 section 3.4). No HTTP/1 request begins like this. */
const HTTP2 = "PRI ";
/** How long a new connection may be silent. gRPC libraries allow as much for connecting, which covers several lost packets. */
const HANDSHAKE_MS = 20_000;

export interface GrpcPortOptions {
  readonly host: string;
  readonly port: number;
  /** `HOST:PORT` of the HTTP port, or `:PORT` on the host that the client used. Undefined: there is none. */
  readonly http: string | undefined;
  /** The cluster to which the server belongs. Empty: none yet. */
  readonly clusterId?: (() => string) | undefined;
  readonly gate: Gate | undefined;
  readonly owner?: Owner | undefined;
  /** Replaces the gate's certificate. */
  readonly certificate?: string | undefined;
  /** Receives each gRPC connection, and owns it from then on. */
  readonly grpc: (socket: Socket) => void;
}

/** Starts listening on the gRPC port. Rejects with the operating system's error. */
export async function listenForGrpc(options: GrpcPortOptions): Promise<Server> {
  const { host, port, http, clusterId, gate, certificate, grpc } = options;
  const begin = gate && securely(certificate ?? gate.tls.cert, gate.tls.key, grpc);
  const server = peekingServer((socket, first) => {
    if (begin !== undefined && first[0] === TLS) {
      begin(socket, first);
      return;
    }
    const isHttp2 = first.toString("latin1", 0, HTTP2.length) === HTTP2;
    if (http !== undefined && !isHttp2) {
      socket.resume(); // reads the rest of the request. Otherwise the system might cut our answer short.
      socket.end(redirect(first.toString("latin1"), http, clusterId?.() || NO_CLUSTER, options));
      return;
    }
    if (gate !== undefined && !gate.isMixed) {
      socket.destroy();
      return;
    }
    socket.setTimeout(0);
    socket.pause();
    grpc(socket);
    socket.unshift(first);
    socket.resume();
  }, HANDSHAKE_MS);
  await new Promise<void>((resolve, reject) => {
    server.once("error", reject);
    server.listen({ host, port }, resolve);
  });
  return server;
}

/** Passes a connection on after its TLS handshake. `first`: what was already read from it. */
function securely(cert: string, key: string, grpc: (socket: Socket) => void): (socket: Socket, first: Buffer) => void {
  const secureContext = createSecureContext({ cert, key, minVersion: "TLSv1.3" });
  return (socket, first) => {
    socket.pause();
    socket.unshift(first);
    const secure = new TLSSocket(socket, { isServer: true, secureContext, ALPNProtocols: ["h2"] });
    secure.on("error", () => socket.destroy());
    secure.once("secure", () => {
      socket.setTimeout(0);
      grpc(secure);
    });
  };
}

/** While the cluster key is rotated, tokens of the former key need the former CA. */
function identityHeaders(gate: Gate): string {
  const cas = [gate.tls.ca, gate.introduction?.().former].flatMap((ca) => (ca && typeof ca === "string" ? [btoa(ca)] : []));
  return `${SERVER_HEADER}: ${gate.server}\r\n${CA_HEADER}: ${cas.join(",")}\r\n`;
}

function redirect(request: string, http: string, clusterId: string, { gate, owner }: GrpcPortOptions): string {
  const target = /^\S+ (\/\S*) HTTP\/1/.exec(request)?.[1] ?? "/";
  const named = /\r\nhost:[ \t]*([^\s/]+?)(?::\d+)?[ \t]*\r\n/i.exec(request)?.[1] ?? "localhost";
  const location = `${gate && !gate.isMixed ? "https" : "http"}://${http.startsWith(":") ? named : ""}${http}${target}`;
  const token = owner?.wantsToken ? `${OWNER_TOKEN_HEADER}: ${describeWanted()}\r\n` : "";
  const server = `${CLUSTER_HEADER}: ${clusterId}\r\n${token}${gate ? identityHeaders(gate) : ""}`;
  return `HTTP/1.1 307 Temporary Redirect\r\nlocation: ${location}\r\n${server}content-length: 0\r\nconnection: close\r\n\r\n`;
}
