/** `qdfs bench --compare A.json B.json`. */

import { Exit } from "../../../core/base/errors.ts";
import type { Reporter } from "../../../core/base/reporter.ts";
import { fitProse } from "../../../core/base/terminal.ts";
import { formatCount } from "../../../core/base/units.ts";
import { readLines } from "../../../host/local/line-file.ts";
import { localFailure } from "../../../host/local/local-failure.ts";
import { compare, comparisonLines } from "../compare.ts";
import { type ResultFigures, resultsOf } from "../result-file.ts";

/** The size limit of a result file. A result has a few thousand characters, but the file may also contain a trace. */
const FILE_CHARACTERS_MAX = 256_000_000;

/** @throws QdfsError LOCAL_FILE, BAD_USAGE */
export async function compareFiles(fileA: string, fileB: string, output: Reporter): Promise<Exit> {
  const comparison = compare(await read(fileA), await read(fileB));
  const { conditions, figures, runsA, runsB } = comparison;
  if (output.options.json) for (const row of [...conditions, ...figures]) output.row({ ...row, runsA, runsB });
  else output.row(comparison, fitProse(comparisonLines(comparison, fileA, fileB).join("\n")));
  return Exit.DONE;
}

async function read(file: string): Promise<readonly ResultFigures[]> {
  const lines: string[] = [];
  let characters = 0;
  for await (const line of readLines(file)) {
    characters += line.length + 1;
    if (characters > FILE_CHARACTERS_MAX)
      throw localFailure(file, `it has more than ${formatCount(FILE_CHARACTERS_MAX)} characters`);
    lines.push(line);
  }
  return resultsOf(lines, file);
}
