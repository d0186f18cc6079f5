/**
 * Finds a few object keys that stand for all keys of a bucket. A policy can tell two keys apart only if one of its resource
 * patterns matches just one of them, so one key for each possible combination of matching patterns is enough. The search runs
 * all patterns as one automaton, breadth first. Pure.
 */
import { ANY_CHARACTER, ANY_TEXT, type Pattern, USER_NAME } from "./pattern.ts";

/** Patterns with several wildcards each can have exponentially many combinations. */
const STATES_MAX = 20_000;
const SAMPLES_MAX = 1_000;
const END = -1;

/** A character, a wildcard or END. */
type Token = string | number;
/** The positions in the list of tokens that a text can reach, in ascending order. */
type State = readonly number[];

export interface SampleKeys {
  readonly keys: readonly string[];
  /** False: the search has reached its limit, so some combinations may be missing. */
  readonly isComplete: boolean;
}

export function sampleKeys(bucket: string, patterns: readonly Pattern[], userName: string | undefined): SampleKeys {
  return sampleEndings([{ beginning: `${bucket}/`, patterns }], userName);
}

/** Patterns, and the beginning of the resources to which they are applied. */
interface Scope {
  readonly beginning: string;
  readonly patterns: readonly Pattern[];
}

/** Samples of the text that follows the beginning. With several scopes, they cover the combinations across all of them. */
export function sampleEndings(scopes: readonly Scope[], userName: string | undefined): SampleKeys {
  const tokens: Token[] = [];
  const first = scopes.flatMap(({ beginning, patterns }) => {
    const starts: number[] = [];
    for (const pattern of patterns) {
      if (userName === undefined && pattern.includes(USER_NAME)) continue;
      starts.push(tokens.length);
      const parts = pattern.map((part) => (part === USER_NAME ? (userName ?? "") : part));
      tokens.push(...parts.flatMap((part): Token[] => (typeof part === "string" ? [...part] : [part])), END);
    }
    return [...beginning].reduce((state, character) => advance(tokens, state, character), stateOf(tokens, starts));
  });
  const queue: { key: string; state: State }[] = [{ key: "", state: first }];
  const seen = new Set<string>();
  const keyByMatches = new Map<string, string>();
  for (const { key, state } of queue) {
    if (seen.size > STATES_MAX || keyByMatches.size > SAMPLES_MAX) return { keys: [...keyByMatches.values()], isComplete: false };
    for (const character of distinctCharacters(tokens, state)) {
      const next = advance(tokens, state, character);
      if (seen.has(next.join())) continue;
      seen.add(next.join());
      queue.push({ key: key + character, state: next });
      const matches = next.filter((at) => tokens[at] === END).join();
      if (!keyByMatches.has(matches)) keyByMatches.set(matches, key + character);
    }
  }
  return { keys: [...keyByMatches.values()], isComplete: true };
}

/** Adds the position after each `*`, which also matches the empty text. */
function stateOf(tokens: readonly Token[], positions: readonly number[]): State {
  const reached = new Set(positions);
  for (const at of reached) if (tokens[at] === ANY_TEXT) reached.add(at + 1);
  return [...reached].sort((a, b) => a - b);
}

function advance(tokens: readonly Token[], state: State, character: string): State {
  const next = (at: number): number[] =>
    tokens[at] === ANY_TEXT ? [at] : tokens[at] === ANY_CHARACTER || tokens[at] === character ? [at + 1] : [];
  return stateOf(tokens, state.flatMap(next));
}

/** The characters that some pattern expects next, and one that stands for all others. */
function distinctCharacters(tokens: readonly Token[], state: State): ReadonlySet<string> {
  const expected = new Set(state.map((at) => tokens[at]).filter((token) => typeof token === "string"));
  let other = "a".charCodeAt(0);
  while (expected.has(String.fromCodePoint(other))) other += 1;
  return expected.add(String.fromCodePoint(other));
}
