/** `--gateways`: how many processes answer S3 requests on one port. */
import { Option } from "clipanion";
import { QdfsError } from "../../core/base/errors.ts";
import { memoryBytesMin, type ProcessCounts } from "../../core/base/memory/memory-budget.ts";
import { parseCount, parseSize } from "../../core/base/units.ts";
import { MIB } from "../../core/limits.ts";
import { type MachineLimits, machineLimits } from "../../host/supervisor/machine-limits.ts";

const GATEWAYS_MAX = 64;
/** With more gateways than this, a single DataNode is the bottleneck. */
const DEFAULT_MAX = 8;
/** What the default leaves to the DataNode and the SuperNode. */
const SERVERS: MachineLimits = { cores: 2, memoryBytes: 512 * MIB };
/** What a gateway needs under load, with its buffers for uploads and downloads. */
const GATEWAY_BYTES = 256 * MIB;

export function gatewaysOption() {
  return Option.String("--gateways", {
    description:
      "N number of gateway processes that share the S3 port, on Linux (default: 1; for `server` and `up --host`, as many as the CPU and memory limits allow)",
  });
}

/** `isForOthers`: the command runs a whole cluster for other machines. `memory` is --memory. @throws QdfsError BAD_USAGE */
export function gatewayCountOf(typed: string | undefined, isForOthers: boolean, memory?: string): number {
  // Other systems let processes share a port, but give all connections to one of them.
  const canShare = process.platform === "linux";
  const budget = memory === undefined ? undefined : { memoryBytes: parseSize(memory) };
  if (typed === undefined) return isForOthers && canShare ? defaultGatewayCount({ ...machineLimits(), ...budget }) : 1;
  const count = parseCount(typed, "--gateways", 1, GATEWAYS_MAX);
  if (count > 1 && !canShare) throw new QdfsError("BAD_USAGE", "--gateways can be more than 1 only on Linux");
  return count;
}

export interface GatewayWish {
  /** The result of gatewayCountOf. */
  readonly count: number;
  /** Whether --gateways was given. */
  readonly isChosen: boolean;
}

/** Lowers the default number of gateways if the servers need more of the budget than that default leaves them. */
export function fitGateways({ count, isChosen }: GatewayWish, servers: ProcessCounts, budgetBytes: number): number {
  if (isChosen) return count;
  const serverBytes = memoryBytesMin(servers);
  const eachBytes = serverBytes > SERVERS.memoryBytes ? GATEWAY_BYTES : memoryBytesMin({ gateway: 1 });
  return Math.max(1, Math.min(count, Math.floor((budgetBytes - serverBytes) / eachBytes)));
}

export function defaultGatewayCount({ cores, memoryBytes }: MachineLimits): number {
  const fitting = Math.min(cores - SERVERS.cores, (memoryBytes - SERVERS.memoryBytes) / GATEWAY_BYTES, DEFAULT_MAX);
  return Math.max(1, Math.floor(fitting));
}
