/** Many S3 clients that send or read slowly, on plain TCP connections. */
import { randomBytes } from "node:crypto";
import { connect, type Socket } from "node:net";
import { limitSocketBuffer } from "../../adapters/transport/descriptors.ts";
import { parseAddress } from "../../core/base/units.ts";
import { KIB } from "../../core/limits.ts";
import { signedUrl } from "./s3-client.ts";

const DOWNLOAD_BYTES_PER_SEC: number = 16 * KIB;
const UPLOAD_BYTES_PER_SEC: number = 64 * KIB;
/** On loopback, the kernel would take megabytes for a client at once, which a slow network does not. */
const RECEIVED_BYTES_MAX = 64 * KIB;

export class SlowClients implements Disposable {
  /** Transfers that the server has refused or broken off. */
  failed = 0;
  /** Downloads that have received no answer yet. */
  unanswered = 0;
  readonly #address: string;
  readonly #ends = new Set<() => void>();
  readonly #piece = randomBytes(UPLOAD_BYTES_PER_SEC);

  constructor(address: string) {
    this.#address = address;
  }

  /** The object must be so large that the download does not end. */
  download(key: string): void {
    let isAnswered = false;
    this.unanswered += 1;
    this.#begin("GET", key, 0, (socket) => {
      const bytes: Buffer | null = socket.read(Math.min(DOWNLOAD_BYTES_PER_SEC, socket.readableLength));
      if (bytes === null || isAnswered) return;
      isAnswered = true;
      this.unanswered -= 1;
      if (!isOk(bytes)) socket.destroy();
    });
  }

  /** Sends the part again and again. The first `startBytes` are sent at once, so that the parts do not all end together. */
  upload(target: string, sizeBytes: number, startBytes = 0): void {
    let sentBytes = 0;
    this.#begin("PUT", target, sizeBytes, (socket, end) => {
      const answer: Buffer | null = socket.read();
      if (answer === null) {
        const dueBytes = socket.writableLength > 0 ? 0 : Math.min(sizeBytes, Math.max(startBytes, sentBytes + 1));
        for (; sentBytes < dueBytes; sentBytes += this.#piece.length) socket.write(this.#piece);
      } else if (isOk(answer)) {
        end();
        this.upload(target, sizeBytes);
      } else socket.destroy();
    });
  }

  [Symbol.dispose](): void {
    for (const end of this.#ends) end();
  }

  /** Sends the head of a request, and then calls `step` every second. A connection that closes before `end` has failed. */
  #begin(method: string, target: string, sizeBytes: number, step: (socket: Socket, end: () => void) => void): void {
    const { pathname, search } = new URL(signedUrl(this.#address, method, target));
    const socket = connect(parseAddress(this.#address), () => limitSocketBuffer(socket, "received", RECEIVED_BYTES_MAX));
    const timer = setInterval(() => step(socket, end), 1_000);
    const end = (): void => {
      this.#ends.delete(end);
      clearInterval(timer);
      socket.destroy();
    };
    this.#ends.add(end);
    socket.on("error", () => {}); // "close" follows
    socket.on("close", () => {
      if (this.#ends.has(end)) this.failed += 1;
      end();
    });
    socket.write(`${method} ${pathname}${search} HTTP/1.1\r\nhost: ${this.#address}\r\ncontent-length: ${sizeBytes}\r\n\r\n`);
  }
}

function isOk(answer: Buffer): boolean {
  return answer.toString("latin1", 0, 12) === "HTTP/1.1 200";
}
