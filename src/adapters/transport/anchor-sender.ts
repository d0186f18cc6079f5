/** Where a SuperNode sends the hashes of its audit log: a file, or a URL that takes them by POST. */

import { open } from "node:fs/promises";
import { flushFile } from "../runtime/flush.ts";
import { postAgainIfLost } from "./http-requests.ts";

const SEND_MS = 10_000;

/** Returns a function that delivers one line to the destination. That function rejects if delivery fails. */
export function senderTo(destination: string): (line: string) => Promise<void> {
  return /^https?:\/\//.test(destination) ? (line) => post(destination, line) : (line) => append(destination, line);
}

async function post(url: string, body: string): Promise<void> {
  const headers = { "content-type": "application/x-ndjson" };
  // Do not follow redirects: the request would become a GET without the line, and a login page would answer it with 200.
  const signal = AbortSignal.timeout(SEND_MS);
  const { ok, status } = await postAgainIfLost(() => fetch(url, { method: "POST", headers, body, redirect: "manual", signal }));
  if (!ok) throw new Error(`the answer was ${status}`);
}

async function append(path: string, line: string): Promise<void> {
  const file = await open(path, "a");
  try {
    await file.appendFile(line);
    await flushFile(file.fd, "data");
  } finally {
    await file.close();
  }
}
