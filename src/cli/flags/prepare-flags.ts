/** `--prepare` and `--prepare-rate` of `qdfs server` and `qdfs import`. */
import { Option } from "clipanion";
import { adviseWriteAccess } from "../../core/base/container-advice.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { parseRate } from "./rebalance-rate-flag.ts";

export interface PrepareFlags {
  readonly prepare?: boolean;
  readonly prepareRate?: string | undefined;
}

export function prepareOption(): boolean {
  return Option.Boolean("--prepare", false, {
    description: "copy only the content of MinIO's objects while MinIO still serves, and exit; this shortens the later move",
  });
}

export function prepareRateOption(): string | undefined {
  return Option.String("--prepare-rate", { description: "SIZE bytes per second that --prepare may copy (default: no limit)" });
}

/** Bytes per second, or undefined if there is no limit. @throws QdfsError BAD_USAGE */
export function prepareRateOf({ prepare, prepareRate }: PrepareFlags): number | undefined {
  if (prepareRate !== undefined && !prepare) throw new QdfsError("BAD_USAGE", "--prepare-rate needs --prepare");
  return parseRate(prepareRate, "--prepare-rate");
}

/** The usual advice for a closed directory changes the owner of all its files, which would lock a running MinIO out. */
export function withoutOwnerChange(error: unknown): unknown {
  if (!(error instanceof QdfsError) || error.details.hint !== adviseWriteAccess(String(error.details.file))) return error;
  const hint = 'run qdfs as the user that MinIO runs as. For MinIO\'s image, that is user: "0:0" in a compose file';
  return new QdfsError(error.code, error.message, { ...error.details, hint });
}

export function nothingToPrepare(): QdfsError {
  return new QdfsError("BAD_USAGE", "--prepare needs the directory of a MinIO, or all its drives on this machine");
}
