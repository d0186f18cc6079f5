/** The ready line of `qdfs up`. */
import { existsSync } from "node:fs";
import { addressesIn, tokenIn } from "../../core/access/token.ts";
import { formatMany } from "../../core/base/units.ts";
import type { ReadyLine } from "../../host/supervisor/child-protocol.ts";
import type { Output } from "../output/output.ts";
import { exportLines } from "./export-line.ts";
import { accessOf, formatAccess } from "./s3-access.ts";
import { localUrl } from "./service-command.ts";
import type { Front } from "./up-front.ts";

interface Running {
  readonly processes: readonly ReadyLine[];
  /** The cluster's address, including the administrator's token if the cluster is secure. */
  readonly address: string;
  readonly dataDir: string;
  readonly front: Front | undefined;
}

/** Prints how the commands reach a cluster whose S3 gateway cannot start yet. */
export function printWaiting(output: Output, address: string, secretsFile: string | undefined): void {
  const supernode = secretsFile === undefined ? address : addressesIn([address]).join(",");
  const words = [
    "The servers are running without S3. `qdfs doctor` says what is missing, and `qdfs get` reads the files that are available.",
    ...(supernode === address ? exportLines(address) : []),
  ];
  output.row({ event: "waiting", role: "cluster", supernode }, words.join("\n"));
}

/** Prints the secrets of a new secure cluster whose start ends before the ready line. */
export function printFounded(output: Output, { clusterId, admin, join, recoveryKey }: ReadyLine): void {
  const words = `The cluster ${clusterId} was created. ${formatRecoveryKey(recoveryKey)}`;
  output.row({ event: "founded", role: "cluster", clusterId, admin, join, recoveryKey }, words);
}

function formatRecoveryKey(recoveryKey: string | undefined): string {
  return `Keep its recovery key outside this machine, because later starts do not show it:\n  ${recoveryKey}`;
}

/** Prints how to reach the running cluster. Secrets are left out if they go to --secrets-file. */
export async function printReady(
  output: Output,
  { processes, address, dataDir, front }: Running,
  secretsFile: string | undefined,
): Promise<void> {
  const { consoleLink } = await import("../../adapters/transport/owner/owner.ts");
  const isShown = secretsFile === undefined;
  const supernode = isShown ? address : addressesIn([address]).join(",");
  const ownPage = tokenIn([address]) === undefined ? consoleLink(`${processes[0]?.http}`, process.stdout.isTTY) : "qdfs console";
  const supernodes = processes.filter(({ role }) => role === "supernode").length;
  const { clusterId, isNew, recoveryKey } = processes[0] ?? {};
  const words = [
    `${isNew ? "Created the new" : "Found the existing"} cluster ${clusterId} in ${dataDir}.`,
    `A cluster of ${formatMany(supernodes, "SuperNode")} and ${formatMany(processes.length - supernodes, "DataNode")} is running; its data is in ${dataDir}. Press Ctrl-C to stop it.`,
    ...processes.map(
      ({ id, role, grpc, http, pid }) =>
        `  ${(role === "supernode" && supernodes === 1 ? role : id).padEnd(10)} ${grpc.padEnd(22)} http ${http.padEnd(22)} pid ${pid}`,
    ),
    ...(supernode === address ? exportLines(address) : []),
    ...(isShown && recoveryKey !== undefined ? [formatRecoveryKey(recoveryKey)] : []),
    ...(!isShown && existsSync(secretsFile) ? [`  its secrets are in ${secretsFile}`] : []),
    `To see it in your browser: ${front?.page === undefined ? ownPage : `${localUrl(front.page)} (sign in with the root key)`}`,
    ...(front === undefined ? [] : formatAccess(front.s3, isShown && front.isKeyGenerated)),
  ];
  const ready = {
    event: "ready",
    role: "cluster",
    clusterId,
    isNew,
    supernode,
    processes: isShown ? processes : processes.map(({ admin: _, join: __, recoveryKey: ___, ...rest }) => rest),
    s3: front && { ...accessOf(front.s3), ...(!isShown && { secretKey: undefined }) },
    console: front?.page,
  };
  output.row(ready, words.join("\n"));
}
