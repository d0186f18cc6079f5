/** `npm test`: builds and checks side by side, and then runs all tests but the long ones. Arguments go to `bun test`. */
import { availableParallelism } from "node:os";
import { BINARY } from "./repository.ts";
import { exitCodeOf, runTests } from "./test-runner.ts";

const exitCodes = await Promise.all(["build", "check"].map((script) => exitCodeOf([process.execPath, `src/tools/${script}.ts`])));
if (exitCodes.some((code) => code !== 0)) process.exit(1);

// Many tests wait for processes and timers, so it takes several workers to keep a CPU busy.
process.exit(await runTests(process.argv.slice(2), { workers: 3 * availableParallelism() + 1, binary: BINARY }));
