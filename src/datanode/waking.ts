/** Which requests end the rest of a DataNode (P71). */

import type { Rest } from "../core/base/concurrency/rest.ts";
import { isCachedAsSettings, isInternalName, isWebhook } from "../core/base/register-name.ts";
import type { Caller } from "../core/ports.ts";
import type { Request } from "../core/wire/generated/messages.ts";

/**
 * A client's read of a file is a use, and so is every change except for the renewal of a webhook's lease. Gateways also read
 * settings for health checks, metrics and webhooks, and DataNodes read each other in their routine work. Such a read may be a
 * `prepare`, which changes no value.
 */
export function noteRequest(rest: Rest, request: Request, caller: Caller): void {
  const change = request.mutate ?? request.accept;
  const { read } = request;
  if (change) {
    if (!isWebhook(change.path)) rest.use("a change");
  } else if (read && caller.node === 0) {
    if (isInternalName(read.path) || isCachedAsSettings(read.path)) rest.noteQuery();
    else rest.use("a read");
  } else if (request.sequence?.wakes) rest.use("the leader has woken");
}
