/**
 * Checks the output that the manual shows. A block "```text NAME" is a transcript of the block "```sh NAME". Each of its lines
 * must be a line of the real output. Numbers with their units, IDs, plurals and spacing may differ, and "…" stands for any text.
 */
import { expect } from "bun:test";

/** The line without what differs from one run to the next. */
function shapeOf(line: string): string {
  return line
    .replaceAll(/\b[\da-f]{8,}\b/g, "0")
    .replaceAll(/\d+(?:[.,]\d+)*(?: ?(?:[KMGT]i)?B\b| ?(?:µs|ms|s|min|h|d)\b)?/g, "#")
    .replaceAll(/(?<=# (?:[a-z]+ )?[a-z]+)(?:ies|y|s)\b/gi, "")
    .replaceAll(/\s+/g, " ")
    .trim();
}

/** The lines of a transcript that the output does not have. */
export function untrueLines(transcript: string, output: string): string[] {
  const real = output.split(/[\r\n]/).map(shapeOf);
  return transcript.split("\n").filter((line) => {
    const pattern = new RegExp(`^${shapeOf(line).split(/ ?… ?/).map(RegExp.escape).join(".*")}$`);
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
