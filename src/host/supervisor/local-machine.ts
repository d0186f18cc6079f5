/**
 * Lets commands on a machine of `qdfs server` act as its administrator. The machine's token is in its data directories, so the
 * file permissions decide who may do that: root and their owner. The server only tells local programs where the directories are.
 */
import { connect, type Socket } from "node:net";
import { addressesIn } from "../../core/access/token.ts";
import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { ignoreFailure, QdfsError } from "../../core/base/errors.ts";
import { parseJson } from "../../core/base/json.ts";
import { formatAddress, parseAddress } from "../../core/base/units.ts";
import { DISK_FAULTS, type DiskProblem } from "../../core/cluster/health/disk-problem.ts";
import { CONNECT_MS } from "../../core/limits.ts";
import { LOCAL_ROUTE, type LocalAnswer, MACHINE_PORT_OFFSET } from "./machine-route.ts";
import type { MachineRecord } from "./machines/machine-record.ts";
import { processTimers } from "./time-limit.ts";

const DEFAULT_PORT = 7000;
const ANSWER_BYTES_MAX = 256 * 1024;

type Mode = "open" | "mixed" | "secure";

/**
 * The record of the `qdfs server` on this machine, or undefined if none with a list runs on this port. QDFS_SERVER_DIR names one
 * of its directories instead, which also works while it is stopped.
 * @throws QdfsError ACCESS_DENIED: this user may not read the record; CLUSTER_UNREACHABLE: the machine is not a member yet
 */
export async function findLocalMachine(port = DEFAULT_PORT): Promise<MachineRecord | undefined> {
  const found = await findCredentials(port);
  return typeof found === "object" ? found : undefined;
}

/** The record of a machine with a list, or the token of a secure store with one directory. @throws as findLocalMachine */
async function findCredentials(port: number): Promise<MachineRecord | string | undefined> {
  const named = process.env.QDFS_SERVER_DIR;
  if (named) return await credentialsIn({ directories: [named], problems: [] });
  let mode: Mode | undefined;
  const answer = await askForDirectories(port, async () => {
    mode = await modeAt(port);
    return mode === "open";
  });
  if (answer === undefined) return undefined;
  // A mixed cluster also serves callers without a token, but only an administrator can make it secure or open.
  return mode === "mixed" ? await credentialsIn(answer).catch(ignoreFailure) : await credentialsIn(answer);
}

async function credentialsIn(answer: LocalAnswer): Promise<MachineRecord | string> {
  const { problems, onlyDisk, tokenIn } = answer;
  // A command must not touch a disk that may hang.
  const paths = tokenIn === undefined || onlyDisk?.fault === "hung" ? answer.directories : [tokenIn];
  if (paths.length === 0) throw unavailable(answer);
  const [{ readMachineRecord }, { readOwnToken }, { clusterRootOf }] = await Promise.all([
    import("./machines/machine-record.ts"),
    import("./own-token.ts"),
    import("./up-directory.ts"),
  ]);
  let why = `${paths[0]} has no token that this user can read`;
  let advice =
    process.geteuid?.() === 0
      ? "set QDFS_SERVER_DIR to a data directory of the store, as this command sees it"
      : "run the command as root or as the owner of the data directories";
  let hasNoToken = true;
  for (const root of paths.map(clusterRootOf)) {
    try {
      const found = readMachineRecord(root, "recorded") ?? (await readOwnToken(root));
      if (found !== undefined) return found;
    } catch (error) {
      if (!(error instanceof QdfsError)) throw error;
      why = error.message;
      hasNoToken = false;
      if (error.code === "WRONG_KEY") advice = "give the command the same encryption key as the server";
    }
  }
  if (onlyDisk !== undefined) throw unavailable({ problems, onlyDisk });
  const hint = `${advice}, or log in with a token: qdfs login`;
  throw new QdfsError("ACCESS_DENIED", `the cluster on this machine needs a token (${why})`, { hint, hasNoToken });
}

function unavailable({ problems, onlyDisk }: Omit<LocalAnswer, "directories">): QdfsError {
  const server = "`qdfs server` on this machine";
  if (problems.length === 0)
    return new QdfsError("CLUSTER_UNREACHABLE", `${server} is not a member of a cluster yet`, {
      hint: "its log says what it waits for",
    });
  const hint = onlyDisk
    ? "mount or repair that disk (see dmesg). If it is lost, start with an empty one, and restore your backup, which lacks all later writes"
    : "mount the right disks, or empty ones in place of lost ones. Until then, run the command on another machine";
  return new QdfsError("CLUSTER_UNREACHABLE", `${server} waits for its disks. ${problems.join("; ")}`, { hint });
}

