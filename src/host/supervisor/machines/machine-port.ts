/**
 * The port on which machines ask each other whether they belong to a cluster. It works before there is a cluster, so it cannot
 * use the cluster's TLS. A request carries a nonce, and both sides prove with an HMAC that they know the machine key. Reports
 * hold no secrets.
 */

import { createHmac, randomUUID } from "node:crypto";
import { Agent, request } from "node:http";
import * as v from "valibot";
import { withLevel } from "../../../adapters/transport/level-path.ts";
import { listenFailure } from "../../../adapters/transport/listen-failure.ts";
import { peerAddresses } from "../../../adapters/transport/peer-addresses.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import { asFailure } from "../../../core/base/failure.ts";
import { isForwarded } from "../../../core/base/forwarding.ts";
import { parseJson } from "../../../core/base/json.ts";
import { isSameSecret } from "../../../core/base/same-secret.ts";
import { isLoopback, parseAddress } from "../../../core/base/units.ts";
import { DISK_FAULTS } from "../../../core/cluster/health/disk-problem.ts";
import { STORE_LEVEL } from "../../../core/cluster/levels/store-level.ts";
import { LOCAL_ROUTE, type LocalAnswer } from "../machine-route.ts";
import { RepairRequest } from "./repair-requests.ts";

const REPORT_ROUTE = withLevel("/machine");
const REPAIR_ROUTE = withLevel("/repair");
/** Every release begins its answer to an unknown route like this, and so to that of another store level (P45). */
const UNKNOWN_ROUTE = "this port is for the machines of a qdfs cluster";
const SAME_RELEASE = "Upgrade qdfs on all machines, and restart their servers";
const NONCE = "qdfs-nonce";
const PROOF = "qdfs-proof";
const ASK_MS = 2_000;
/** How long a repair may take, and how long its proof is valid. A rebuilt SuperNode waits a minute for the DataNodes. */
const REPAIR_MS = 90_000;
const REPORT_BYTES_MAX = 256 * 1024;

const ReportedProblem = v.object({
  machine: v.string(),
  directory: v.string(),
  fault: v.picklist(DISK_FAULTS),
  error: v.string(),
  outdated: v.optional(v.picklist(["datanode", "supernode"])),
  addresses: v.pipe(v.array(v.string()), v.readonly()),
});

const Report = v.object({
  name: v.string(),
  /** A hash of the machine's list. */
  list: v.string(),
  /** The cluster that the machine's directories belong to. Empty if they are all empty. */
  clusterId: v.string(),
  /** As in the machine's record. */
  givenUp: v.optional(v.array(v.string())),
  diskProblems: v.optional(v.pipe(v.array(ReportedProblem), v.readonly())),
  renames: v.optional(v.record(v.string(), v.string())),
  /** The name in the machine's directories, while it waits for `qdfs renumber`. */
  formerName: v.optional(v.string()),
  /** The names in the machine's list. */
  machines: v.optional(v.array(v.string())),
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
/** `silent`: no machine listens there. `unresolved`: the name has no address. `unreachable`: not even a refusal came back. */
export type MachineAnswer = MachineReport | Silence | "other-secret";
export type Silence = "silent" | "unresolved" | "unreachable" | "other-level";

export interface MachinePortOptions {
  readonly host: string;
  readonly port: number;
  readonly machineKey: string;
  readonly report: () => MachineReport;
  /** Only programs on this machine are told this (local-machine.ts). */
  readonly local: () => Promise<LocalAnswer>;
  /** @throws QdfsError */
  readonly repair: (request: RepairRequest) => Promise<void>;
}

/** Returns the function that closes the port. @throws QdfsError ADDRESS_IN_USE, BAD_USAGE */
export function serveMachinePort(options: MachinePortOptions | Pick<MachinePortOptions, "host" | "port" | "local">): () => void {
  const { host, port, local } = options;
  const answer = async (asked: Request, from: string): Promise<Response> => {
    const { url, headers } = asked;
    const route = URL.parse(url)?.pathname;
    const isLocal = isLoopback(from) && !isForwarded((name) => headers.get(name));
    if (route === LOCAL_ROUTE && isLocal) return Response.json(await local());
    if (!("machineKey" in options)) return new Response("this machine waits for its disks\n", { status: 503 });
    const { machineKey, report, repair } = options;
    if (route === REPAIR_ROUTE && isLocal) return await answerRepair(asked, machineKey, repair);
    if (route !== REPORT_ROUTE)
      return new Response(`${UNKNOWN_ROUTE} of store level ${STORE_LEVEL}. ${SAME_RELEASE}\n`, { status: 404 });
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
      maxRequestBodySize: REPORT_BYTES_MAX,
      idleTimeout: REPAIR_MS / 1_000,
      fetch: (asked, self) => answer(asked, self.requestIP(asked)?.address ?? ""),
    });
    return () => void server.stop(true);
  } catch (error) {
    throw listenFailure(error, host, port);
  }
}

