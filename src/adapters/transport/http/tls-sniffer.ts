/**
 * Accepts TLS and unencrypted connections on one port, while a cluster is being secured. It looks at the first byte of each
 * connection, and proxies it to one of two loopback servers in this process. That copies every byte, so it is used only during
 * the transition.
 */
import { connect, type Server, type Socket } from "node:net";
import { CONNECT_MS } from "../../../core/limits.ts";
import { peekingServer, TLS } from "../first-bytes.ts";
import type { ListeningServer } from "./listener.ts";

const INNER_HOST = "127.0.0.1";

export interface TlsSnifferOptions {
  readonly host: string;
  /** Other listeners of this user may listen on the same port. */
  readonly port: number;
  /** Starts one of the two servers. */
  readonly serve: (host: string, isSecure: boolean) => Bun.Server<unknown>;
}

export class TlsSniffer implements ListeningServer {
  readonly port: number;
  readonly #front: Server;
  readonly #secure: Bun.Server<unknown>;
  readonly #plain: Bun.Server<unknown>;
  /** The connections of clients, by the ports of our connections to the inner servers. */
  readonly #clients = new Map<number, Socket>();

  constructor({ host, port, serve }: TlsSnifferOptions) {
    this.port = port;
    this.#front = peekingServer((socket, first) => this.#pass(socket, first));
    this.#front.listen({ host, port, reusePort: true });
    // These start last, because the system chooses their ports, and could choose the public one while it is free.
    this.#secure = serve(INNER_HOST, true);
    this.#plain = serve(INNER_HOST, false);
  }

  get pendingRequests(): number {
    return this.#secure.pendingRequests + this.#plain.pendingRequests;
  }

  /** The client for which we have made this connection to an inner server. Undefined if somebody else has made it. */
  clientOf({ address, port }: { readonly address: string; readonly port: number }): Socket | undefined {
    return address === INNER_HOST ? this.#clients.get(port) : undefined;
  }

  async stop(atOnce = false): Promise<void> {
    this.#front.close();
    await Promise.all([this.#secure.stop(atOnce), this.#plain.stop(atOnce)]);
  }

  #pass(client: Socket, first: Buffer): void {
    client.setTimeout(0);
    client.pause();
    const { port = 0 } = first[0] === TLS ? this.#secure : this.#plain;
    const inner = connect({ host: INNER_HOST, port, noDelay: true });
    inner.once("connect", () => {
      const { localPort = 0 } = inner;
      this.#clients.set(localPort, client);
      inner.once("close", () => {
        if (this.#clients.get(localPort) === client) this.#clients.delete(localPort);
        // Nothing reads the client's data any more. Unless its end is read, its socket never closes.
        client.resume();
        client.setTimeout(CONNECT_MS, () => client.destroy());
      });
      inner.write(first);
      client.pipe(inner).pipe(client); // the end of one side ends the other, after everything was sent
    });
    inner.on("error", () => client.destroy());
    client.once("close", () => inner.destroy());
  }
}
