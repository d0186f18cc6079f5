/** Finds the place of a syntax error in JSON, which the errors of JSON.parse do not give. */
import { parseJson } from "./json.ts";

const TOKEN = /"(?:[^"\\\n]|\\[^\n])*"?|[\w.+-]+|[^ \t\r\n]/g;

/** What may come next. */
type Expected = "value" | "name" | "colon" | "separator";

/** The place of an offset in a text, as in "line 3, column 7". */
export function placeIn(text: string, offset: number): string {
  const lines = text.slice(0, offset).split(/\r\n?|\n/);
  return `line ${lines.length}, column ${[...(lines.at(-1) ?? "")].length + 1}`;
}

/** The first mistake, as in "line 3, column 7: expected a colon". Undefined if the text is JSON. */
export function jsonMistakeIn(text: string): string | undefined {
  const closers: string[] = [];
  let expected: Expected = "value";
  let previous = { token: "", index: 0 };
  for (const { 0: token, index } of text.matchAll(TOKEN)) {
    const closer = closers.at(-1);
    if (token === closer && previous.token === ",") return `${placeIn(text, previous.index)}: remove the comma before ${closer}`;
    const mayClose: boolean = expected === "separator" || previous.token === "{" || previous.token === "[";
    const next: Expected | undefined = token === closer && mayClose ? "separator" : after(expected, token, closer);
    if (next === undefined) return `${placeIn(text, index)}: ${explained(expected, token, closer)}`;
    if (token === closer) closers.pop();
    if (token === "{" || token === "[") closers.push(token === "{" ? "}" : "]");
    [expected, previous] = [next, { token, index }];
  }
  if (expected === "separator" && closers.length === 0) return undefined;
  return `${placeIn(text, text.trimEnd().length)}: ${explained(expected, "", closers.at(-1))}, but the text ends`;
}

interface KeyOffset {
  /** The keys and list indexes that lead here. */
  readonly keys: readonly string[];
  readonly offset: number;
  /** Where the enclosing object or list begins. */
  readonly parentOffset: number | undefined;
}

/** Yields the place of each key in valid JSON, and of each object in a list. */
export function* keyOffsetsIn(text: string): Generator<KeyOffset> {
  const open: (string | number)[] = [];
  const starts: number[] = [];
  let previous = { token: "", index: 0 };
  for (const { 0: token, index } of text.matchAll(TOKEN)) {
    const [last, parentOffset] = [open.at(-1), starts[open.length - 1]];
    if (token === "{" || token === "[") {
      starts[open.length] = index;
      open.push(token === "{" ? "" : 0);
    } else if (token === "}" || token === "]") open.pop();
    else if (token === "," && typeof last === "number") open[open.length - 1] = last + 1;
    else if (token === ":") {
      open[open.length - 1] = String(parseJson(previous.token));
      yield { keys: open.map(String), offset: previous.index, parentOffset };
    }
    if (token === "{" && typeof last === "number") yield { keys: open.slice(0, -1).map(String), offset: index, parentOffset };
    previous = { token, index };
  }
}

/** What may follow the token. Undefined if the token is not allowed here. */
function after(expected: Expected, token: string, closer: string | undefined): Expected | undefined {
  switch (expected) {
    case "name":
      return typeof parseJson(token) === "string" ? "colon" : undefined;
    case "colon":
      return token === ":" ? "value" : undefined;
    case "separator":
      if (token !== "," || closer === undefined) return undefined;
      return closer === "}" ? "name" : "value";
    case "value":
      if (token === "{") return "name";
      if (token === "[") return "value";
      return parseJson(token) === undefined ? undefined : "separator";
  }
}

function explained(expected: Expected, token: string, closer: string | undefined): string {
  if (token === "/" || token === "#") return "JSON has no comments";
  if (/^[\s\p{Cc}\p{Cf}]$/u.test(token)) return "remove the invisible character";
  if (expected === "colon") return "expected a colon";
  if (expected === "separator") return closer === undefined ? "expected the end of the text" : `expected a comma or ${closer}`;
  if (token.startsWith('"')) return "the string is not closed, or has a control character or an invalid escape";
  return `expected ${expected === "name" ? "a name" : "a value, such as a string"} in straight double quotes`;
}
