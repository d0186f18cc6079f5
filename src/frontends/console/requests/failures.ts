/** Turns what a call of the web console throws into the error that the browser gets. */
import { type ErrorCode, isOperatingFailure, messageOf, QdfsError } from "../../../core/base/errors.ts";
import { asQdfsError } from "../../../core/bucket-settings/bucket-error.ts";
import { IF_DAMAGED, withSalvageAdvice } from "../../../core/cluster/map/salvage.ts";
import type { Runtime } from "../../../core/ports.ts";
import type { ClusterMap } from "../../../core/wire/generated/messages.ts";
import { S3Error } from "../../s3-protocol/s3-error.ts";

const CODES: Readonly<Record<number, ErrorCode>> = {
  400: "BAD_USAGE",
  403: "ACCESS_DENIED",
  404: "NOT_FOUND",
  500: "OUTCOME_UNKNOWN",
  503: "CLUSTER_UNREACHABLE",
};

/** Converts the errors of S3 and of buckets. A deleted file is reported like any missing one, without its kept versions. */
export function asConsoleError(thrown: unknown): unknown {
  if (thrown instanceof QdfsError && thrown.code === "NOT_FOUND" && "kept" in thrown.details) {
    const { path, version } = thrown.details;
    return new QdfsError("NOT_FOUND", version ? `${path}@${version} is not kept` : `${path} does not exist`, { path });
  }
  if (!(thrown instanceof S3Error)) return asQdfsError(thrown);
  return Object.assign(new QdfsError(CODES[thrown.status] ?? "WRONG_STATE", thrown.message), { cause: thrown });
}

/** The details of a temporary failure name DataNodes and partitions. Users get only the message, as from the S3 gateway. */
export function withoutClusterDetails(thrown: unknown): unknown {
  return thrown instanceof QdfsError && thrown.retry !== "never" ? new QdfsError(thrown.code, thrown.message) : thrown;
}

/** Always throws a QdfsError, even for a bug, so that the server survives. */
export function rethrow(thrown: unknown, log: Runtime["log"], map: ClusterMap | undefined): never {
  const error = asConsoleError(thrown);
  if (map !== undefined && error instanceof QdfsError && error.retry !== "never") {
    const message = withSalvageAdvice(error.message, map);
    if (message !== error.message) throw new QdfsError(error.code, message, error.details);
    if (error.details.hasDamage) throw new QdfsError(error.code, `${message}. ${IF_DAMAGED}`, error.details);
  }
  if (isOperatingFailure(error)) throw error;
  log.warn("a request of the page failed because of a bug in qdfs", { why: messageOf(error) });
  throw new QdfsError("BUG", messageOf(error));
}
