/**
 * Fetches the CA certificate of a secure cluster, which is the first request of a client with a token. The server is not trusted
 * yet, so the certificate is accepted only if it matches the token's fingerprint. No secret is sent before that.
 */

import { certificateIn, otherCluster, type Token } from "../../../core/access/token.ts";
import { codeOf, isOperatingFailure, messageOf, QdfsError } from "../../../core/base/errors.ts";
import { CONNECT_MS } from "../../../core/limits.ts";
import type { Runtime } from "../../../core/ports.ts";
import { HedgedRequest, SUPERNODE_HEDGE_MS } from "../../../core/routing/hedged-request.ts";
import { HttpRequests, httpFailure } from "../http-requests.ts";
import { findHttpPort, introductionOf } from "../server-hints.ts";

export interface Introduction {
  /** The certificate of the cluster's CA, in PEM. */
  readonly ca: string;
  /** Further fields that the server sends (Gate.introduction). They are not authenticated. */
  readonly more: Readonly<Record<string, unknown>>;
}

/**
 * `address`: either port of a server. `fingerprint`: as in the token; undefined: the server's answer is self-authenticating.
 * @throws QdfsError CLUSTER_UNREACHABLE; ACCESS_DENIED: the cluster is open, or another one
 */
export async function askIntroduction(
  runtime: Runtime,
  address: string,
  fingerprint?: Uint8Array,
  requests = new HttpRequests(runtime),
): Promise<Introduction> {
  const introduction = await requests
    .run(CONNECT_MS, (signal) => introductionAt(address, signal))
    .catch((error) => {
      if (isOperatingFailure(error)) throw error;
      throw new QdfsError("CLUSTER_UNREACHABLE", `no server answers at ${address}: ${httpFailure(error).reason}`, { address });
    });
  const { ca: newest, former, ...more } = introduction;
  const sent = [newest, former].filter((one) => typeof one === "string");
  const ca = fingerprint === undefined ? sent[0] : sent.flatMap((one) => certificateIn(one, fingerprint) ?? [])[0];
  if (ca === undefined) throw otherCluster(address);
  return { ca, more };
}

/**
 * The certificate of a token's cluster.
 * @throws QdfsError CLUSTER_UNREACHABLE, ACCESS_DENIED: why no server has given it
 */
export async function askCertificate(runtime: Runtime, { addresses, fingerprint }: Token): Promise<string> {
  const failures: unknown[] = [];
  const requests = new HttpRequests(runtime);
  const hedged = new HedgedRequest({
    runtime,
    ask: (address) => askIntroduction(runtime, address, fingerprint, requests),
    onFailure: (error) => failures.push(error),
  });
  const answered = (await hedged.round(addresses, SUPERNODE_HEDGE_MS, Infinity)) ?? (await hedged.wait(Infinity));
  requests.close();
  if (answered !== undefined) return answered.answer.ca;
  const refusal = failures.find((failure) => codeOf(failure) !== "CLUSTER_UNREACHABLE");
  if (refusal !== undefined) throw refusal;
  const which = addresses.length > 1 ? "these servers are" : "this server is";
  const way = `If ${which} gone, write the address of another server of the cluster after the @ in the token`;
  throw new QdfsError("CLUSTER_UNREACHABLE", `${failures.map(messageOf).join("; ")}. ${way}`, { addresses });
}

async function introductionAt(address: string, signal: AbortSignal): Promise<Readonly<Record<string, unknown>>> {
  const port = await findHttpPort(address, signal);
  if (port?.server !== undefined) return await introductionOf(port.http, signal);
  throw new QdfsError("ACCESS_DENIED", `the cluster at ${address} is open. Use it without a token`, { address });
}
