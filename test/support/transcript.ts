/**
 * Checks the output that the manual shows. A block "```text NAME" is a transcript of the block "```sh NAME". Each of its lines
 * must be a line of the real output. Numbers with their units, IDs, plurals and spacing may differ, and "…" stands for any text.
 * But a count of zero matches only zero, and no other count does.
 */
import { expect } from "bun:test";

/** The shape of a line has one of these digits in place of each number. */
const ZERO = "0";
const NON_ZERO = "1";
const MEASUREMENT = "2";

/** What each kind of number in a transcript matches. In tables, large measurements lack decimals, and look like counts. */
const NUMBER_PATTERNS: Readonly<Record<string, string>> = {
  [ZERO]: ZERO,
  [NON_ZERO]: `[${NON_ZERO}${MEASUREMENT}]`,
  [MEASUREMENT]: `[${ZERO}${NON_ZERO}${MEASUREMENT}]`,
};

/** A number with a unit or with decimals is a measurement. The `00` in a time of day is not a zero. */
function kindOf(number: string): string {
  if (number === "0") return ZERO;
  return /^[\d,]+$/.test(number) ? NON_ZERO : MEASUREMENT;
}

/** The line without what differs from one run to the next. */
function shapeOf(line: string): string {
  return line
    .replaceAll(/\b[\da-f]{8,}\b/g, NON_ZERO)
    .replaceAll(/\d+(?:[.,]\d+)*(?: ?(?:[KMGT]i)?B\b| ?(?:µs|ms|s|min|h|d)\b)?/g, kindOf)
    .replaceAll(/(?<=\d (?:[a-z]+ )?[a-z]+)(?:ies|y|s)\b/gi, "")
    .replaceAll(/\s+/g, " ")
    .trim();
}

/** The pattern for the shapes that a line of a transcript stands for. */
function patternOf(line: string): RegExp {
  const parts = shapeOf(line).split(/ ?… ?/);
  const patterns = parts.map((part) => [...part].map((symbol) => NUMBER_PATTERNS[symbol] ?? RegExp.escape(symbol)).join(""));
  return new RegExp(`^${patterns.join(".*")}$`);
}

/** The lines of a transcript that the output does not have. */
export function untrueLines(transcript: string, output: string): string[] {
  const real = output.split(/[\r\n]/).map(shapeOf);
  return transcript.split("\n").filter((line) => {
    const pattern = patternOf(line);
    return line !== "" && !real.some((candidate) => pattern.test(candidate));
  });
}

/** Compares the output of a block with its transcripts, if the page has any. With QDFS_SHOW_OUTPUT=1, it prints the output. */
export function expectTranscript(page: string, name: string, output: string): void {
  if (process.env.QDFS_SHOW_OUTPUT) process.stderr.write(`\`\`\`text ${name}\n${output.trim()}\n\`\`\`\n`);
  for (const [, title, transcript] of page.matchAll(/^```text (\S+)\n(.*?)^```$/gms)) {
    if (title === name) expect(untrueLines(transcript, output), `the block ${name} has printed:\n${output}`).toEqual([]);
  }
}
