/** The worker thread of reader.ts. For each message, it blocks until /dev/fuse has a request or is unmounted, then replies. */
import { pollDevice } from "./libc.ts";

declare const self: Worker;

self.onmessage = ({ data: device }: MessageEvent<number>) => {
  while (pollDevice(device, -1) === "nothing");
  self.postMessage(0);
};
