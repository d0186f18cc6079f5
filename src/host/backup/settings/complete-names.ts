/** Backups and restores need listings that lack nothing. After a restart, a server takes a moment until it can give one. */
import type { Client } from "../../../client/client.ts";
import type { NamesOptions } from "../../../client/objects.ts";
import { backoff, deadline, retry } from "../../../core/base/concurrency/retry.ts";
import { codeOf, QdfsError } from "../../../core/base/errors.ts";
import type { Runtime } from "../../../core/ports.ts";
import type { NamePage } from "../../../core/wire/generated/messages.ts";

const WAIT_MS = 60_000;

/** @throws QdfsError CLUSTER_WAITING if the page may still lack names after a minute */
export function completeNames(client: Client, runtime: Runtime, prefix: string, options: NamesOptions): Promise<NamePage> {
  const on = (error: unknown): boolean => codeOf(error) === "CLUSTER_WAITING";
  return retry({ limit: deadline(runtime.clock, WAIT_MS), on, between: backoff(runtime, 100, 2_000) }, async () => {
    const page = await client.names(prefix, options);
    if (page.incomplete !== "") throw new QdfsError("CLUSTER_WAITING", `the list of files is incomplete: ${page.incomplete}`);
    return page;
  });
}
