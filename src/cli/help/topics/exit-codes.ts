import { ERRORS, Exit } from "../../../core/base/errors.ts";
import { paragraphs, type Term, termList } from "../layout.ts";

export function exitCodes(): string {
  const codes = Object.entries(ERRORS).sort(([, a], [, b]) => a.exit - b.exit);
  const terms = codes.map(([code, { exit, meaning }], at) => termOf(codes[at - 1]?.[1].exit === exit ? "" : exit, code, meaning));
  return [...paragraphs(EXPLANATION), "", ...termList([termOf(Exit.DONE, "", "success"), ...terms])].join("\n");
}

function termOf(exit: number | "", code: string, text: string): Term {
  return { name: `${String(exit).padStart(3)}  ${code}`, text };
}

const EXPLANATION = `
The list below shows each exit code of qdfs, and the errors that cause it. Several errors can share an exit code.

Exit code 0 means that the whole job is done. A command that can do only a part of it does what is safe, says what is missing, and
fails. If it fails in several ways, it prints each error, and exits with the code of the last and most serious one.

With --json, a failing command ends with one line on stderr: {"error":{"code","message","retry","details"}}.
The field "code" is a name from the list, and "retry" tells a script what to do:
* never: repeating the command will not help until you have fixed the cause.
* later: wait, and run the command again.
* check: the operation may have taken effect. Find out whether it has before you repeat it.`;
