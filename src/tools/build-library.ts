/**
 * `npm run build:library`: makes the library of the npm package in dist/library. `npm pack` runs it, too.
 *
 * All other packages are in the bundle, so nothing else is installed.
 */

import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { assert } from "../core/base/errors.ts";
import { formatLicenses } from "./licenses.ts";
import { DIST, ROOT } from "./repository.ts";
import { run } from "./run-command.ts";

const SOURCES = join(ROOT, "src");
const TARGET = join(DIST, "library");
const ENTRY = "library";
/** The entry point, and the sources of its types. */
const TYPED = [ENTRY, "client/library-client", "client/types", "client/admin-types", "client/user-types", "core/base/errors"];

/**
 * For Node.js, the bundler prefers CommonJS builds. It cannot drop the unused hashes from that of hash-wasm, and does not find
 * the parts of that of jsonc-parser.
 */
const AS_MODULES: Bun.BunPlugin = {
  name: "packages as ES modules",
  setup(build) {
    build.onResolve({ filter: /^hash-wasm$/ }, () => ({ path: Bun.resolveSync("hash-wasm/dist/index.esm.js", ROOT) }));
    build.onResolve({ filter: /^jsonc-parser$/ }, () => ({ path: Bun.resolveSync("jsonc-parser/lib/esm/main.js", ROOT) }));
  },
};

async function bundle(): Promise<void> {
  const { metafile } = await Bun.build({
    entrypoints: [join(SOURCES, `${ENTRY}.ts`)],
    root: SOURCES,
    outdir: TARGET,
    target: "node",
    metafile: true,
    // Names and lines stay, so that stack traces can be read.
    minify: { syntax: true },
    plugins: [AS_MODULES],
    // grpc-js loads it only for services that we do not use.
    external: ["@grpc/proto-loader"],
    // Otherwise this machine's directories get into the bundle. grpc-js looks there for files that only its servers use.
    define: { __dirname: '"."' },
  });
  assert(metafile !== undefined, "the bundler lists its inputs");
  writeFileSync(join(TARGET, "LICENSES"), formatLicenses(Object.keys(metafile.inputs)));
}

function declareTypes(): void {
  const files = TYPED.map((name) => join(SOURCES, `${name}.ts`));
  const only = [
    "--ignoreConfig",
    "--noResolve",
    "--noCheck",
    "--declaration",
    "--stripInternal",
    "--emitDeclarationOnly",
    "--target",
    "esnext",
  ];
  const folders = ["--rootDir", SOURCES, "--outDir", TARGET];
  run([join(ROOT, "node_modules/.bin/tsc"), ...only, ...folders, ...files]);
  // tsc leaves the names of the sources in imports, which not every editor understands.
  for (const file of TYPED.map((name) => join(TARGET, `${name}.d.ts`)))
    writeFileSync(file, readFileSync(file, "utf8").replaceAll('.ts";', '.js";'));
}

rmSync(TARGET, { recursive: true, force: true });
await bundle();
declareTypes();
