/**
 * A network in which every server is reached through a proxy in this process. The proxy knows the caller of each connection. In
 * each direction it passes the bytes on, delays them, or holds them back. A cut looks like a network that drops packets: the
 * bytes arrive when the link works again, as if TCP had retransmitted them, and only then does an end learn that the other one
 * has closed or died.
 */
import { createServer, type Server, type Socket, connect as tcpConnect } from "node:net";
import { assert } from "../../../core/base/errors.ts";
import { formatAddress, parseAddress } from "../../../core/base/units.ts";
import type { Undo } from "../cluster.ts";
import { CLIENT, type FaultKind, type ServerName } from "../faults.ts";
import type { Host, LinkFilter, Network, Party } from "./network.ts";

const HOST = "127.0.0.1";
/** Bytes held back per direction of a connection. Beyond this the proxy stops reading from the sender. */
const HELD_BYTES_MAX = 1024 * 1024;

/** What happens to the bytes on some links. Any number of rules may apply to a link. */
interface Rule {
  readonly meets: LinkFilter;
  readonly cut: boolean;
  readonly delayMs: number;
}

export interface Endpoint {
  readonly server: ServerName;
  /** The HOST:PORT where the server currently listens, or undefined if it is not listening. */
  readonly target: () => string | undefined;
}

export class ProxyNetwork implements Network {
  readonly description = "each server behind proxies";
  /** These faults need the caller of a connection, which only Linux reports. */
  readonly impossible: ReadonlySet<FaultKind> = new Set(process.platform === "linux" ? [] : ["cut", "one-way"]);
  readonly #callerOf: (port: number, proxyPort: number) => Party | undefined;
  readonly #rules = new Set<Rule>();
  readonly #connections = new Set<Connection>();
  readonly #servers: Server[] = [];

  /** `callerOf`: the server whose connection comes from `port`; undefined: no server of the cluster. */
  constructor(callerOf: (port: number, proxyPort: number) => Party | undefined) {
    this.#callerOf = callerOf;
  }

  async host(server: ServerName, listening: (port: "grpc" | "http") => string | undefined): Promise<Host> {
    const open = (port: "grpc" | "http") => this.open({ server, target: () => listening(port) });
    const address = await open("grpc");
    const args = ["--advertise", address, "--advertise-http", await open("http")];
    return { command: [], port: 0, args, address };
  }

