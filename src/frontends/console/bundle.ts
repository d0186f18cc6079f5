/** Builds the compressed files of the web console: the HTML page, its scripts, a style sheet and two fonts. */
import { basename, join } from "node:path";

export interface BundledFile {
  /** The file name, such as `index.html`. The names of the scripts and the style sheet contain content hashes. */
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
export async function bundlePage(publicPath: string): Promise<readonly BundledFile[]> {
  const { outputs } = await Bun.build({ ...PAGE_INPUT, minify: true, splitting: true });
  // Bun's own `publicPath` would also prefix the imports between scripts, which are in the same directory.
  const built = outputs.map(async (output) => {
    const name = basename(output.path);
    if (name !== "index.html") return { name, content: output };
    return { name, content: new Blob([(await output.text()).replaceAll('="./', `=".${publicPath}`)]) };
  });
  const files = [
    ...(await Promise.all(built)),
    ...Object.entries(FONTS).map(([name, path]) => ({ name, content: Bun.file(Bun.resolveSync(path, import.meta.dir)) })),
  ];
  return await Promise.all(
    files.map(async ({ name, content }) => ({
      name,
      packed: Bun.gzipSync(new Uint8Array(await content.arrayBuffer()), { library: "libdeflate", level: 12 }),
    })),
  );
}
