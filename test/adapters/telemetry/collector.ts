/** A collector of traces that keeps what it gets. */
export interface CollectedSpan {
  readonly traceId: string;
  readonly spanId: string;
  readonly parentSpanId?: string;
  readonly name: string;
  readonly kind: number;
  readonly startTimeUnixNano: string;
  readonly endTimeUnixNano: string;
  readonly status?: { readonly code: number; readonly message: string };
  readonly attributes: readonly Attribute[];
}

interface Attribute {
  readonly key: string;
  readonly value: { readonly stringValue?: string; readonly intValue?: string };
}

interface Export {
  readonly resourceSpans: readonly {
    readonly resource: { readonly attributes: readonly Attribute[] };
    readonly scopeSpans: readonly { readonly spans: readonly CollectedSpan[] }[];
  }[];
}

/** The value of an attribute. */
export function factOf({ attributes }: Pick<CollectedSpan, "attributes">, name: string): string | undefined {
  const value = attributes.find(({ key }) => key === name)?.value;
  return value?.stringValue ?? value?.intValue;
}

export class Collector implements Disposable {
  readonly spans: (CollectedSpan & { readonly service: string | undefined })[] = [];
  readonly headers: Headers[] = [];
  /** What it answers. */
  status = 200;
  readonly #server: Bun.Server<undefined>;

  constructor() {
    this.#server = Bun.serve({
      hostname: "127.0.0.1",
      port: 0,
      fetch: async (request) => {
        const sent = (await request.json()) as Export;
        if (new URL(request.url).pathname !== "/v1/traces") return new Response(null, { status: 404 });
        this.headers.push(request.headers);
        if (this.status !== 200) return new Response(null, { status: this.status });
        for (const { resource, scopeSpans } of sent.resourceSpans) {
          const service = factOf(resource, "service.name");
          for (const { spans } of scopeSpans) this.spans.push(...spans.map((span) => ({ ...span, service })));
        }
        return Response.json({});
      },
    });
  }

  get url(): string {
    return `http://127.0.0.1:${this.#server.port}`;
  }

  [Symbol.dispose](): void {
    void this.#server.stop(true);
  }
}
