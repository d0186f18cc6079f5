import { Command, Option } from "clipanion";
import type { Exit } from "../../../core/base/errors.ts";
import { parseCount } from "../../../core/base/units.ts";
import { author } from "../../../host/local/author.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { accessLogOptions, openedAccessLog } from "../../flags/access-log-flags.ts";
import { logFormatOption } from "../../flags/log-format-flag.ts";
import { PORT_MAX } from "../../flags/options.ts";
import type { Output } from "../../output/output.ts";
import { isLogged, secretsFileOutside, writeSecrets } from "../../serve/secrets-file.ts";
import { serverRuntime } from "../../serve/server-runtime.ts";
import { type ConsoleReady, serveUntilStopped } from "../../serve/serving.ts";

export class ConsoleCommand extends ClientCommand {
  static override paths = [["console"]];
  static override usage = Command.Usage({
    details: `
      Serves the web console (web UI) on this machine until you press Ctrl-C. It shows the cluster's health, files and activity.
      Open the link that is printed. The link works once, for one browser on this machine, which then stays signed in for twelve
      hours. The web console uses your token, so it has exactly your permissions.

      An open cluster of \`qdfs up\` or of separate servers does not need this command, because each of its servers has the web
      console on its HTTP port.

      If you work on another machine over SSH, choose a port and forward it: \`ssh -L 7090:127.0.0.1:7090 HOST\`.
    `,
    examples: [
      ["Open the web console of the cluster that you are logged in to", "$0 console"],
      ["Use a port that SSH forwards", "$0 console --port 7090"],
    ],
  });

  readonly port = Option.String("--port", "0", { description: "PORT port to listen on (default: any free port)" });
  readonly allowOther = Option.Boolean("--allow-other", false, {
    description: "let other users of this machine open the link, as a proxy may need (default: only this user and root)",
  });
  readonly accessLog = accessLogOptions.accessLog();
  readonly accessLogSize = accessLogOptions.accessLogSize();
  override readonly logFormat = logFormatOption();
  protected override readonly reportsOutage = true;

  override async run(output: Output): Promise<Exit> {
    const port = parseCount(this.port, "--port", 0, PORT_MAX);
    const addresses = await this.addressesToPassOn();
    const [{ serveConsole }, runtime] = await Promise.all([
      import("../../../frontends/console/serve.ts"),
      serverRuntime(this, "console"),
    ]);
    const accessLog = await openedAccessLog(this);
    const { link, drain } = await serveConsole({
      runtime,
      port,
      addresses,
      by: author(),
      accessLog,
      allowsOthers: this.allowOther,
    });
    const ready: ConsoleReady = { event: "ready", role: "console", pid: process.pid };
    if (!isLogged()) {
      const words = `Open this link in your browser. Press Ctrl-C to stop.\n  ${link}`;
      return await serveUntilStopped(output, { ...ready, link }, words, drain);
    }
    const secretsFile = secretsFileOutside(`/console-${port}`);
    writeSecrets(secretsFile, { consoleLink: link });
    return await serveUntilStopped(output, { ...ready, secretsFile }, `The link for your browser is in ${secretsFile}`, drain);
  }
}
