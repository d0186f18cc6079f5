/** The page on the HTTP port of a server. It is loaded when the first browser comes, because most servers never see one. */
import type { PageServer } from "../../console/page-server.ts";
import type { Caller, Runtime } from "../../ports.ts";

export class ServedPage {
  readonly #runtime: Runtime;
  readonly #names: readonly string[];
  #server: Promise<PageServer> | undefined;

  /** `names`: the hosts under which people may open it. */
  constructor(runtime: Runtime, names: readonly string[]) {
    this.#runtime = runtime;
    this.#names = names;
  }

  /** A transport/http/server.ts PageHandler. */
  readonly answer = async (request: Request, caller: Caller, http: string): Promise<Response | undefined> => {
    this.#server ??= import("../../console/serve.ts").then(({ openPageServer }) =>
      openPageServer({ runtime: this.#runtime, addresses: [http], names: this.#names }),
    );
    return await (await this.#server).answer(request, caller);
  };

  /** Call this before the server drains, or it would wait for our own connections. */
  async close(): Promise<void> {
    await (await this.#server)?.close();
  }
}
