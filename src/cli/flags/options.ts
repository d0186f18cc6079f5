/** Flags that several commands share. */
import { Option } from "clipanion";
import { QdfsError } from "../../core/base/errors.ts";

export const PORT_MAX = 65_535;
/** Where a DataNode listens by default. */
export const DATANODE_PORT = 7101;

/** A hidden flag that is accepted for compatibility with other tools, and asks for what the command does anyway. */
export function compatibilityFlag(names: string) {
  return Option.Boolean(names, false, { hidden: true });
}

/** The `--host` of a server. @throws QdfsError BAD_USAGE: it is empty, a URL, or has a port */
export function validateHost(host: string): void {
  if (host !== "" && !/\/|^(?:[^:]*|\[.*\]):\d+$/.test(host)) return;
  throw new QdfsError("BAD_USAGE", `--host takes an address or a name, without a scheme or a port, not ${JSON.stringify(host)}`);
}

export function grpcFlag() {
  return Option.Boolean("--grpc", false, {
    description: "send everything over gRPC to one server, for example through a tunnel or a single published port",
  });
}

export function yesFlag(what: string) {
  return Option.Boolean("--yes", false, { description: `allow ${what} even if that permanently deletes data at once` });
}

export function topDirectoryFlag() {
  return Option.Boolean("--yes", false, { description: "allow deleting in the top directory /, which has all buckets" });
}

export function watchFlag() {
  return Option.Boolean("-w,--watch", false, {
    description: "refresh the view until you press Ctrl-C; with --json, or without a terminal, print what changes",
  });
}

export function consistencyFlag() {
  return Option.String("--consistency", {
    description: "LEVEL strong (default) or eventual; eventual asks one replica only: faster, but the result may be stale",
  });
}

/** @throws QdfsError BAD_USAGE */
export function parseConsistency(text: string | undefined): "strong" | "eventual" {
  if (text === undefined || text === "strong") return "strong";
  if (text === "eventual") return "eventual";
  throw new QdfsError("BAD_USAGE", `--consistency takes strong or eventual, not ${JSON.stringify(text)}`);
}

/**
 * `A-B` (both included) or `A-` (to the end).
 * @throws QdfsError BAD_USAGE
 */
export function parseRange(text: string | undefined): { start: number; end: number } | undefined {
  if (text === undefined) return undefined;
  const match = /^(\d{1,15})-(\d{0,15})$/.exec(text);
  const start = Number(match?.[1]);
  const end = match?.[2] === "" ? Number.MAX_SAFE_INTEGER : Number(match?.[2]);
  if (start <= end) return { start, end };
  throw new QdfsError("BAD_USAGE", `--range takes A-B or A-, counted from 0 with A at most B, not ${JSON.stringify(text)}`);
}
