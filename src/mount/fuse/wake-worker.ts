/** The thread of reader.ts. For each message, it sleeps until the kernel has a request or is gone, and then answers. */
import { pollDevice } from "./libc.ts";

declare const self: Worker;

self.onmessage = ({ data: device }: MessageEvent<number>) => {
  while (pollDevice(device, -1) === "nothing");
  self.postMessage(0);
};
