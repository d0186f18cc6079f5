/** Reads MINIO_OPTS, in which the systemd unit of MinIO's packages gives flags to `minio server`. */
import { parseArgs } from "node:util";
import { messageOf, QdfsError } from "../../core/base/errors.ts";
import { shellCommand } from "../../core/base/shell.ts";

const OPTIONS = {
  address: { type: "string" },
  "console-address": { type: "string" },
  "certs-dir": { type: "string", short: "S" },
  "config-dir": { type: "string", short: "C" },
  // These change only what MinIO prints.
  quiet: { type: "boolean" },
  json: { type: "boolean" },
  anonymous: { type: "boolean" },
} as const;

export interface MinioOptions {
  readonly address: string | undefined;
  readonly consoleAddress: string | undefined;
  readonly certsDir: string | undefined;
}

/** @throws QdfsError BAD_USAGE: it has anything else, which might restrict the server */
export function parseMinioOptions(text: string = ""): MinioOptions {
  // As in systemd, quotes keep a word together. MinIO also takes a long flag with one dash.
  const words = text.replace(/^(["'])((?:(?!\1).)*)\1$/s, "$2").match(/(?:"[^"]*"|'[^']*'|\S)+/g) ?? [];
  const args = words.map((word) => word.replace(/(["'])(.*?)\1/g, "$2").replace(/^-(?=[a-z]{2})/, "--"));
  try {
    const { values } = parseArgs({ args, options: OPTIONS });
    const configDir = values["config-dir"];
    const certsDir = values["certs-dir"] ?? (configDir && `${configDir}/certs`);
    return { address: values.address, consoleAddress: values["console-address"], certsDir };
  } catch (error) {
    throw new QdfsError("BAD_USAGE", `MINIO_OPTS cannot be honoured: ${messageOf(error).split(". ")[0]}`, {
      hint: "it may have --address, --console-address, --certs-dir and --config-dir. Give other flags to the command itself",
    });
  }
}

/** Other servers may share the variables of `qdfs server`, but do not take MinIO's flags. @throws QdfsError BAD_USAGE */
export function refuseMinioOptions(server: string, text: string | undefined): void {
  if (Object.values(parseMinioOptions(text)).every((value) => value === undefined)) return;
  throw new QdfsError("BAD_USAGE", `MINIO_OPTS cannot be honoured by \`${shellCommand`qdfs ${server}`}\``, {
    hint: "run `qdfs server`, which is the unit qdfs-server in the Debian package, or unset the variable",
  });
}
