import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { USERS_KNOWN_MS } from "../../../../src/core/limits.ts";

const real = realRuntime("quiet");

/** How long each change has asked to wait for the gateways. */
export const waits: number[] = [];

/** A runtime in which a change of users does not really wait. Pass it only to the code under test, not to servers. */
export const runtime = {
  ...real,
  timers: {
    after(delayMs: number, callback: () => void) {
      if (delayMs === USERS_KNOWN_MS) waits.push(delayMs);
      return real.timers.after(delayMs === USERS_KNOWN_MS ? 0 : delayMs, callback);
    },
  },
};

export const POLICY = JSON.stringify({
  Version: "2012-10-17",
  Statement: [{ Effect: "Allow", Action: ["s3:GetObject"], Resource: ["arn:aws:s3:::photos/*"] }],
});
