/** A further gateway of `--gateways`. It gets its options from the first one (gateway-group.ts), not from flags. */

import { createInterface } from "node:readline";
import { Exit } from "../../core/base/errors.ts";
import { SETTINGS_KNOWN_MS } from "../../core/limits.ts";
import type { News, Sibling, Siblings } from "../../frontends/s3/gateway/siblings.ts";
import { serveS3 } from "../../frontends/s3/serve.ts";
import { trustAuthoritiesIn } from "../../host/local/authorities.ts";
import { takeSignals } from "../process/signals.ts";
import { DROPPED, GatewayLink, lastingKeyOf, type Message, type Start } from "./gateway-link.ts";
import { type RuntimeFlags, serverRuntime } from "./server-runtime.ts";
import { ORPHAN_DRAIN_MS } from "./serving.ts";

/** How long to wait for the sum of all metrics. It includes the time for which the first gateway waits for the others. */
const METRICS_MS = 5_000;
const ENROL_MS = 10_000;

/** Serves until SIGTERM, or until the parent process ends. @throws QdfsError as serveS3 */
export async function serveAsChild(flags: RuntimeFlags): Promise<Exit> {
  const started = Promise.withResolvers<Start>();
  const stopped = Promise.withResolvers<void>();
  /** The news that came before the gateway could hear them. */
  const early = new Map<string, News>();
  let own: Sibling | undefined;
  const answer = async (message: Message): Promise<string | undefined> => {
    // Before a gateway joins, it has not served a request, so it has cached nothing.
    if (message.kind === "dropCaches") return own === undefined || (await own.dropCaches()) ? DROPPED : undefined;
    if (message.kind === "metrics") return own?.metrics();
    if (message.kind === "start") started.resolve(message);
    else if (message.kind !== "ready" && message.kind !== "ping" && message.kind !== "enrol") hear(message);
    return undefined;
  };
  const hear = (news: News): void => {
    const key = lastingKeyOf(news);
    if (own !== undefined) own.hear(news);
    else if (key !== undefined) early.set(key, news);
  };
  const link = new GatewayLink((line) => process.stdout.write(`${line}\n`), answer);
  const orphaned = (): void => {
    link.close();
    stopped.resolve();
    setTimeout(() => process.exit(Exit.INTERRUPTED), own === undefined ? 0 : ORPHAN_DRAIN_MS);
  };
  process.stdout.on("error", () => {}); // the parent has ended, which the end of the input reports
  createInterface({ input: process.stdin })
    .on("line", (line) => link.receive(line))
    .on("close", orphaned);

  const [{ options, count, number }, runtime] = await Promise.all([started.promise, serverRuntime(flags, "s3")]);
  const cacheGroupId = await link.call({ kind: "enrol" }, ENROL_MS);
  const tls = early.get("certificate");
  const siblings: Siblings = {
    count,
    number,
    certificate: tls?.kind === "certificate" ? tls.certificate : undefined,
    cacheGroupId,
    dropCaches: async () => (await link.call({ kind: "dropCaches" }, SETTINGS_KNOWN_MS)) === DROPPED,
    join: (gateway) => {
      own = gateway;
      for (const news of early.values()) gateway.hear(news);
    },
    tell: async (news) => void (await link.call(news, SETTINGS_KNOWN_MS)),
    metrics: () => link.call({ kind: "metrics" }, METRICS_MS),
  };
  if (options.authoritiesDir !== undefined) trustAuthoritiesIn(options.authoritiesDir);
  const { drain } = await serveS3({ ...options, siblings, runtime });
  takeSignals(() => stopped.resolve());
  void link.call({ kind: "ready" }, 0);
  await stopped.promise;
  await drain();
  return Exit.DONE;
}
