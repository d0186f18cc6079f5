/** The connection of a SuperNode that stands by to the leader. A call does not wait for a leader that has fallen silent. */
import { messageOf, QdfsError } from "../../base/errors.ts";
import type { ControlConnection, ControlDialer } from "../../ports.ts";

/** With these, the leader itself is away. */
const AWAY: ReadonlySet<string> = new Set(["CLUSTER_UNREACHABLE", "SHUTTING_DOWN"]);

export class LeaderLine {
  readonly #control: ControlDialer;
  readonly #name: string;
  #address: string | undefined;
  #connection: ControlConnection | undefined;
  /** Each ends a call in progress. */
  readonly #calls = new Set<(error: QdfsError) => void>();

  /** `name`: of this SuperNode. */
  constructor(control: ControlDialer, name: string) {
    this.#control = control;
    this.#name = name;
  }

  /** `address`: HOST:PORT of the leader from now on. Undefined: none is known. */
  connect(address: string | undefined): void {
    if (address === this.#address) return;
    for (const fail of this.#calls) fail(this.#standsBy("the leader has fallen silent"));
    this.#calls.clear();
    this.#connection?.close();
    this.#address = address;
    this.#connection = address === undefined ? undefined : this.#control.connect(address);
  }

  /** @throws QdfsError SUPERSEDED: no leader answers, so the caller should try another member; or the leader's error */
  call<T>(ask: (leader: ControlConnection) => Promise<T>): Promise<T> {
    const connection = this.#connection;
    if (connection === undefined) return Promise.reject(this.#standsBy("no SuperNode leads now"));
    return new Promise((resolve, fail) => {
      this.#calls.add(fail);
      void ask(connection)
        .then(resolve, (error: unknown) => fail(isAway(error) ? this.#standsBy(messageOf(error)) : error))
        .finally(() => this.#calls.delete(fail));
    });
  }

  #standsBy(why: string): QdfsError {
    return new QdfsError("SUPERSEDED", `${this.#name} stands by, and ${why}`);
  }
}

/**
 * The leader's own refusals name no address, and they name its cluster if the first caller has another one. Without that, a
 * server of another cluster is at the leader's address.
 */
function isAway(error: unknown): boolean {
  if (!(error instanceof QdfsError)) return false;
  const { code, details } = error;
  return AWAY.has(code) || details.address !== undefined || (code === "WRONG_CLUSTER" && details.cluster === undefined);
}
