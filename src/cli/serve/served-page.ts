/** The web console on a server's HTTP port. It is loaded at the first browser request, because most servers never get one. */

import type { Caller, Runtime } from "../../core/ports.ts";
import type { PageServer } from "../../frontends/console/page-server.ts";
import type { LogDestinations } from "../../frontends/s3/log/request-log.ts";

export class ServedPage {
  readonly #runtime: Runtime;
  readonly #names: readonly string[];
  readonly #accessLog: LogDestinations["access"];
  #server: Promise<PageServer> | undefined;

  /** `names` are the host names under which the web console may be opened. */
  constructor(runtime: Runtime, names: readonly string[], accessLog?: LogDestinations["access"]) {
    this.#accessLog = accessLog;
    this.#runtime = runtime;
    this.#names = names;
  }

  /** Handles a browser's request, as the PageHandler of the HTTP server. */
  readonly answer = async (request: Request, caller: Caller, http: string): Promise<Response | undefined> => {
    this.#server ??= import("../../frontends/console/serve.ts").then(({ openPageServer }) =>
      openPageServer({ runtime: this.#runtime, addresses: [http], names: this.#names, accessLog: this.#accessLog }),
    );
    const [server, { responseTo }, { keptAlive }] = await Promise.all([
      this.#server,
      import("../../frontends/console/serve.ts"),
      import("../../frontends/console/requests/late-answer.ts"),
    ]);
    return await keptAlive(request, { timers: this.#runtime.timers, responseTo }, server.answer(request, caller));
  };

  /** Closes the web console's client. Call this before the server drains, or the drain would wait for that client. */
  async close(): Promise<void> {
    await (await this.#server)?.close();
  }
}
