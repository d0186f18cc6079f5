/**
 * Limits the number of partly received gRPC requests. grpc-js buffers each one, up to MESSAGE_BYTES_MAX, before a handler can
 * refuse it, so anybody could exhaust the memory with requests that never end. Sessions have their own limits.
 */
import { ServerInterceptingCall, type ServerInterceptingCallInterface, type ServerInterceptor } from "@grpc/grpc-js";
import type { Runtime } from "../../../core/ports.ts";
import { OpenLimit } from "../open-limit.ts";
import { addressOf } from "./callers.ts";
import { statusOf } from "./status.ts";

/** A request that arrives within this time needs no slot. Nearly all do, because they are small. */
const ARRIVAL_MS = 250;
/** The maximum number of slow requests. Together they take up to 128 MiB. */
export const SLOW_REQUESTS_MAX = 32;

export function limitSlowRequests(runtime: Runtime): ServerInterceptor {
  const slots = new OpenLimit("requests in transit", SLOW_REQUESTS_MAX);
  return ({ requestStream }, call) => {
    if (requestStream) return new ServerInterceptingCall(call);
    const over = watch(call, runtime, slots);
    return new ServerInterceptingCall(call, {
      start: (next) =>
        next({
          onReceiveHalfClose: (pass) => {
            over();
            pass();
          },
          onCancel: over,
        }),
    });
  };
}

/** Refuses the request if it is slow and there is no slot for it. Returns what must be called when it has arrived or ended. */
function watch(call: ServerInterceptingCallInterface, { timers }: Runtime, slots: OpenLimit): () => void {
  const address = addressOf(call);
  let isOver = false;
  const enter = (): void => {
    if (isOver) return;
    const refusal = slots.enter(address);
    if (refusal === undefined) leave = () => slots.leave(address);
    else call.sendStatus(statusOf(refusal));
  };
  // If this process was busy, the request may be here already, and only has to be read.
  let leave = timers.after(ARRIVAL_MS, () => timers.soon(enter));
  return () => {
    if (!isOver) leave();
    isOver = true;
  };
}
