/** The version, command and machine of a measurement, which are part of every result. */
import { availableParallelism, cpus, release, totalmem, type } from "node:os";
import { shellCommand } from "../../base/shell.ts";
import { VERSION } from "../../base/version.ts";
import type { Origin } from "../../verify/bench/result.ts";

export function originOf(args: readonly string[]): Origin {
  return {
    version: VERSION,
    command: shellCommand`qdfs ${args}`,
    machine: {
      cores: availableParallelism(),
      cpu: cpus()[0]?.model.trim() || "unknown processor",
      memoryBytes: totalmem(),
      os: `${type()} ${release()}`,
    },
  };
}
