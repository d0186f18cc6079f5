/**
 * What a server says about itself before anybody trusts it: where its HTTP port is, and which name its certificate has. Whoever
 * has credentials verifies the name by TLS before sending anything else (links.ts).
 *
 * Every server has two ports. People and maps know the address of the gRPC port, but our own programs use the HTTP port. So the
 * gRPC port redirects HTTP requests to it (grpc/port.ts). Then nobody has to load a gRPC library or remember a second address.
 */
import { unlessAborted } from "../../core/base/concurrency/abort.ts";
import { HTTP_FAILURE_BYTES_MAX, HTTP_HEAD_BYTES_MAX } from "../../core/limits.ts";
import { CLUSTER_HEADER } from "./cluster-header.ts";
import { fetchFrom } from "./http-requests.ts";
import { expectTokens, OWNER_TOKEN_HEADER } from "./owner/tokens.ts";
import { connectTcp } from "./tcp.ts";

/** The header in which a server with TLS gives its name, in unencrypted replies. */
export const SERVER_HEADER = "x-qdfs-server";
/** The header in which the gRPC port of such a server gives its CA certificates: each PEM in base64, separated by commas. */
export const CA_HEADER = "x-qdfs-ca";
/** The path at which a server with TLS gives its name and its CA certificate, without authentication. */
export const INTRODUCTION_TARGET = "/cluster";

const HTTP = "HTTP/1.";

/** An HTTP port, as its server describes it. */
export interface HttpPort {
  /** HOST:PORT. */
  readonly http: string;
  /** Whether it takes connections without TLS. */
  readonly isPlain: boolean;
  /** The name that the server claims its certificate has. Undefined if the server has no TLS. */
  readonly server?: string | undefined;
  /** Present if the gRPC port was asked: the CA certificates that it claims, in PEM. */
  readonly cas?: readonly string[];
  /** Present if the gRPC port was asked: the ID of its cluster, or NO_CLUSTER. */
  readonly clusterId?: string | undefined;
  /** Set if the answer was 415, with which a gRPC server refuses other requests that a proxy passes on. */
  readonly isGrpcProxy?: boolean;
}

/**
 * The HTTP port of the server at `address`, which may be either of its ports. Asks in plain text. The start of the answer shows
 * what listens there. Undefined if it does not speak HTTP/1, like a proxy for gRPC. Rejects like fetch.
 */
export async function findHttpPort(address: string, signal: AbortSignal): Promise<HttpPort | undefined> {
  const answer = await answerTo(`HEAD / HTTP/1.1\r\nhost: ${address}\r\nconnection: close\r\n\r\n`, address, signal);
  if (answer === "") {
    const { server } = await introductionOf(address, signal); // the server speaks only TLS, or has just stopped
    return { http: address, isPlain: false, server: String(server) };
  }
  if (!answer.startsWith(HTTP)) return undefined;
  if (answer.split(" ")[1] === "415") return { http: address, isPlain: true, isGrpcProxy: true };
  const wanted = headerIn(answer, OWNER_TOKEN_HEADER);
  if (wanted !== undefined) expectTokens(wanted);
  const [server, location] = [SERVER_HEADER, "location"].map((name) => headerIn(answer, name));
  // A proxy may redirect to a relative address, such as that of a page for signing in.
  if (location === undefined || !URL.canParse(location)) return { http: address, isPlain: true, server };
  const url = new URL(location);
  const { hostname, port } = endpointOf(url);
  const isPlain = url.protocol === "http:";
  const cas = (headerIn(answer, CA_HEADER)?.split(",") ?? []).map((ca) => Buffer.from(ca, "base64").toString());
  return {
    http: `${hostname}:${port}`,
    isPlain,
    server: isPlain ? server : String(server),
    cas,
    clusterId: headerIn(answer, CLUSTER_HEADER),
  };
}

/** What the server with this HTTP port says at INTRODUCTION_TARGET. Rejects like fetch. */
export async function introductionOf(http: string, signal: AbortSignal): Promise<Readonly<Record<string, unknown>>> {
  const url = `https://${http}${INTRODUCTION_TARGET}`;
  const response = await fetchFrom(url, { method: "GET", signal }, { rejectUnauthorized: false });
  const sizeBytes = Number(response.headers.get("content-length") ?? Number.POSITIVE_INFINITY);
  try {
    return Object(JSON.parse(sizeBytes <= HTTP_FAILURE_BYTES_MAX ? await response.text() : ""));
  } catch (error) {
    if (error instanceof SyntaxError) return {};
    throw error;
  }
}

/** The beginning of the answer, up to the end of its head if it is HTTP. Empty: the server has closed the connection. */
async function answerTo(request: string, address: string, signal: AbortSignal): Promise<string> {
  // parseAddress would reject port 0, which the map gives a DataNode without an address. Such a node should just look down.
  const { hostname, port } = endpointOf(new URL(`http://${address}`));
  let answer = "";
  let finish: () => void = () => {};
  const finished = new Promise<void>((resolve) => {
    finish = resolve;
  });
  const received = (bytes: Uint8Array): void => {
    answer += Buffer.from(bytes).toString("latin1");
    const isHttp = HTTP.startsWith(answer.slice(0, HTTP.length));
    if (!isHttp || answer.includes("\r\n\r\n") || answer.length > HTTP_HEAD_BYTES_MAX) finish();
  };
  const connecting = connectTcp(hostname.replace(/^\[|\]$/g, ""), port, { received, closed: finish, failed: finish });
  const socket = await unlessAborted(connecting, signal, (late) => late.terminate());
  try {
    socket.write(request);
    await unlessAborted(finished, signal);
    return answer;
  } finally {
    socket.terminate();
  }
}

/** A URL omits the default port of its scheme. */
function endpointOf({ protocol, hostname, port }: URL): { hostname: string; port: number } {
  return { hostname, port: Number(port || (protocol === "https:" ? 443 : 80)) };
}

function headerIn(head: string, name: string): string | undefined {
  const [, value] = new RegExp(`\r\n${name}:[ \t]*([^\r]*?)[ \t]*\r\n`, "i").exec(head) ?? [];
  return value || undefined;
}
