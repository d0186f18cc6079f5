/** Finds places in JSON, which JSON.parse does not give. */
import { findNodeAtLocation, parseTree, printParseErrorCode, visit } from "jsonc-parser";

export interface JsonMistake {
  /** JSON.parse accepts the last two kinds, but it silently drops the first of two equal keys. */
  readonly kind: "syntax" | "depth" | "repetition";
  readonly offset: number;
  readonly why: string;
}

/** The parser is recursive, so this also protects the stack. */
export const DEPTH_MAX = 32;
export const TOO_DEEP = `tables and lists may be nested only ${DEPTH_MAX} levels deep`;

const BAD_STRING = "the string is not closed, or has a control character or an invalid escape";
const REASONS: Partial<Record<ReturnType<typeof printParseErrorCode>, string>> = {
  InvalidSymbol: "expected a name or a value; names and strings stand in straight double quotes",
  PropertyNameExpected: "expected a name in straight double quotes",
  ColonExpected: "expected a colon",
  CommaExpected: "expected a comma",
  CloseBraceExpected: "expected a comma or }",
  CloseBracketExpected: "expected a comma or ]",
  EndOfFileExpected: "expected the end of the text",
  UnexpectedEndOfString: BAD_STRING,
  InvalidUnicode: BAD_STRING,
  InvalidEscapeCharacter: BAD_STRING,
  InvalidCharacter: BAD_STRING,
};

/** The place of an offset in a text, as in "line 3, column 7". */
export function placeIn(text: string, offset: number): string {
  const lines = text.slice(0, offset).split(/\r\n?|\n/);
  return `line ${lines.length}, column ${[...(lines.at(-1) ?? "")].length + 1}`;
}

/** The first mistake. Undefined if there is none. */
export function jsonMistakeIn(text: string): JsonMistake | undefined {
  const open: Set<string>[] = [];
  let found: JsonMistake | undefined;
  const stop = (mistake: JsonMistake): never => {
    found = mistake;
    throw mistake; // A visitor has no other way to end the parse.
  };
  const begin = (offset: number): void => {
    if (open.push(new Set()) > DEPTH_MAX) stop({ kind: "depth", offset, why: TOO_DEEP });
  };
  const visitor: Parameters<typeof visit>[1] = {
    onObjectBegin: begin,
    onArrayBegin: begin,
    onObjectEnd: () => open.pop(),
    onArrayEnd: () => open.pop(),
    onObjectProperty: (key, offset) => {
      if (open.at(-1)?.has(key)) stop({ kind: "repetition", offset, why: `${JSON.stringify(key)} is given twice` });
      open.at(-1)?.add(key);
    },
    onError: (code, offset) => stop({ kind: "syntax", ...explained(text, offset, REASONS[printParseErrorCode(code)]) }),
  };
  try {
    visit(text, visitor, { disallowComments: true });
  } catch (error) {
    if (error !== found) throw error;
  }
  return found;
}

function explained(text: string, offset: number, why = "expected a value"): Omit<JsonMistake, "kind"> {
  const [before, next] = [text.slice(0, offset).trimEnd(), text.charAt(offset)];
  if (next === "") return { offset: before.length, why: `${why}, but the text ends` };
  if (/[\]}]/.test(next) && before.endsWith(",")) return { offset: before.length - 1, why: `remove the comma before ${next}` };
  if (/[/#]/.test(next)) return { offset, why: "JSON has no comments" };
  return { offset, why: /[\s\p{Cc}\p{Cf}]/u.test(next) ? "remove the invisible character" : why };
}

/** Where the value with these keys and list indexes is, or its key if it has one. The text must have no mistake. */
export function offsetInJson(text: string, keys: readonly string[]): number | undefined {
  let node = parseTree(text);
  for (const key of keys) node = node && findNodeAtLocation(node, [node.type === "array" ? Number(key) : key]);
  return (node?.parent?.type === "property" ? node.parent : node)?.offset;
}