  /** Opens a proxy for one port of a server. Resolves with the address to advertise. */
  async open(endpoint: Endpoint): Promise<string> {
    const server = createServer({ allowHalfOpen: true, noDelay: true }, (caller) => {
      const from = this.#callerOf(caller.remotePort ?? 0, caller.localPort ?? 0) ?? CLIENT;
      const connection = new Connection(this, from, endpoint, caller, () => this.#connections.delete(connection));
      this.#connections.add(connection);
      connection.go();
    });
    this.#servers.push(server);
    await new Promise<void>((resolve, reject) => {
      server.once("error", reject);
      server.listen(0, HOST, resolve);
    });
    const address = server.address();
    assert(typeof address === "object" && address !== null, "a TCP server has an address");
    return formatAddress(HOST, address.port);
  }

  cut(meets: LinkFilter): Undo {
    return this.#add({ meets, cut: true, delayMs: 0 });
  }

  delay(meets: LinkFilter, delayMs: number): Undo {
    return this.#add({ meets, cut: false, delayMs });
  }

  reset(meets: LinkFilter): void {
    for (const connection of [...this.#connections]) {
      if (meets(connection.from, connection.to) || meets(connection.to, connection.from)) connection.destroy();
    }
  }

  isCut(from: ServerName, to: ServerName): boolean {
    return [...this.#rules].some((rule) => rule.cut && rule.meets(from, to));
  }

  delayMs(from: ServerName, to: ServerName): number {
    return [...this.#rules].reduce((sum, rule) => sum + (rule.meets(from, to) ? rule.delayMs : 0), 0);
  }

  close(): void {
    for (const server of this.#servers) server.close();
    for (const connection of [...this.#connections]) connection.destroy();
  }

  #add(rule: Rule): Undo {
    this.#rules.add(rule);
    return () => {
      this.#rules.delete(rule);
      for (const connection of [...this.#connections]) connection.go();
    };
  }
}

/** A caller, the server it called, and the two directions between them. */
class Connection {
  readonly from: ServerName;
  readonly to: ServerName;
  readonly #links: ProxyNetwork;
  readonly #endpoint: Endpoint;
  readonly #caller: Socket;
  readonly #forget: () => void;
  #called: Socket | undefined;
  #pipes: readonly Pipe[] = [];
  #gone = false;

  constructor(links: ProxyNetwork, from: ServerName, endpoint: Endpoint, caller: Socket, forget: () => void) {
    this.from = from;
    this.to = endpoint.server;
    this.#links = links;
    this.#endpoint = endpoint;
    this.#caller = caller;
    this.#forget = forget;
    caller.pause();
    caller.on("error", () => undefined);
  }

  /** Forwards the bytes that the current link rules allow. */
  go(): void {
    if (this.#gone) return;
    for (const pipe of this.#pipes) pipe.pump();
    // A handshake needs both directions.
    const whole = !this.#links.isCut(this.from, this.to) && !this.#links.isCut(this.to, this.from);
    if (this.#called === undefined && whole) this.#call();
  }

  destroy(): void {
    if (this.#gone) return;
    this.#gone = true;
    this.#forget();
    for (const pipe of this.#pipes) pipe.stop();
    // A reset, not an orderly end.
    this.#caller.resetAndDestroy();
    this.#called?.resetAndDestroy();
  }

  #call(): void {
    const target = this.#endpoint.target();
    if (target === undefined) {
      this.destroy();
      return;
    }
    const called = tcpConnect({ ...parseAddress(target), allowHalfOpen: true, noDelay: true });
    this.#called = called;
    called.on("error", () => undefined);
    const over = () => {
      if (this.#pipes.every((pipe) => pipe.over)) this.destroy();
    };
    const pipe = (from: ServerName, to: ServerName, source: Socket, sink: Socket) =>
      new Pipe(
        () => (this.#links.isCut(from, to) ? undefined : this.#links.delayMs(from, to)),
        source,
        sink,
        over,
        () => this.destroy(),
      );
    this.#pipes = [pipe(this.from, this.to, this.#caller, called), pipe(this.to, this.from, called, this.#caller)];
    this.#caller.resume();
  }
}

/** One direction of a connection. */
class Pipe {
  /** The delay of bytes; undefined: no byte may pass. */
  readonly #delayMs: () => number | undefined;
  readonly #source: Socket;
  readonly #sink: Socket;
  readonly #onOver: () => void;
  readonly #onBroken: () => void;
  readonly #queue: { readonly bytes: Uint8Array; readonly dueMs: number }[] = [];
  #queuedBytes = 0;
  /** How the source ended, once it has. */
  #ended: "orderly" | "broken" | undefined;
  #blocked = false;
  #timer: ReturnType<typeof setTimeout> | undefined;
  /** All bytes and the end of the stream have passed. */
  over = false;

  constructor(delayMs: () => number | undefined, source: Socket, sink: Socket, onOver: () => void, onBroken: () => void) {
    this.#delayMs = delayMs;
    this.#source = source;
    this.#sink = sink;
    this.#onOver = onOver;
    this.#onBroken = onBroken;
    source.on("data", (bytes: Uint8Array) => this.#take(bytes));
    source.on("end", () => this.#end("orderly"));
    source.on("error", () => this.#end("broken"));
    source.on("close", () => this.#end("broken"));
    sink.on("drain", () => {
      this.#blocked = false;
      this.pump();
    });
  }

  pump(): void {
    const delayMs = this.#delayMs();
    if (delayMs === undefined || this.over) return;
    for (let next = this.#queue[0]; next !== undefined; next = this.#queue[0]) {
      if (this.#blocked) return;
      const leftMs = next.dueMs - performance.now();
      if (leftMs > 0) {
        this.#later(leftMs);
        return;
      }
      this.#queue.shift();
      this.#queuedBytes -= next.bytes.byteLength;
      this.#blocked = !this.#sink.write(next.bytes);
    }
    if (this.#ended !== undefined) this.#finish(this.#ended);
    else if (this.#source.isPaused()) this.#source.resume();
  }

  stop(): void {
    this.over = true;
    clearTimeout(this.#timer);
  }

  #take(bytes: Uint8Array): void {
    this.#queue.push({ bytes, dueMs: performance.now() + (this.#delayMs() ?? 0) });
    this.#queuedBytes += bytes.byteLength;
    if (this.#queuedBytes > HELD_BYTES_MAX) this.#source.pause();
    this.pump();
  }

  #later(delayMs: number): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      this.pump();
    }, delayMs);
  }

  #end(how: "orderly" | "broken"): void {
    if (this.#ended !== undefined) return;
    this.#ended = how;
    this.pump();
  }

  #finish(how: "orderly" | "broken"): void {
    this.over = true;
    if (how === "broken") {
      this.#onBroken();
      return;
    }
    this.#sink.end();
    this.#onOver();
  }
}
