/** Asks the health route of a server. The request carries no secret, so the certificate is not verified. */
import { messageOf } from "../../base/errors.ts";

/** The HTTP status, or why there is none. An agent of its own keeps the request away from the proxies in the environment. */
export async function statusAt(url: URL, signal: AbortSignal): Promise<number | string> {
  const { get, Agent } = url.protocol === "https:" ? await import("node:https") : await import("node:http");
  return await new Promise((resolve) => {
    get(url, { agent: new Agent(), rejectUnauthorized: false, signal }, (response) => {
      response.destroy();
      resolve(response.statusCode ?? 0);
    }).on("error", (error) => resolve(messageOf(error)));
  });
}