/** HOST:PORT of the machine port on loopback. The token has the addresses of SuperNodes, from whose port all others follow. */
export function machinePortOf({ token }: MachineRecord): string {
  const [superNode = ""] = addressesIn([token]);
  return formatAddress("127.0.0.1", parseAddress(superNode).port + MACHINE_PORT_OFFSET);
}

/**
 * The token of the `qdfs server` on this machine. It also names this machine's DataNodes, so that `doctor` and `recover` find the
 * cluster when no SuperNode answers.
 * @throws QdfsError as findLocalMachine
 */
export async function findLocalToken(port = DEFAULT_PORT): Promise<string | undefined> {
  const record = await findCredentials(port);
  if (typeof record !== "object") return record;
  const [first] = addressesIn([record.token]);
  if (first === undefined) return record.token;
  const { dataNodeAddress } = await import("./machines/disk-plan.ts");
  const machine = { name: record.name, port: parseAddress(first).port };
  return [record.token, ...Object.values(record.slots).map((slot) => dataNodeAddress(machine, slot))].join(",");
}

/** A data directory of the store with this port, if that is secure or has a list. */
export async function askForDirectory(port: number): Promise<string | undefined> {
  const answer = await askForDirectories(port);
  return answer?.tokenIn ?? answer?.directories[0];
}

/** What is wrong with the directory of the `qdfs server DIR` or `qdfs up` whose SuperNode has this port. */
export async function askForOnlyDisk(port: number): Promise<DiskProblem | undefined> {
  return (await askForDirectories(port))?.onlyDisk;
}

/**
 * Undefined: the default address applies. This runs before every command that names no cluster, so it loads no HTTP client.
 * Any program can listen on the machine port. It is not even asked if that could delay or divert a command to an open cluster.
 */
async function askForDirectories(port: number, isNeedless?: () => Promise<boolean>): Promise<LocalAnswer | undefined> {
  const socket = connect({ host: "127.0.0.1", port: port + MACHINE_PORT_OFFSET }).on("error", () => {});
  socket.setTimeout(CONNECT_MS, () => socket.destroy());
  try {
    const isConnected = await new Promise((resolve) =>
      socket.on("connect", () => resolve(true)).on("close", () => resolve(false)),
    );
    socket.setTimeout(0);
    return !isConnected || (await isNeedless?.()) || socket.destroyed ? undefined : await directoriesFrom(socket);
  } finally {
    socket.destroy();
  }
}

function directoriesFrom(socket: Socket): Promise<LocalAnswer | undefined> {
  const { promise, resolve } = Promise.withResolvers<LocalAnswer | undefined>();
  let answer = "";
  socket.setEncoding("utf8").on("close", () => resolve(undefined));
  socket.on("data", (text: string) => {
    answer += text;
    const body = parseJson(answer.slice(answer.indexOf("\r\n\r\n")));
    const { directories, problems, onlyDisk, tokenIn }: Partial<Record<keyof LocalAnswer, unknown>> =
      typeof body === "object" ? { ...body } : {};
    if (Array.isArray(directories))
      resolve({
        directories: directories.map(String),
        problems: [problems ?? []].flat().map(String),
        onlyDisk: asDiskProblem(onlyDisk),
        tokenIn: typeof tokenIn === "string" ? tokenIn : undefined,
      });
    else if (answer.length > ANSWER_BYTES_MAX) resolve(undefined);
  });
  socket.write(`GET ${LOCAL_ROUTE} HTTP/1.1\r\nhost: 127.0.0.1\r\nconnection: close\r\n\r\n`);
  return withTimeout(processTimers, CONNECT_MS, promise);
}

function asDiskProblem(value: unknown): DiskProblem | undefined {
  const given: Partial<Record<keyof DiskProblem, unknown>> = typeof value === "object" ? { ...value } : {};
  const fault = DISK_FAULTS.find((one) => one === given.fault);
  const addresses = [given.addresses ?? []].flat().map(String);
  return (
    fault && { machine: String(given.machine), directory: String(given.directory), fault, error: String(given.error), addresses }
  );
}

/** The security of the cluster at the default address. Undefined: no server answers there. */
async function modeAt(port: number): Promise<Mode | undefined> {
  const { findHttpPort } = await import("../../adapters/transport/server-hints.ts");
  try {
    const { isPlain = true, server } = (await findHttpPort(`127.0.0.1:${port}`, AbortSignal.timeout(CONNECT_MS))) ?? {};
    if (!isPlain) return "secure";
    return server === undefined ? "open" : "mixed";
  } catch {
    return undefined;
  }
}
