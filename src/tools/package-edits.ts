/**
 * Changes some files of packages while the executable is built.
 *
 * @platformatic/kafka loads WebAssembly and codecs from disk while it runs, which an executable cannot do, and its native addon
 * would fit only one platform. It also has a consumer, an admin client and schema registries, which qdfs does not need.
 */
import { readFileSync } from "node:fs";
import type { BunPlugin } from "bun";
import { assert } from "../core/base/errors.ts";

const KAFKA = "@platformatic/kafka/dist";
/** For files below node_modules: what to find, and what to put in its place. */
const EDITS: Readonly<Record<string, readonly (readonly [RegExp, string])[]>> = {
  // The parser compares all pairs of a command's flags. Destructuring each pair takes a tenth of the start of a server.
  "clipanion/lib/core.js": [
    [
      /\(\[otherTest, \{ to \}\]\) => test === otherTest && transition\.to === to/,
      "(other) => test === other[0] && transition.to === other[1].to",
    ],
  ],
  // With the variable DEBUG, the clients of Kafka and MQTT would print their requests, including those with a password.
  "debug/src/index.js": [[/^.*$/s, "module.exports = () => () => {};"]],
  [`${KAFKA}/index.js`]: [[/^.*$/s, "export * from './errors.js'; export { Producer } from './clients/producer/producer.js';"]],
  // If this fails, a codec is loaded by `import()`, which the bundler follows. A plain producer needs only two kinds of them.
  [`${KAFKA}/apis/lazy.js`]: [[/return require\(path \+ extension\);/, "throw new Error(path);"]],
  [`${KAFKA}/apis/loaders.js`]: [[/^ +(?!metadataV|produceV)\w+: \(\) => import.*\n/gm, ""]],
  // The validators of options are generated in advance, and qdfs chooses the partitions itself.
  [`${KAFKA}/ajv.js`]: [[/^.*$/s, "export const defineValidator = (validate) => validate;"]],
  [`${KAFKA}/protocol/murmur2.js`]: [[/^.*$/s, "export let murmur2;"]],
  // The executable would interpret the package's WebAssembly, but it compiles JavaScript. qdfs does not compress its messages.
  [`${KAFKA}/protocol/crc32c.js`]: [
    [/^import .* from '@platformatic\/wasm-utils';$/m, ""],
    [/^export function loadNativeCRC32C.*?^\}$/ms, ""],
    [/loadNativeCRC32C\(\) \?\? wasmCRC32C/, "jsCRC32C"],
  ],
  [`${KAFKA}/protocol/compression.js`]: [[/^import \{(.*)\} from '@platformatic\/wasm-utils';$/m, "let $1;"]],
};

export const PACKAGE_EDITS: BunPlugin = {
  name: "package edits",
  setup(build) {
    for (const [file, edits] of Object.entries(EDITS))
      build.onLoad({ filter: new RegExp(`/node_modules/${file}$`) }, ({ path }) => {
        let contents = readFileSync(path, "utf8");
        for (const [pattern, replacement] of edits) {
          assert(contents.search(pattern) >= 0, `${path} contains ${pattern}`);
          contents = contents.replace(pattern, replacement);
        }
        return { contents, loader: "js" };
      });
  },
};
