/** Answers the requests to a gateway's port that are not for S3: health checks, metrics, and browsers that want the console. */

import type { IncomingMessage, ServerResponse } from "node:http";
import { bearerIn } from "../../core/access/file-credential.ts";
import { isForwarded } from "../../core/base/forwarding.ts";
import { isLoopback } from "../../core/base/units.ts";
import { parseRequest } from "../s3-protocol/request.ts";
import type { ClusterMetrics } from "./cluster-metrics.ts";
import { consoleLocation, type RedirectOptions } from "./console-redirect.ts";
import type { Gateway } from "./gateway/gateway.ts";
import type { Health } from "./health.ts";

/** The path of the gateway's own metrics. It is not a valid bucket name, so it cannot collide with one. */
const METRICS_TARGET = "/.metrics";

export interface ServiceRoutes {
  readonly options: RedirectOptions & { readonly host: string };
  readonly gateway: Gateway;
  readonly health: Health;
  readonly clusterMetrics: ClusterMetrics;
}

/** Returns false, and sends nothing, if S3 must answer the request. */
export function answerServiceRoute(routes: ServiceRoutes, request: IncomingMessage, response: ServerResponse): boolean {
  const { options, gateway, health, clusterMetrics } = routes;
  const location = consoleLocation(request, options);
  if (location !== undefined) {
    response.writeHead(307, { location, "content-length": 0 }).end();
    return true;
  }
  const { method = "", url = "", headers, socket } = request;
  const { remoteAddress = "" } = socket;
  const bearer = bearerIn(headers.authorization);
  // A reverse proxy on this machine asks for others.
  const isLocal = (isLoopback(remoteAddress) || remoteAddress === options.host) && !isForwarded((name) => headers[name]);
  const isForOwnMetrics = url === METRICS_TARGET && isLocal && (headers.authorization === undefined || bearer !== undefined);
  const arrival = () => gateway.arrivalOf(parseRequest("GET", "/", request.rawHeaders), { address: remoteAddress });
  const answer = isForOwnMetrics
    ? clusterMetrics.answerLocally(bearer, arrival)
    : (health.answer(method, url, headers.authorization) ?? clusterMetrics.answer(method, url, arrival, headers.authorization));
  if (answer === undefined) return false;
  void answer.then(({ status, text }) => {
    const length = Buffer.byteLength(text) + 1;
    const type = isForOwnMetrics ? "text/plain; charset=utf-8" : "text/plain";
    response.writeHead(status, { "content-type": type, "content-length": length, "cache-control": "no-store" });
    response.end(`${text}\n`);
  });
  return true;
}
