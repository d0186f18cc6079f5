/** One request and its answer over a MemoryNetwork, for control calls and chunks. */

import { QdfsError } from "../../../core/base/errors.ts";
import { type Levels, ownLevelOf } from "../../../core/cluster/levels/store-level.ts";
import type { Runtime } from "../../../core/ports.ts";
import { codecOf } from "../../../core/wire/codec.ts";
import { errorOf, failureOf } from "../../../core/wire/failure.ts";
import type { MemoryNetwork, MemoryServices } from "./network.ts";

const failureCodec = codecOf("Failure");

export interface Exchange<S, T> {
  readonly from: string;
  readonly to: string;
  readonly limitMs: number;
  /** The service to call. Undefined if no server listens there. */
  readonly service: (services: MemoryServices) => S | undefined;
  readonly run: (service: S, levels: Levels) => Promise<T>;
  /** The caller's error if there is no answer. `sent` means that the server may have carried out the request. */
  readonly failure: (why: string, sent: boolean) => QdfsError;
}

/** A duplicated request runs twice, and the first answer counts. Errors are encoded and decoded, as on a real wire. */
export function exchange<S, T>(network: MemoryNetwork, runtime: Runtime, options: Exchange<S, T>): Promise<T> {
  const { from, to, limitMs, service, run, failure } = options;
  return new Promise((resolve, reject) => {
    const cancel = runtime.timers.after(limitMs, () => reject(failure(`timed out after ${limitMs} ms`, true)));
    const back = (settle: () => void): void =>
      network.carry(to, from, () => {
        cancel();
        settle();
      });
    const arrived = (): void => {
      const listener = network.listener(to);
      const asked = listener === undefined ? undefined : service(listener.services);
      if (listener === undefined || asked === undefined) {
        back(() => reject(failure("connection refused", false)));
        return;
      }
      const forget = listener.whenClosed(() => back(() => reject(failure("connection lost", true))));
      const answered = (settle: () => void): void => {
        forget();
        if (listener.open) back(settle);
      };
      run(asked, { server: ownLevelOf(listener.services), caller: ownLevelOf(runtime) }).then(
        (answer) => answered(() => resolve(answer)),
        (error) => {
          if (!(error instanceof QdfsError)) throw error;
          const packed = failureCodec.encode(failureOf(error));
          answered(() => reject(errorOf(failureCodec.decode(packed))));
        },
      );
    };
    network.carry(from, to, arrived);
  });
}
