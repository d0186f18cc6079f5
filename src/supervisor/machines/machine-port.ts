/**
 * The port on which machines ask each other whether they belong to a cluster. It works before there is a cluster, so it cannot
 * use the cluster's TLS. A request carries a nonce, and both sides prove with an HMAC that they know the machine key. Reports
 * hold no secrets.
 */
import { createHmac, randomUUID } from "node:crypto";
import { Agent, request } from "node:http";
import * as v from "valibot";
import { parseJson } from "../../base/json.ts";
import { isSameSecret } from "../../base/same-secret.ts";
import { isLoopback, parseAddress } from "../../base/units.ts";
import { listenFailure } from "../../transport/listen-failure.ts";
import { LOCAL_ROUTE } from "../machine-route.ts";

const REPORT_ROUTE = "/machine";
const NONCE = "qdfs-nonce";
const PROOF = "qdfs-proof";
const ASK_MS = 2_000;
const REPORT_BYTES_MAX = 256 * 1024;

const Report = v.object({
  name: v.string(),
  /** A hash of the machine's list. */
  list: v.string(),
  /** The cluster that the machine's directories belong to. Empty if they are all empty. */
  clusterId: v.string(),
  /** Missing until the machine is a member, and others can join through it. */
  member: v.optional(
    v.object({
      /** The fingerprint of the cluster key, in base64. */
      fingerprint: v.string(),
      supernodes: v.array(v.string()),
      isFounding: v.boolean(),
      /** The default number of copies that the cluster has reached, and the number that this machine's list allows. */
      copies: v.number(),
      listedCopies: v.number(),
    }),
  ),
});

export type MachineReport = v.InferOutput<typeof Report>;
export type MachineAnswer = MachineReport | "silent" | "other-secret";

export interface MachinePortOptions {
  readonly host: string;
  readonly port: number;
  readonly machineKey: string;
  readonly report: () => MachineReport;
  /** The directories that have the machine's record. Only programs on this machine are told (local-machine.ts). */
  readonly roots: () => readonly string[];
}

/** Returns the function that closes the port. @throws QdfsError ADDRESS_IN_USE, BAD_USAGE */
export function serveMachinePort({ host, port, machineKey, report, roots }: MachinePortOptions): () => void {
  const answer = ({ url, headers }: Request, from: string): Response => {
    const route = URL.parse(url)?.pathname;
    if (route === LOCAL_ROUTE && isLoopback(from)) return Response.json({ directories: roots() });
    if (route !== REPORT_ROUTE) return new Response("this port is for the machines of a qdfs cluster\n", { status: 404 });
    const nonce = headers.get(NONCE) ?? "";
    if (!isSameSecret(headers.get(PROOF) ?? "", proofOf(machineKey, "request", nonce)))
      return new Response("this machine has another cluster secret\n", { status: 403, headers: { [PROOF]: "refused" } });
    const body = JSON.stringify(report());
    return new Response(body, { headers: { [PROOF]: proofOf(machineKey, "report", nonce, body) } });
  };
  try {
    const server = Bun.serve({
      hostname: host,
      port,
      development: false,
      reusePort: false,
      maxRequestBodySize: 4_096,
      fetch: (asked, self) => answer(asked, self.requestIP(asked)?.address ?? ""),
    });
    return () => void server.stop(true);
  } catch (error) {
    throw listenFailure(error, host, port);
  }
}

/** Asks the machine at HOST:PORT for its report. It never rejects, and takes at most ASK_MS. */
export function askMachine(address: string, machineKey: string): Promise<MachineAnswer> {
  const nonce = randomUUID();
  const headers = { [NONCE]: nonce, [PROOF]: proofOf(machineKey, "request", nonce), connection: "close" };
  const { promise, resolve } = Promise.withResolvers<MachineAnswer>();
  // A separate agent bypasses any proxy in the environment.
  const asking = request({ ...parseAddress(address), path: REPORT_ROUTE, headers, agent: new Agent() }, (response) => {
    const proof = String(response.headers[PROOF]);
    let body = "";
    response.setEncoding("utf8").on("error", () => resolve("silent"));
    response.on("data", (text: string) => {
      body += text;
      if (body.length > REPORT_BYTES_MAX) resolve("silent");
    });
    response.on("end", () => {
      if (proof === "refused") return resolve("other-secret");
      const report = isSameSecret(proof, proofOf(machineKey, "report", nonce, body)) ? parseJson(body) : undefined;
      resolve(v.is(Report, report) ? report : "silent");
    });
  });
  asking.on("error", () => resolve("silent")).end();
  const late = setTimeout(() => resolve("silent"), ASK_MS);
  return promise.finally(() => {
    clearTimeout(late);
    asking.destroy();
  });
}

function proofOf(machineKey: string, ...parts: readonly string[]): string {
  return createHmac("sha256", machineKey).update(JSON.stringify(parts)).digest("base64url");
}
