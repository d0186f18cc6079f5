/** The flags of every command that runs as a service. */
import { writeFileSync } from "node:fs";
import { Option } from "clipanion";
import { formatAddress, parseAddress } from "../../base/units.ts";
import { QdfsCommand } from "../base-command.ts";
import { logFormatOption } from "../flags/log-format-flag.ts";
import { asLocalFailure } from "../local/local-failure.ts";
import type { Output } from "../output/output.ts";

const LOOPBACK_OF: Readonly<Record<string, string>> = { "0.0.0.0": "127.0.0.1", "::": "127.0.0.1" };

export abstract class ServiceCommand extends QdfsCommand {
  /** entry/run.ts reads the file. */
  readonly config = Option.String("--config", {
    description: "FILE take flags from this TOML file. Variables work, too, as in QDFS_PORT (see docs/configuration.md)",
  });
  readonly healthFile = Option.String("--health-file", {
    description: "FILE note here where `qdfs health` can check this server",
  });
  override readonly logFormat = logFormatOption();

  /** Tells `qdfs health` what to ask. The server can do without, so a failure is only reported. `address`: HOST:PORT */
  protected noteHealth(output: Output, address: string, route: string): void {
    if (this.healthFile === undefined) return;
    try {
      writeFileSync(this.healthFile, `${localAddress(address)}${route}\n`);
    } catch (error) {
      output.notice(`\`qdfs health\` will not find this server: ${asLocalFailure(error, this.healthFile).message}`);
    }
  }
}

/** Where this machine reaches a server that listens on `address`. */
export function localAddress(address: string): string {
  const { host, port } = parseAddress(address);
  return formatAddress(LOOPBACK_OF[host] ?? host, port);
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
