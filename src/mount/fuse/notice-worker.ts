/** The thread of notices.ts. It writes notices in order, and answers each. */
import { writeSync } from "node:fs";
import type { NodeId } from "../types.ts";
import { encodeInvalidation } from "./replies.ts";

declare const self: Worker;

self.onmessage = ({ data: { device, node } }: MessageEvent<{ device: number; node: NodeId }>) => {
  try {
    writeSync(device, encodeInvalidation(node, true));
  } catch {
    // The kernel has forgotten the node, or the mount is gone. So it has no pages either.
  }
  self.postMessage(0);
};
