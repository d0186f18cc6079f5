/** `--prepare` and `--prepare-rate` of `qdfs server` and `qdfs import`. */
import { Option } from "clipanion";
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

export function nothingToPrepare(): QdfsError {
  return new QdfsError("BAD_USAGE", "--prepare needs the directory of a MinIO, or all its drives on this machine");
}
