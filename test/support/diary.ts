/** Finds what makes a document a diary. Examples in code blocks may have dates and hex digits; so may the name of a release. */
const SIGNS = [
  /(?<!RELEASE\.)\b20\d\d-\d\d-\d\d\b/g,
  // A commit id has both digits and letters.
  /(?<![\w-])(?=[a-f]*\d)(?=\d*[a-f])[\da-f]{7,12}(?![\w-])/g,
  /\b(?:(?:was|were) (?:tried|measured|run with)|(?:is|are) planned|not yet supported|issue #?\d+)\b/gi,
];

export function diaryIn(document: string): string[] {
  const prose = document.replaceAll(/^ *```.*?^ *```$/gms, "");
  return SIGNS.flatMap((sign) => prose.match(sign) ?? []);
}