/** Asks the machine at HOST:PORT for its report. It never rejects, and takes at most ASK_MS. */
export async function askMachine(address: string, machineKey: string, agent?: Agent): Promise<MachineAnswer> {
  const nonce = randomUUID();
  const reply = await exchange(
    address,
    { route: REPORT_ROUTE, nonce, proof: proofOf(machineKey, "request", nonce), agent },
    ASK_MS,
  );
  if ("failure" in reply) return silenceOf(reply.code);
  if (reply.body.startsWith(UNKNOWN_ROUTE)) return "other-level";
  if (reply.proof === "refused") return "other-secret";
  const report = isSameSecret(reply.proof, proofOf(machineKey, "report", nonce, reply.body)) ? parseJson(reply.body) : undefined;
  return v.is(Report, report) ? report : "silent";
}

function silenceOf(code = ""): Silence {
  if (/ENOTFOUND|EAI_|^DNS|^ESERVFAIL|^EREFUSED/.test(code)) return "unresolved";
  return /ETIMEDOUT|UNREACH/.test(code) ? "unreachable" : "silent";
}

/**
 * The nonce is the time of the request, so that a recorded request cannot be used later. Both sides run on this machine, so its
 * clock may be wrong.
 */
async function answerRepair(asked: Request, machineKey: string, repair: MachinePortOptions["repair"]): Promise<Response> {
  const [nonce, body] = [asked.headers.get(NONCE) ?? "", await asked.text().catch(() => "")];
  const isRecent = Math.abs(Date.now() - Number(nonce)) < REPAIR_MS;
  if (!isRecent || !isSameSecret(asked.headers.get(PROOF) ?? "", proofOf(machineKey, "repair", nonce, body)))
    return new Response("the request lacks the machine key", { status: 403 });
  const wanted = parseJson(body);
  if (!v.is(RepairRequest, wanted)) return new Response("the server does not know this request", { status: 400 });
  try {
    await repair(wanted);
    return new Response("", { headers: { [PROOF]: proofOf(machineKey, "repaired", nonce, body) } });
  } catch (error) {
    return new Response(asFailure(error).message, { status: 409 });
  }
}

/** Has the server of this machine carry out a step of a repair. @throws QdfsError WRONG_STATE, CLUSTER_UNREACHABLE */
export async function requestRepair(address: string, machineKey: string, wanted: RepairRequest): Promise<void> {
  const [nonce, body] = [String(Date.now()), JSON.stringify(wanted)];
  const proof = proofOf(machineKey, "repair", nonce, body);
  const reply = await exchange(address, { route: REPAIR_ROUTE, nonce, proof, body }, REPAIR_MS);
  if ("failure" in reply)
    throw new QdfsError("CLUSTER_UNREACHABLE", `\`qdfs server\` does not answer on this machine (${reply.failure})`);
  if (reply.body.startsWith(UNKNOWN_ROUTE))
    throw new QdfsError("WRONG_STATE", `\`qdfs server\` runs another release than this command. ${SAME_RELEASE}`);
  if (!isSameSecret(reply.proof, proofOf(machineKey, "repaired", nonce, body))) throw new QdfsError("WRONG_STATE", reply.body);
}

interface Question {
  readonly route: string;
  readonly nonce: string;
  readonly proof: string;
  readonly body?: string;
  /** Keeps connections open. Without it, the request has a connection of its own. */
  readonly agent?: Agent | undefined;
}

type Reply = { readonly proof: string; readonly body: string } | { readonly failure: string; readonly code: string | undefined };

/** Sends one request. It never rejects. */
async function exchange(address: string, { route, nonce, proof, body, agent }: Question, timeoutMs: number): Promise<Reply> {
  const { promise, resolve } = Promise.withResolvers<Reply>();
  const fail = ({ message, code }: { message: string; code?: string }): void => resolve({ failure: message, code });
  const headers = { [NONCE]: nonce, [PROOF]: proof, connection: agent ? "keep-alive" : "close" };
  const { host: name, port } = parseAddress(address);
  const host = await peerAddresses.resolve(name);
  // A separate agent bypasses any proxy in the environment.
  const options = { host, port, path: route, method: body ? "POST" : "GET", headers, agent: agent ?? new Agent() };
  const asking = request(options, (response) => {
    peerAddresses.reached(name, response.socket.remoteAddress);
    let text = "";
    response.setEncoding("utf8").on("error", fail);
    response.on("data", (more: string) => {
      text += more;
      if (text.length > REPORT_BYTES_MAX) fail({ message: "the answer is too long" });
    });
    response.on("end", () => resolve({ proof: String(response.headers[PROOF]), body: text }));
  });
  asking.on("error", fail).end(body);
  const late = setTimeout(() => fail({ message: "timeout", code: "ETIMEDOUT" }), timeoutMs);
  return await promise.finally(() => {
    clearTimeout(late);
    asking.destroy();
  });
}

function proofOf(machineKey: string, ...parts: readonly string[]): string {
  return createHmac("sha256", machineKey).update(JSON.stringify(parts)).digest("base64url");
}
