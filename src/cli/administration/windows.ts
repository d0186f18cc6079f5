import type { Client } from "../../client/connect.ts";
import type { Windows } from "../../frontends/buckets/windows.ts";

/** Loads the code for the windows of buckets only when a command needs it. */
export async function windowsOf(client: Client): Promise<Windows> {
  const [{ Windows }, { realRuntime }] = await Promise.all([
    import("../../frontends/buckets/windows.ts"),
    import("../../adapters/runtime/runtime.ts"),
  ]);
  return new Windows(client, realRuntime("quiet"));
}
