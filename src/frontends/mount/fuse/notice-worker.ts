/** The worker thread of notices.ts. It writes cache invalidations to the FUSE device in order, and acknowledges each. */
import { writeSync } from "node:fs";

declare const self: Worker;

self.onmessage = ({ data: { device, notice } }: MessageEvent<{ device: number; notice: Uint8Array }>) => {
  try {
    writeSync(device, notice);
  } catch {
    // The kernel has forgotten the node or the name, or the mount is gone. So it has nothing to drop.
  }
  self.postMessage(0);
};
