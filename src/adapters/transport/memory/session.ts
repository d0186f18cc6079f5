/** Sessions over a MemoryNetwork. They use the same client and server code as over a WebSocket, and the same bytes. */
import { QdfsError } from "../../../core/base/errors.ts";
import type { DiskWitness, LamportCounter, Runtime } from "../../../core/ports.ts";
import type { Hello } from "../../../core/wire/generated/messages.ts";
import { SessionPool } from "../session/pool.ts";
import { ServedSession } from "../session/served-session.ts";
import type { ServerWire, SessionService, Wire, WireEvents } from "../session/wire.ts";
import type { MemoryListener, MemoryNetwork } from "./network.ts";

/** Bytes in transit in one direction before the writer has to wait. */
const PIPE_BYTES_MAX = 1024 * 1024;

/** One direction of a connection. */
class Pipe {
  readonly #carry: (deliver: () => void, lost: () => void) => void;
  readonly #deliver: (bytes: Buffer) => void;
  readonly #drained: () => void;
  #underWayBytes = 0;
  #full = false;
  #paused = false;
  #whenEmpty: (() => void) | undefined;
  #arrivals: (() => void)[] = [];

  constructor(carry: (deliver: () => void, lost: () => void) => void, deliver: (bytes: Buffer) => void, drained: () => void) {
    this.#carry = carry;
    this.#deliver = deliver;
    this.#drained = drained;
  }

  write(bytes: Buffer): boolean {
    this.#underWayBytes += bytes.length;
    if (this.#underWayBytes > PIPE_BYTES_MAX) this.#full = true;
    let leavingBytes = bytes.length;
    const left = (): void => {
      this.#underWayBytes -= leavingBytes;
      leavingBytes = 0;
      this.#drainIfEmpty();
    };
    const arrive = (): void => {
      this.#deliver(bytes);
      left();
    };
    this.#carry(() => (this.#paused ? void this.#arrivals.push(arrive) : arrive()), left);
    return !this.#full;
  }

  /** Calls `run` once everything that was written has arrived or is lost. */
  whenEmpty(run: () => void): void {
    if (this.#underWayBytes === 0) run();
    else this.#whenEmpty = run;
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    const arrivals = this.#arrivals;
    this.#arrivals = [];
    for (const arrive of arrivals) arrive();
  }

  #drainIfEmpty(): void {
    if (this.#underWayBytes === 0) this.#whenEmpty?.();
    if (!this.#full || this.#underWayBytes > 0) return;
    this.#full = false;
    this.#drained();
  }
}

/** The two ends of a new connection. */
interface Ends {
  readonly network: MemoryNetwork;
  readonly runtime: Runtime;
  readonly from: string;
  readonly to: string;
  readonly events: WireEvents;
}

function connect({ network, runtime, from, to, events }: Ends, listener: MemoryListener, service: SessionService): Wire {
  let over = false;
  const unlessOver = (run: () => void): void => {
    if (!over) run();
  };
  const tell = (error: QdfsError): void =>
    network.carry(to, from, () =>
      unlessOver(() => {
        over = true;
        events.ended(error);
      }),
    );
  const out = new Pipe(
    (deliver, lost) => network.carry(from, to, deliver, lost),
    (bytes) => {
      if (listener.open) served.received(bytes);
      else lost(); // the same happens for every message to a process that has ended
    },
    () => unlessOver(() => events.drained()),
  );
  const back = new Pipe(
    (deliver, lost) => (listener.open ? network.carry(to, from, deliver, lost) : runtime.timers.soon(lost)),
    (bytes) => unlessOver(() => events.received(bytes)),
    () => served.drained(),
  );
  const lost = (): void => tell(new QdfsError("NODE_UNREACHABLE", "connection lost", { address: to }));
  const forget = listener.whenClosed(() => {
    served.gone();
    lost();
  });
  const serverWire: ServerWire = {
    caller: network.callerAt(from),
    write: (bytes) => back.write(bytes),
    end: (error = new QdfsError("NODE_UNREACHABLE", "the server ended the session", { address: to })) => {
      forget();
      tell(error);
    },
    pause: () => out.pause(),
    resume: () => out.resume(),
  };
  const served = new ServedSession(runtime, serverWire, service);
  const close = (): void => {
    over = true;
    forget();
    network.carry(from, to, () => out.whenEmpty(() => served.gone()));
  };
  return { write: (bytes) => out.write(bytes), close };
}

function refuse({ network, from, to, events }: Ends): Wire {
  let over = false;
  const close = (): void => {
    over = true;
  };
  network.carry(from, to, () => {
    if (over) return;
    close();
    events.ended(new QdfsError("NODE_UNREACHABLE", "connection refused", { address: to }));
  });
  return { write: () => true, close };
}

export class MemorySessionDialer extends SessionPool {
  /** `from` is this process's endpoint in the network. */
  constructor(
    network: MemoryNetwork,
    from: string,
    runtime: Runtime,
    counter: LamportCounter,
    hello: () => Hello,
    disks?: DiskWitness,
  ) {
    const dial = (to: string, events: WireEvents): Wire => {
      const ends = { network, runtime, from, to, events };
      const listener = network.listener(to);
      const service = listener?.services.sessions;
      return listener === undefined || service === undefined ? refuse(ends) : connect(ends, listener, service);
    };
    super({ runtime, counter, hello, dial, disks });
  }
}
