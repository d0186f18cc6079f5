/** Traces of this process. Without a collector in the environment (docs/operations/monitoring.md#traces), nothing is loaded. */

import type { OtlpTracer } from "../../adapters/telemetry/otlp-tracer.ts";
import type { Runtime } from "../../core/ports.ts";

let tracer: OtlpTracer | undefined;

/** The same runtime, with a tracer if there is a collector. `service`: the name of this program there. */
export async function withTracer(runtime: Runtime, service: string): Promise<Runtime> {
  const { OTEL_EXPORTER_OTLP_ENDPOINT, OTEL_EXPORTER_OTLP_TRACES_ENDPOINT } = process.env;
  if (!OTEL_EXPORTER_OTLP_ENDPOINT && !OTEL_EXPORTER_OTLP_TRACES_ENDPOINT) return runtime;
  if (tracer === undefined) {
    const [{ otlpOptions }, { OtlpTracer }, { HttpRequests }] = await Promise.all([
      import("../../adapters/telemetry/otlp-options.ts"),
      import("../../adapters/telemetry/otlp-tracer.ts"),
      import("../../adapters/transport/http-requests.ts"),
    ]);
    const options = otlpOptions(process.env, service, runtime.log);
    if (options === undefined) return runtime;
    tracer = new OtlpTracer(runtime, options, new HttpRequests(runtime));
  }
  return { ...runtime, tracer };
}

/** Sends the last traces, at the end of the process. */
export async function endTracing(): Promise<void> {
  await tracer?.close();
}
