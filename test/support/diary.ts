/** Finds what makes a document a diary. Examples in code blocks may have dates and hex digits; so may the name of a release. */
const SIGNS = [
  /(?<!RELEASE\.)\b20\d\d-\d\d-\d\d\b/g,
  // A commit id has both digits and letters.
  /(?<![\w-])(?=[a-f]*\d)(?=\d*[a-f])[\da-f]{7,12}(?![\w-])/g,
  /\b(?:(?:was|were) (?:tried|measured|run with)|(?:is|are) planned|not yet supported|issue #?\d+)\b/gi,
];
/** docs/internals/formats.md has a table under this heading, which names the commit of each release. */
const RELEASED_FORMATS = /^#+ Released formats\n.*?(?=^#|(?![\s\S]))/gms;

export function diaryIn(document: string): string[] {
  const prose = document.replaceAll(/^ *```.*?^ *```$/gms, "").replaceAll(RELEASED_FORMATS, "");
  return SIGNS.flatMap((sign) => prose.match(sign) ?? []);
}
