/** Requests over TLS on Node.js, whose fetch accepts no CA. Connections are kept by Node's agent, separately for each server. */
import { request } from "node:https";
import type { FetchRequest, TlsOptions } from "./fetch-options.ts";

/** Rejects like fetch. Does not follow redirects. */
export function fetchOnNode(url: string, { body, ...asked }: FetchRequest, tls: TlsOptions): Promise<Response> {
  return new Promise((resolve, reject) => {
    const asking = request(url, { ...asked, ...tls, servername: tls.serverName }, (answer) => {
      const parts: Uint8Array[] = [];
      answer.on("data", (part) => parts.push(part));
      answer.on("end", () => {
        const bytes = Buffer.concat(parts);
        resolve(new Response(bytes, { status: answer.statusCode, headers: { "content-length": `${bytes.length}` } }));
      });
      answer.on("error", reject);
    });
    asking.on("error", reject);
    asking.end(body);
  });
}
