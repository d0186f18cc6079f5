/** A web server that wants to be notified of changes. */

import type { TargetOptions } from "../../../src/frontends/s3/notifications/target.ts";

interface Told {
  readonly EventName: string;
  readonly Key: string;
  readonly Records: readonly EventRecord[];
}

/** A record as Amazon S3 writes it. */
export interface EventRecord {
  readonly eventName: string;
  readonly eventTime: string;
  readonly requestParameters: { readonly sourceIPAddress: string };
  readonly userIdentity: { readonly principalId: string };
  readonly s3: {
    readonly configurationId: string;
    readonly bucket: { readonly name: string };
    readonly object: {
      readonly key: string;
      readonly size?: number;
      readonly eTag?: string;
      readonly versionId?: string;
      readonly sequencer: string;
    };
  };
}

export class Receiver implements Disposable {
  /** What it has accepted. */
  readonly told: Told[] = [];
  readonly headers: Headers[] = [];
  /** What it answers. */
  status = 200;
  /** It answers 400 for these, as in `bucket/key`. */
  readonly refusedKeys = new Set<string>();
  /** Requests that it has refused. */
  refused = 0;
  #server = this.#serve(0);
  readonly url = `http://127.0.0.1:${this.#server.port}/changed?a=b`;

  get records(): readonly EventRecord[] {
    return this.told.flatMap(({ Records }) => Records);
  }

  /** The events as in `Put a.txt`, in the order in which they came. */
  get events(): readonly string[] {
    return this.records.map(({ eventName, s3 }) => `${eventName.split(":")[1]} ${decodeURIComponent(s3.object.key)}`);
  }

  async stop(): Promise<void> {
    await this.#server.stop(true);
  }

  /** Starts it again, on the same port. */
  start(): void {
    this.#server = this.#serve(Number(new URL(this.url).port));
  }

  /** Whoever asks for the page sees what it was told. */
  #serve(port: number) {
    const answer = async (request: Request): Promise<Response> => {
      if (request.method === "GET") return Response.json(this.told);
      const told: Told = JSON.parse(await request.text());
      const status = this.refusedKeys.has(told.Key) ? 400 : this.status;
      if (status === 200) {
        this.told.push(told);
        this.headers.push(request.headers);
      } else this.refused += 1;
      return new Response("thank you", { status, headers: { location: "/elsewhere" } });
    };
    return Bun.serve({ hostname: "127.0.0.1", port, fetch: answer });
  }

  [Symbol.dispose](): void {
    void this.#server.stop(true);
  }
}

export function webhookAt(name: string, url: string, token?: string): TargetOptions {
  return { name, kind: "webhook", settings: { url, authorization: token && `Bearer ${token}` } };
}
