/** Connects the web console to the cluster and to the network. */

import type { Socket } from "node:net";
import { EventLoopWatch, processMetrics } from "../../adapters/telemetry/process-metrics.ts";
import { type CertificateFiles, readCertificate, watchCertificate } from "../../adapters/transport/certificate-files.ts";
import { receivedBytes, receivedPieces } from "../../adapters/transport/http/bodies.ts";
import { errorResponse } from "../../adapters/transport/http/errors.ts";
import { isOwnSocket, otherUser } from "../../adapters/transport/owner/owner.ts";
import { canNameUsers } from "../../adapters/transport/owner/socket-users.ts";
import { connect } from "../../client/connect.ts";
import { messageOf, QdfsError } from "../../core/base/errors.ts";
import { formatAddress } from "../../core/base/units.ts";
import type { Runtime } from "../../core/ports.ts";
import { type LogDestinations, RequestLog } from "../s3/log/request-log.ts";
import type { RequestRecord } from "../s3/log/request-record.ts";
import type { S3Server } from "../s3/serve.ts";
import { KEY_FORM_BYTES_MAX } from "./access/keys.ts";
import { listenForConsole } from "./http-server.ts";
import { bookmarkRedirect } from "./minio-bookmarks.ts";
import { type Entrance, PageServer, type PageServerOptions } from "./page-server.ts";
import type { OwnGateway } from "./requests/call.ts";
import { rethrow } from "./requests/failures.ts";
import { runLogged } from "./requests/logged-request.ts";
import { methodOf } from "./sign-in/access.ts";
import { SharedSignIn } from "./sign-in/shared-sign-in.ts";
import { SignIn } from "./sign-in/sign-in.ts";

const PLAIN_TEXT = { headers: { "content-type": "text/plain;charset=utf-8" } };

interface PageOptions {
  readonly runtime: Runtime;
  /** Servers of the cluster, or a token. */
  readonly addresses: readonly string[];
  /** See PageServerOptions. */
  readonly names?: PageServerOptions["names"];
  readonly by?: string;
  readonly signIn?: Entrance;
  readonly gateway?: OwnGateway;
  readonly authority?: PageServerOptions["authority"];
  readonly accessLog?: LogDestinations["access"];
}

export function responseTo(thrown: unknown): Response {
  return errorResponse(thrown instanceof QdfsError ? thrown : new QdfsError("BUG", messageOf(thrown)));
}

export function openPageServer({ runtime, addresses, names = [], accessLog, ...options }: PageOptions): PageServer {
  // If no SuperNode answers, the web console should say so at once instead of waiting for one.
  const open = () => connect({ addresses, runtime, cacheDir: null, absentMs: 0 });
  const logging = accessLog && { log: new RequestLog(runtime, { access: accessLog }), runtime, responseTo };
  return new PageServer({ ...options, logging, runtime, connect: open, receive: receivedPieces, names });
}

export interface ServedConsole {
  /** What to open in a browser. */
  readonly link: string;
  drain(): Promise<void>;
}

interface ConsoleOptions extends PageOptions {
  readonly port: number;
  /** Whether other users of this machine may sign in with the link. */
  readonly allowsOthers?: boolean;
}

/**
 * Serves the web console on loopback only, with the permissions that `addresses` give. Browsers send its cookie to all ports of
 * the host, also to those of other users. So it serves only its own user and root, where the system can tell.
 * @throws QdfsError ADDRESS_IN_USE
 */
export async function serveConsole(options: ConsoleOptions): Promise<ServedConsole> {
  const { runtime, port, allowsOthers } = options;
  const admitted = new WeakSet<Socket>();
  const signIn = new SignIn(runtime.random, runtime.clock);
  const page = openPageServer({ ...options, signIn });
  const answer = async (request: Request, address: string, socket: Socket): Promise<Response> => {
    const call = `${methodOf(request)} ${new URL(request.url).pathname}`;
    if (call === "GET /healthz" || call === "GET /readyz") return new Response("ok\n", PLAIN_TEXT);
    if (call === "GET /metrics") return new Response(loop.metrics() + processMetrics(runtime.tracer), PLAIN_TEXT);
    if (!allowsOthers && canNameUsers() && !admitted.has(socket) && !isOwnSocket(socket))
      throw otherUser(`127.0.0.1:${server.port}`);
    admitted.add(socket);
    const answered = await page.answer(request, { address, node: 0 });
    if (answered === undefined) throw new QdfsError("NOT_FOUND", `unknown request: ${call}`);
    return answered;
  };
  const server = await listenForConsole({
    host: "127.0.0.1",
    port,
    certificate: undefined,
    answer,
    responseTo,
    timers: runtime.timers,
  });
  const loop = new EventLoopWatch(runtime);
  const drain = async (): Promise<void> => {
    loop.stop();
    await server.stop();
    await page.close();
  };
  return { link: `http://127.0.0.1:${server.port}/?key=${signIn.key}`, drain };
}

interface SharedPageOptions extends Pick<PageOptions, "runtime" | "addresses"> {
  readonly host: string;
  readonly port: number;
  /** The gateway in this process, with the root key. */
  readonly gateway: OwnGateway & Pick<S3Server, "authority">;
  readonly tls?: CertificateFiles | undefined;
}

/**
 * Serves only the web console, to everybody who signs in with the root key or as a user.
 * @throws QdfsError ADDRESS_IN_USE, BAD_USAGE, LOCAL_FILE
 */
export async function serveSharedPage({
  runtime,
  addresses,
  host,
  port,
  gateway,
  tls,
}: SharedPageOptions): Promise<ServedConsole> {
  const authority = gateway.authority();
  const signIn = new SharedSignIn(gateway, authority, runtime);
  const page = openPageServer({ runtime, addresses, names: "any", by: gateway.accessKey, signIn, gateway, authority });
  const answer = async (request: Request, address: string, record?: RequestRecord): Promise<Response> => {
    const caller = { address, node: 0 };
    const body = () => receivedBytes(request, caller, KEY_FORM_BYTES_MAX);
    const signedIn = await signIn
      .answer(request, address, body, record)
      .catch((thrown: unknown) => rethrow(thrown, runtime.log, authority.owners.gateway.client.map));
    const answered = signedIn ?? (await page.answer(request, caller, record)) ?? bookmarkRedirect(request);
    if (answered === undefined) throw new QdfsError("NOT_FOUND", "this port serves only the page. S3 has a port of its own");
    return answered;
  };
  const logging = authority.requestLog && { log: authority.requestLog, runtime, responseTo };
  const answerAndLog = (request: Request, address: string): Promise<Response> =>
    !logging?.log.isUsed
      ? answer(request, address)
      : runLogged(logging, request, signIn.arrivalOf(request, address).address, (record) => answer(request, address, record));
  const certificate = tls && readCertificate(tls);
  const server = await listenForConsole({ host, port, certificate, answer: answerAndLog, responseTo, timers: runtime.timers });
  const stopWatching = tls && certificate && watchCertificate(runtime, tls, certificate, server.renew);
  const drain = async (): Promise<void> => {
    stopWatching?.();
    await server.stop();
    await logging?.log.flush();
    await page.close();
  };
  return { link: `${tls ? "https" : "http"}://${formatAddress(host, server.port)}`, drain };
}
