import { ERRORS, Exit } from "../../../core/base/errors.ts";
import { paragraphs, type Term, termList } from "../layout.ts";

export function exitCodes(): string {
  const codes = Object.entries(ERRORS).sort(([, a], [, b]) => a.exit - b.exit);
  const terms = codes.map(([code, { exit, meaning }], at) => termOf(codes[at - 1]?.[1].exit === exit ? "" : exit, code, meaning));
  return [...paragraphs(EXPLANATION), "", ...termList([termOf(Exit.DONE, "", "done"), ...terms])].join("\n");
}

function termOf(exit: number | "", code: string, text: string): Term {
  return { name: `${String(exit).padStart(3)}  ${code}`, text };
}

const EXPLANATION = `
Exit codes of qdfs, and the error codes behind them.

With --json, a failing command ends with one line on stderr: {"error":{"code","message","retry","details"}}.
retry is never, later or check (first find out whether the operation was done).`;
