/**
 * The executable. It prints the overview of `qdfs help` by itself, because loading the commands would take longer than all the
 * rest. Everything else is the work of cli/entry/program.ts.
 */
import "./cli/entry/long-lived.ts"; // first: it may replace this process
import { overview } from "./cli/entry/overview.ts";

const OVERVIEW: readonly string[] = ["--help", "-h", "help"];
const [first, ...rest] = process.argv.slice(2);

function runProgram(): void {
  void import("./cli/entry/program.ts");
}

if (first !== undefined && rest.length === 0 && OVERVIEW.includes(first)) {
  // If this fails, the program tries again, and reports the reason.
  Bun.write(Bun.stdout, `${overview()}\n`).then(() => process.exit(0), runProgram);
} else if (first === "--disk-helper") {
  void import("./cli/entry/disk-helper.ts");
} else {
  runProgram();
}
