/** The flags of every command that runs as a service. */
import { writeFileSync } from "node:fs";
import { Option } from "clipanion";
import type { Exit } from "../../core/base/errors.ts";
import { asLocalFailure } from "../../host/local/local-failure.ts";
import { QdfsCommand } from "../base/base-command.ts";
import { logFormatOption } from "../flags/log-format-flag.ts";
import type { Output } from "../output/output.ts";
import { expectStop } from "../process/signals.ts";

/** The route that answers 200 while a SuperNode or DataNode is serving. */
export const READY_ROUTE = "/readyz";
/** The route at which a gateway answers 200 while every file can be written. */
export const CLUSTER_HEALTH_ROUTE = "/minio/health/cluster";

export abstract class ServiceCommand extends QdfsCommand {
  /** The configuration file. It is read by entry/run.ts before the command runs. */
  readonly config = Option.String("--config", {
    description:
      "FILE read flags from this TOML file. Environment variables work, too, as in QDFS_PORT (see docs/operations/gateways.md#configuration)",
  });
  readonly healthFile = Option.String("--health-file", {
    description: "FILE write this server's health check URL to this file, where `qdfs health` finds it",
  });
  readonly noRest = Option.Boolean("--no-rest", false, {
    description: "keep the full rate of heartbeats and checks while nobody uses the cluster, which costs more CPU time",
  });
  override readonly logFormat = logFormatOption();

  readonly #notices: string[] = [];

  /** Prints a notice about the settings when the server starts. */
  noteAtStart(text: string): void {
    this.#notices.push(text);
  }

  protected override announce(output: Output): void {
    for (const text of this.#notices) output.notice(text);
  }

  override async execute(): Promise<Exit> {
    expectStop();
    return await super.execute();
  }

  /** Writes the health check URL to --health-file for `qdfs health`. A failure is reported, but does not stop the server. */
  protected noteHealth(output: Output, address: string, route: string): void {
    if (this.healthFile === undefined) return;
    try {
      writeFileSync(this.healthFile, `${localUrl(address)}${route}\n`);
    } catch (error) {
      output.notice(`\`qdfs health\` will not find this server: ${asLocalFailure(error, this.healthFile).message}`);
    }
  }
}

/** Replaces a wildcard host in a URL or address with 127.0.0.1. */
export function localUrl(url: string): string {
  return url.replace(/(?<=^|\/\/)(0\.0\.0\.0|\[::\])(?=:)/, "127.0.0.1");
}

/** Fields of a command that its child processes must not get as flags. */
export const NOT_FOR_CHILDREN = {
  config: undefined,
  healthFile: undefined,
  secretsFile: undefined,
  // Children get these in their environment, which other users of the machine cannot see.
  auditAnchor: undefined,
  supernode: undefined,
  supernodeFile: undefined,
} as const;
