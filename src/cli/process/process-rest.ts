/** The rest of this process, for the periodic checks that begin before the server has its runtime. */
import { Rest } from "../../core/base/concurrency/rest.ts";
import type { Runtime } from "../../core/ports.ts";

let rest: Rest | undefined;

/** Undefined until this process has a runtime that may rest. */
export function processRest(): Rest | undefined {
  return rest;
}

/** The same runtime, with a `Rest` that may begin. All such runtimes of a process share it. */
export function withRest(runtime: Runtime, needsNoConsent: boolean): Runtime {
  rest ??= new Rest({ ...runtime, needsNoConsent });
  return { ...runtime, rest };
}
