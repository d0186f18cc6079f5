/** The program: runs the command line and exits. It starts when this module is loaded. */
import { AssertionFailed, QdfsError } from "../../core/base/errors.ts";
import { fitTo } from "../../core/base/terminal.ts";
import { reportFailure } from "../output/failure.ts";
import { currentFailureFormat, runCommandLine } from "./run.ts";

const argv = process.argv.slice(2);

/**
 * Handles errors that nothing else catches. Such an error is a bug, a broken invariant, or the reason why a server cannot
 * continue (its disk fails, or it is refused), which has its own exit code. The process ends, and a server's peers continue
 * without it.
 */
function stop(error: unknown): void {
  const broken = error instanceof AssertionFailed ? new QdfsError("BUG", `broken invariant: ${error.message}`) : error;
  process.exit(reportFailure(broken, currentFailureFormat()));
}

process.on("uncaughtException", stop);
process.on("unhandledRejection", stop);
process.stderr.on("error", () => {});
fitTo(process.stdout);

runCommandLine(argv).then((exit) => process.exit(exit), stop);
