/** Decides which real brokers the long tests run. In CI as root, a missing one is installed. */
import type { BrokerKind } from "../../src/tools/brokers/broker.ts";
import { LONG, MUST_NOT_SKIP } from "./long.ts";

/** Whether the tests with this broker run. The kind's `install` must be called before them. */
export function hasBroker(kind: BrokerKind): boolean {
  if (!LONG) return false;
  if (MUST_NOT_SKIP || kind.isInstalled()) return true;
  process.stderr.write(`NOT TESTED: ${kind.title}, which is not installed. With CI=true and as root, the test installs it.\n`);
  return false;
}
