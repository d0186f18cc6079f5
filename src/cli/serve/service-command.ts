/** The flags of every command that runs as a service. */
import { writeFileSync } from "node:fs";
import { Option } from "clipanion";
import { QdfsCommand } from "../base-command.ts";
import { logFormatOption } from "../flags/log-format-flag.ts";
import { asLocalFailure } from "../local/local-failure.ts";
import type { Output } from "../output/output.ts";

/** Answers 200 while a SuperNode or DataNode serves. */
export const READY_ROUTE = "/readyz";
/** A gateway answers 200 while every file can be written. */
export const CLUSTER_HEALTH_ROUTE = "/minio/health/cluster";

export abstract class ServiceCommand extends QdfsCommand {
  /** entry/run.ts reads the file. */
  readonly config = Option.String("--config", {
    description:
      "FILE take flags from this TOML file. Variables work, too, as in QDFS_PORT (see docs/operations/configuration.md)",
  });
  readonly healthFile = Option.String("--health-file", {
    description: "FILE note here where `qdfs health` can check this server",
  });
  override readonly logFormat = logFormatOption();

  /** Tells `qdfs health` what to ask. The server can do without, so a failure is only reported. */
  protected noteHealth(output: Output, address: string, route: string): void {
    if (this.healthFile === undefined) return;
    try {
      writeFileSync(this.healthFile, `${localUrl(address)}${route}\n`);
    } catch (error) {
      output.notice(`\`qdfs health\` will not find this server: ${asLocalFailure(error, this.healthFile).message}`);
    }
  }
}

/** Where this machine reaches a server that may listen on all addresses. The scheme may be missing. */
export function localUrl(url: string): string {
  return url.replace(/(?<=^|\/\/)(0\.0\.0\.0|\[::\])(?=:)/, "127.0.0.1");
}

/** Fields of a command that its child processes must not get as flags. */
export const NOT_FOR_CHILDREN = {
  config: undefined,
  healthFile: undefined,
  secretsFile: undefined,
  // They get it in their environment, which other users of the machine cannot see.
  supernode: undefined,
  supernodeFile: undefined,
} as const;
