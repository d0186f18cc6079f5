/** `npm run check`: checks the generated code, the format, the style and the types. It stops at the first check that fails. */
import { exitCodeOf } from "./test-runner.ts";

const CHECKS: readonly (readonly string[])[] = [
  [process.execPath, "src/tools/codecs.ts", "--check"],
  ["biome", "check", "--error-on-warnings", "."],
  ["tsc", "--noEmit"],
  // The web console runs in a browser, and so has other global types.
  ["tsc", "--noEmit", "--project", "src/frontends/console/page"],
];

for (const command of CHECKS) if ((await exitCodeOf(command)) !== 0) process.exit(1);
