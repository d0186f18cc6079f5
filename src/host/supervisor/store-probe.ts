/** Finds out which store answers at a port of this machine, and which store a directory holds. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { systemCode } from "../../core/base/errors.ts";
import { parseJson } from "../../core/base/json.ts";
import { MACHINE_PORT_OFFSET } from "./machine-route.ts";

export const PROBE_MS = 1_000;

export interface Answer {
  /** It is undefined if no SuperNode has answered. */
  readonly clusterId?: string | undefined;
  readonly needsToken?: boolean;
  /** True if something listens there, but has not answered in time. */
  readonly isSilent?: boolean;
}

export function localAddress(port: number): string {
  return `127.0.0.1:${port}`;
}

export async function askPort(port: number, timeoutMs: number = PROBE_MS): Promise<Answer> {
  const { findHttpPort } = await import("../../adapters/transport/server-hints.ts");
  const signal = AbortSignal.timeout(timeoutMs);
  const { clusterId, isPlain } = (await findHttpPort(localAddress(port), signal).catch(() => undefined)) ?? {};
  return clusterId === undefined ? { isSilent: signal.aborted } : { clusterId, needsToken: !isPlain };
}

/** The user who runs the store with this port, if the system can tell. A machine of a list may have no SuperNode on loopback. */
export async function userAt(port: number): Promise<number | undefined> {
  const { userOfListener } = await import("../../adapters/transport/owner/socket-users.ts");
  const address = "127.0.0.1";
  const machinePort = port + MACHINE_PORT_OFFSET;
  return (
    userOfListener({ address, port }) ?? (machinePort < 2 ** 16 ? userOfListener({ address, port: machinePort }) : undefined)
  );
}

/**
 * The ID of the cluster in the directory of a store or of one server. It is "" if there is none, and undefined if this user
 * cannot tell. Call this rarely, because the disk may hang or sleep.
 */
export async function clusterInDirectory(directory: string): Promise<string | undefined> {
  const { clusterRootOf, isServerDirectory } = await import("./up-directory.ts");
  const root = clusterRootOf(directory);
  const names = unlessMissing(() => readdirSync(root).filter(isServerDirectory), []);
  const ids = [".", ...(names ?? [])].map((name) =>
    unlessMissing((): unknown => Object(parseJson(readFileSync(join(root, name, "identity.json"), "utf8"))).clusterId, ""),
  );
  const found = ids.find((id) => typeof id === "string" && id !== "");
  if (typeof found === "string") return found;
  return names === undefined || ids.includes(undefined) ? undefined : "";
}

/** Returns `absent` if the file does not exist, and undefined if it cannot be read. */
function unlessMissing<Value>(read: () => Value, absent: Value): Value | undefined {
  try {
    return read();
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return systemCode(error) === "ENOENT" ? absent : undefined;
  }
}
