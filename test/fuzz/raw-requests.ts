/** HTTP requests as any program may write them, byte for byte. */
import type { Socket } from "node:net";
import * as fc from "fast-check";
import { anyText, changed } from "./texts.ts";

/** When a server has said nothing for so long, it waits for the rest of a request that has no end. */
const SILENT_MS = 60;
/** It must answer a whole request by then. This allows for a slow machine. */
const ANSWER_MS = 60_000;

export interface RawRequest {
  readonly bytes: Buffer;
  /** Then the server must answer, or close the connection. */
  readonly isWhole: boolean;
  /** So many bytes arrive before the others. */
  readonly early?: number;
}

/** Bytes that can be in a line, one for each character. */
export const latin1 = fc.oneof(anyText, changed(fc.constant("/a%20b"))).map(onOneLine);

/** Values of headers that every client can send. */
export const ascii = latin1.map((text) => text.replaceAll(/[^\x20-\x7e]/g, "_").trim());

export const methods = fc.constantFrom("GET", "HEAD", "PUT", "POST", "DELETE", "OPTIONS");

/** The text in UTF-8, as a string of bytes. */
export function onOneLine(text: string): string {
  return Buffer.from(text)
    .toString("latin1")
    .replaceAll(/[\r\n]/g, "_");
}

/**
 * A request with the right length, after which the server closes the connection. `method` to `headers`: as onOneLine returns
 * them.
 */
export function wholeRequest(
  method: string,
  target: string,
  headers: Readonly<Record<string, string>>,
  body: Uint8Array = new Uint8Array(),
): RawRequest {
  const all = { host: "127.0.0.1", ...headers, "content-length": String(body.length), connection: headers.connection ?? "close" };
  const lines = Object.entries(all).map(([name, value]) => `${name}: ${value}\r\n`);
  return {
    bytes: Buffer.concat([Buffer.from(`${method} ${target} HTTP/1.1\r\n${lines.join("")}\r\n`, "latin1"), body]),
    isWhole: true,
  };
}

/** Anything but a whole request. */
export const brokenRequest: fc.Arbitrary<RawRequest> = fc
  .oneof(
    fc.uint8Array({ maxLength: 100 }).map((bytes) => Buffer.from(bytes)),
    fc
      .tuple(
        fc.constantFrom("GET", "PUT", "PRI"),
        latin1,
        fc.constantFrom("content-length: 9", "transfer-encoding: chunked"),
        latin1,
      )
      .map(([method, target, framing, rest]) =>
        Buffer.from(`${method} ${target} HTTP/1.1\r\nhost: x\r\n${framing}\r\n${rest}`, "latin1"),
      ),
  )
  .chain((bytes) => fc.nat(5).map((early) => ({ bytes, isWhole: false, early })));

/** Sends a request, and closes the connection when the server has answered. Returns the answer, one character for each byte. */
export async function exchange(socket: Socket, { bytes, isWhole, early = 0 }: RawRequest): Promise<string> {
  const parts: Buffer[] = [];
  return await new Promise((resolve, reject) => {
    const end = (): void => {
      socket.destroy();
      resolve(Buffer.concat(parts).toString("latin1"));
    };
    socket.setTimeout(isWhole ? ANSWER_MS : SILENT_MS, () => {
      if (isWhole && parts.length === 0) reject(new Error(`the server does not answer: ${bytes.toString("latin1")}`));
      end();
    });
    socket.on("data", (part) => {
      parts.push(Buffer.from(part));
      socket.setTimeout(SILENT_MS);
    });
    socket.on("error", () => {}).on("close", end);
    socket.setNoDelay();
    if (early > 0) socket.write(bytes.subarray(0, early), () => setTimeout(() => socket.write(bytes.subarray(early)), 1));
    else socket.write(bytes);
  });
}
