import type { Runtime } from "../../core/ports.ts";
import type { MapReply } from "../../core/wire/generated/messages.ts";

/** Asks one server for its cluster map, without a token and without retries. */
export async function askMap(runtime: Runtime, address: string): Promise<MapReply> {
  const { HttpControlDialer } = await import("../../adapters/transport/http/control.ts");
  const server = new HttpControlDialer(runtime).connect(address);
  try {
    return await server.getMap();
  } finally {
    server.close();
  }
}
