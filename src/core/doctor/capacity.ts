/** `--capacity` is a plan and not a limit: a DataNode goes on taking data above it, so the doctor has to say so. */

import { nodeName } from "../base/ids.ts";
import { formatSize } from "../base/units.ts";
import type { NodeStatus } from "../wire/generated/messages.ts";

/** What to tell the operator. Undefined: the DataNode is within its capacity. */
export function formatOverCapacity({ node, usedBytes, capacityBytes }: NodeStatus): string | undefined {
  if (capacityBytes === 0 || usedBytes <= capacityBytes) return undefined;
  const above = `${formatSize(usedBytes - capacityBytes)} more than its --capacity of ${formatSize(capacityBytes)}`;
  return `${nodeName(node.number)} holds ${above}; writes continue until its disk is full`;
}
