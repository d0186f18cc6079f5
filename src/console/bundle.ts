/** Builds the compressed files of the web console: the HTML page, a script, a style sheet and two fonts. */
import { join } from "node:path";

export interface Bundled {
  /** The file name, such as `index.html`. The names of the script and the style sheet contain content hashes. */
  readonly name: string;
  readonly packed: Uint8Array<ArrayBuffer>;
}

/**
 * The fonts of the style sheet. Bun would inline them, but then everybody would wait for both. As files of their own, each
 * is loaded when a text needs it.
 */
const FONTS = {
  "next.woff2": "@fontsource-variable/atkinson-hyperlegible-next/files/atkinson-hyperlegible-next-latin-wght-normal.woff2",
  "mono.woff2": "@fontsource-variable/atkinson-hyperlegible-mono/files/atkinson-hyperlegible-mono-latin-wght-normal.woff2",
};

/** The bundler's input. It leaves out the fonts, which are copied. */
export const PAGE_INPUT = { entrypoints: [join(import.meta.dir, "page/index.html")], external: ["*.woff2"] };

/** Bundles the web console. `publicPath` is the URL prefix of its assets. The page names them by relative URLs. */
export async function bundlePage(publicPath: string): Promise<readonly Bundled[]> {
  const { outputs } = await Bun.build({ ...PAGE_INPUT, minify: true, publicPath: `.${publicPath}` });
  const files = [
    ...outputs.map((output) => ({ name: output.path.slice(output.path.lastIndexOf("/") + 1), content: output })),
    ...Object.entries(FONTS).map(([name, path]) => ({ name, content: Bun.file(Bun.resolveSync(path, import.meta.dir)) })),
  ];
  return await Promise.all(
    files.map(async ({ name, content }) => ({
      name,
      packed: Bun.gzipSync(new Uint8Array(await content.arrayBuffer()), { level: 9 }),
    })),
  );
}
