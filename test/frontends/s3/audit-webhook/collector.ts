/** A web server on loopback that collects audit entries. */
import type { TLSOptions } from "bun";

export function startCollector(tls?: TLSOptions) {
  const posts: { readonly authorization: string | null; readonly body: string }[] = [];
  const server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    ...(tls && { tls }),
    fetch: async (request): Promise<Response> => {
      const post = { authorization: request.headers.get("authorization"), body: await request.text() };
      if (collector.status === 200) posts.push(post);
      return new Response("", { status: collector.status });
    },
  });
  const text = (): string => posts.map(({ body }) => body).join("");
  const collector = {
    status: 200,
    url: server.url.href,
    posts,
    text,
    entries: () =>
      text()
        .split("\n")
        .slice(0, -1)
        .map((line) => JSON.parse(line)),
    [Symbol.asyncDispose]: () => server.stop(true),
  };
  return collector;
}
