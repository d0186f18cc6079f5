/** Connects `qdfs bench --s3` to its service, and removes the run's objects however the run ends. */
import { Exit, messageOf, QdfsError } from "../../../core/base/errors.ts";
import { oneLine } from "../../../core/base/text.ts";
import { locateBucket } from "../../../frontends/s3-client/locate-bucket.ts";
import { RemoteService } from "../../../verify/s3/remote-service.ts";
import type { Output } from "../../output/output.ts";
import { adviseIfInterrupted } from "../../process/signals.ts";

const ENDPOINTS_MAX = 64;
export const REQUEST_TIMEOUT_MS = 30_000;

interface ServiceFlags {
  readonly endpointUrl: readonly string[] | undefined;
  readonly profile: string | undefined;
  timeoutMs(): number | undefined;
}

/**
 * Sends no request yet.
 * @param runPrefix the prefix of the parent's run, in a client process; by default, a new one is drawn
 * @throws QdfsError BAD_USAGE, LOCAL_FILE
 */
export async function openService(url: string, flags: ServiceFlags, runPrefix?: string): Promise<RemoteService> {
  const [first, ...others] = flags.endpointUrl?.flatMap((list) => list.split(",").map((text) => text.trim())) ?? [];
  if (others.length >= ENDPOINTS_MAX) throw new QdfsError("BAD_USAGE", `--endpoint-url takes at most ${ENDPOINTS_MAX} endpoints`);
  const locate = (endpointUrl: string | undefined) =>
    locateBucket(url, { endpointUrl, profile: flags.profile }, { env: process.env });
  const { endpoint, prefix: given, ...access } = await locate(first);
  const endpoints = [endpoint, ...(await Promise.all(others.map(locate))).map((other) => other.endpoint)];
  if (new Set(endpoints.map(String)).size < endpoints.length)
    throw new QdfsError("BAD_USAGE", "--endpoint-url names an endpoint twice");
  const parents = given === "" ? [] : given.replace(/\/$/, "").split("/");
  // Some services and proxies normalize such paths, which would move the run out of its prefix.
  if ([access.bucket, ...parents].some((part) => /^\.{0,2}$/.test(part)))
    throw new QdfsError("BAD_USAGE", 'the URL after --s3 must not have an empty part, "." or ".."');
  const runtime = (await import("../../../adapters/runtime/runtime.ts")).realRuntime("quiet");
  const prefix = runPrefix ?? [...parents, `qdfs-bench-${runtime.random.hex(16)}/`].join("/");
  return new RemoteService({ ...access, endpoints, prefix, runtime, timeoutMs: flags.timeoutMs() ?? REQUEST_TIMEOUT_MS });
}

/**
 * Runs `work` in the service's prefix, and then cleans up. The first signal makes `stopped` return true, and the second one ends
 * the process. `isOwn` is as for RemoteService.cleanup.
 * @throws QdfsError the failure of `work`, or else that of the cleanup
 */
export async function inOwnPrefix(
  service: RemoteService,
  output: Output,
  work: (stopped: () => boolean) => Promise<Exit>,
  isOwn?: (key: string) => boolean,
): Promise<Exit> {
  await service.requireUsable();
  const place = oneLine(`${service.bucket}/${service.prefix}`);
  adviseIfInterrupted(`objects of this run may be left under ${place}`);
  let interrupted = false;
  const interrupt = (): void => {
    interrupted = true;
  };
  process.once("SIGINT", interrupt).once("SIGTERM", interrupt);
  const cleanup = (): Promise<void> => {
    output.notice(`deleting the objects of this run under ${place}`);
    return service.cleanup(isOwn);
  };
  try {
    const exit = await work(() => interrupted).catch(async (error: unknown) => {
      await cleanup().catch((left: unknown) => output.warning(oneLine(messageOf(left)), { prefix: service.prefix }));
      throw error;
    });
    await cleanup();
    return interrupted ? Exit.INTERRUPTED : exit;
  } finally {
    process.off("SIGINT", interrupt).off("SIGTERM", interrupt);
  }
}
