import { existsSync } from "node:fs";
import { Command, Option } from "clipanion";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { readSmallFile } from "../../../host/local/small-file.ts";
import { QdfsCommand } from "../../base/base-command.ts";
import type { Output } from "../../output/output.ts";
import { CLUSTER_HEALTH_ROUTE } from "../../serve/service-command.ts";

const ADDRESS_DEFAULT = "127.0.0.1:9000";
const ANSWER_MS = 4_000;

export class HealthCommand extends QdfsCommand {
  static override paths = [["health"]];
  static override usage = Command.Usage({
    details: `
      Checks whether one server is ready, for example as a container's health check or readiness probe. The exit code is 0 if it
      is ready, and 5 if not. The command needs no token, uses no proxy, and does not verify certificates.

      A URL without a path is treated as an S3 gateway, which is healthy if every file can be written. Without a scheme, both
      HTTP and HTTPS are tried. Without a URL, the command checks the server that was started with the same QDFS_HEALTH_FILE, or
      else ${ADDRESS_DEFAULT}. In that case, it fails if your usual store is down while another one runs on this machine.
    `,
    examples: [
      ["The gateway on this machine", "$0 health"],
      ["A DataNode", "$0 health 10.0.0.2:7181/readyz"],
    ],
  });

  readonly url = Option.String({ name: "URL", required: false });

  override async run(output: Output): Promise<Exit> {
    const named = this.url ?? notedAddress();
    if (named === undefined) await (await import("../../base/local-stores.ts")).refuseOtherStores();
    const typed = named ?? ADDRESS_DEFAULT;
    const urls = (typed.includes("://") ? [typed] : [`http://${typed}`, `https://${typed}`]).map(parseUrl);
    const { statusAt } = await import("../../../adapters/transport/http/health-check.ts");
    const signal = AbortSignal.timeout(ANSWER_MS);
    let silence: string | undefined;
    for (const url of urls) {
      const status = await statusAt(url, signal);
      if (status === 200) {
        output.row({ url: url.href, healthy: true }, `${url.href} is healthy`);
        return Exit.DONE;
      }
      if (typeof status === "number") throw new QdfsError("CLUSTER_WAITING", `${url.href} is not healthy: HTTP status ${status}`);
      silence ??= `${url.href} does not answer: ${signal.aborted ? `${ANSWER_MS / 1_000} s have passed` : status}`;
    }
    throw new QdfsError("NODE_UNREACHABLE", silence ?? typed);
  }
}

/** What a server has written into its --health-file. @throws QdfsError LOCAL_FILE */
function notedAddress(): string | undefined {
  const file = process.env.QDFS_HEALTH_FILE;
  return file && existsSync(file) ? readSmallFile(file).trim() || undefined : undefined;
}

/** @throws QdfsError BAD_USAGE */
function parseUrl(text: string): URL {
  const url = URL.parse(text);
  if (url === null || !["http:", "https:"].includes(url.protocol))
    throw new QdfsError("BAD_USAGE", `health takes a URL, as in http://${ADDRESS_DEFAULT}, not ${JSON.stringify(text)}`);
  return url.pathname === "/" ? new URL(CLUSTER_HEALTH_ROUTE, url) : url;
}
