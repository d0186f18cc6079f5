/** Redirects the URLs of MinIO's console, which people have bookmarked, to the corresponding views. Pure. */
import { unescape as percentDecoded } from "node:querystring";

const VIEWS: ReadonlyMap<string, string> = new Map([
  ["login", ""],
  ["browser", "files"],
  ["minio", "files"],
  ["buckets", "buckets"],
  ["identity", "users"],
  ["policies", "users"],
  ["access-keys", ""],
  ["tools", ""],
  ["settings", ""],
]);

/** The location is relative, because a reverse proxy may serve the console under a sub-path. */
export function bookmarkRedirect(request: Request): Response | undefined {
  const [first = "", ...rest] = new URL(request.url).pathname.split("/").slice(1);
  const view = VIEWS.get(first);
  if (view === undefined || request.method !== "GET" || !request.headers.get("accept")?.includes("text/html")) return undefined;
  return new Response(null, { status: 302, headers: { location: `./${"../".repeat(rest.length)}#/${routeFor(view, rest)}` } });
}

/** A folder is at `/browser/BUCKET/KEY`, and in an older MinIO at `/buckets/BUCKET/browse/KEY` or `/minio/BUCKET/KEY`. */
function routeFor(view: string, [bucket = "", ...rest]: readonly string[]): string {
  if (!["files", "buckets"].includes(view) || ["", "login", "add-bucket"].includes(bucket)) return view;
  if (view === "buckets") return rest[0] === "browse" ? routeFor("files", [bucket, ...rest.slice(1)]) : `buckets/${bucket}`;
  // A link to a file opens the folder that contains it.
  const folders = keyIn(percentDecoded(rest.join("/")))
    .split("/")
    .slice(0, -1);
  return ["files", bucket, ...folders.map(encodeURIComponent)].join("/");
}

/** Some releases encode the key in Base64. A plain key is very unlikely to be the exact Base64 of a text with a slash. */
function keyIn(text: string): string {
  const decoded = Buffer.from(text, "base64").toString();
  return decoded.includes("/") && Buffer.from(decoded).toString("base64") === text ? decoded : text;
}
