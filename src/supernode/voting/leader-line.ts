/** The connection from a standby SuperNode to the leader. Pending calls fail as soon as the leader is considered down. */
import { messageOf, QdfsError } from "../../core/base/errors.ts";
import type { ControlConnection, ControlDialer } from "../../core/ports.ts";

/** Error codes which mean that the leader itself is unavailable. */
const AWAY: ReadonlySet<string> = new Set(["CLUSTER_UNREACHABLE", "SHUTTING_DOWN"]);

export class LeaderLine {
  readonly #control: ControlDialer;
  readonly #name: string;
  #address: string | undefined;
  #connection: ControlConnection | undefined;
  /** The reject functions of the calls in progress. */
  readonly #calls = new Set<(error: QdfsError) => void>();

  /** `name` is the name of this SuperNode, for error messages. */
  constructor(control: ControlDialer, name: string) {
    this.#control = control;
    this.#name = name;
  }

  /** Switches to the leader at `address` (HOST:PORT), or to none if undefined. Calls to the previous leader fail. */
  connect(address: string | undefined): void {
    if (address === this.#address) return;
    for (const fail of this.#calls) fail(this.#standbyError("the leader has fallen silent"));
    this.#calls.clear();
    this.#connection?.close();
    this.#address = address;
    this.#connection = address === undefined ? undefined : this.#control.connect(address);
  }

  /** @throws QdfsError SUPERSEDED: no leader answers, so the caller should try another member; or the leader's error */
  call<T>(ask: (leader: ControlConnection) => Promise<T>): Promise<T> {
    const connection = this.#connection;
    if (connection === undefined) return Promise.reject(this.#standbyError("no SuperNode leads now"));
    return new Promise((resolve, fail) => {
      this.#calls.add(fail);
      void ask(connection)
        .then(resolve, (error: unknown) => fail(isAway(error) ? this.#standbyError(messageOf(error)) : error))
        .finally(() => this.#calls.delete(fail));
    });
  }

  #standbyError(why: string): QdfsError {
    return new QdfsError("SUPERSEDED", `${this.#name} stands by, and ${why}`);
  }
}

/**
 * True if the error means that the leader was not reached, rather than that it refused the request. The leader's own errors have
 * no `address` detail, and its WRONG_CLUSTER has a `cluster` detail. A WRONG_CLUSTER without that detail means that a server of
 * another cluster now listens at the leader's address.
 */
function isAway(error: unknown): boolean {
  if (!(error instanceof QdfsError)) return false;
  const { code, details } = error;
  return AWAY.has(code) || details.address !== undefined || (code === "WRONG_CLUSTER" && details.cluster === undefined);
}
