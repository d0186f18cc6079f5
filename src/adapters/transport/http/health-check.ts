/** Asks the health route of a server. The request carries no secret, so the certificate is not verified. */
import { messageOf } from "../../../core/base/errors.ts";

/** Returns the HTTP status, or an error message. A separate agent bypasses any proxy set in the environment. */
export async function statusAt(url: URL, signal: AbortSignal): Promise<number | string> {
  const { get, Agent } = url.protocol === "https:" ? await import("node:https") : await import("node:http");
  return await new Promise((resolve) => {
    get(url, { agent: new Agent(), rejectUnauthorized: false, signal }, (response) => {
      response.destroy();
      resolve(response.statusCode ?? 0);
    }).on("error", (error) => resolve(messageOf(error)));
  });
}
