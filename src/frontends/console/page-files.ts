/** The static files of the web console. They are embedded in the executable, compressed (tools/build.ts). */
import type { BundledFile } from "./bundle.ts";

export interface PageFile {
  readonly packed: Uint8Array<ArrayBuffer>;
  readonly headers: Readonly<Record<string, string>>;
}

/** The URL prefix of all static files except index.html. */
export const PUBLIC_PATH = "/page/";

/** The Content Security Policy. It allows no other origins, and no framing of the console (clickjacking). */
const POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "font-src 'self'",
  "img-src 'self' data:",
  "media-src 'self'",
  "frame-src 'self'",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join("; ");

const TYPES: Readonly<Record<string, string>> = {
  html: "text/html;charset=utf-8",
  js: "text/javascript;charset=utf-8",
  css: "text/css;charset=utf-8",
  woff2: "font/woff2",
};

/** The static files, keyed by URL path. index.html is at "/". */
export async function pageFiles(): Promise<ReadonlyMap<string, PageFile>> {
  const inside = await embedded();
  // When qdfs runs from source, the files are built now.
  const files = inside.length > 0 ? inside : await (await import("./bundle.ts")).bundlePage(PUBLIC_PATH);
  return new Map(
    files.map(({ name, packed }) => [name === "index.html" ? "/" : PUBLIC_PATH + name, { packed, headers: headersOf(name) }]),
  );
}

function headersOf(name: string): PageFile["headers"] {
  return {
    "content-type": TYPES[name.slice(name.lastIndexOf(".") + 1)] ?? "",
    // The names of the script and the style sheet change with their contents, and the fonts never change.
    "cache-control": name === "index.html" ? "no-cache" : "public, max-age=31536000, immutable",
    "content-security-policy": POLICY,
    "x-content-type-options": "nosniff",
    "referrer-policy": "no-referrer",
    "cross-origin-resource-policy": "same-origin",
    "cross-origin-opener-policy": "same-origin",
    vary: "accept-encoding",
  };
}

/** The compiler adds a hash to the name, as in `index.html-34j7z85h.gz`. */
const EMBEDDED = /^(.+)-\w+\.gz$/;

async function embedded(): Promise<readonly BundledFile[]> {
  const found = await Promise.all(
    Bun.embeddedFiles.map(async (file) => {
      const name = EMBEDDED.exec("name" in file ? String(file.name) : "")?.[1];
      return name === undefined ? [] : [{ name, packed: new Uint8Array(await file.arrayBuffer()) }];
    }),
  );
  return found.flat();
}
