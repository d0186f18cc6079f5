/** The options of fetch that qdfs uses. Bun's own fetch takes them, and so does node-fetch.ts. */

export interface FetchRequest {
  readonly method: "GET" | "POST" | "PUT";
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  readonly signal: AbortSignal;
}

/** The TLS options that fetch, WebSocket and sockets have in common. */
export interface TlsOptions {
  readonly ca?: string;
  /** The host name that the server's certificate must have. */
  readonly serverName?: string;
  readonly rejectUnauthorized: boolean;
}
