/** Servers and the client give advice in the words of the command line. This puts it into the words of the library. */

import { QdfsError } from "../core/base/errors.ts";

const PHRASES: readonly (readonly [RegExp, string])[] = [
  [/with --supernode HOST:PORT or/, 'with connect({ addresses: ["HOST:PORT"] }) or'],
  [/(?<=token[^.:]*): qdfs login/, ": pass it to connect as the address"],
];

/** The flags that are options of a method. A whole command keeps its flags: it is for an administrator, and works as it is. */
const COMMAND_OR_FLAG = /\bqdfs [^.`]*|--(accept-loss|accept-risk|dry-run|partial|root-user)\b/g;

function reworded(text: string): string {
  return PHRASES.reduce((now, [phrase, instead]) => now.replace(phrase, instead), text).replace(
    COMMAND_OR_FLAG,
    (found, flag?: string) => (flag ? `the option ${flag.replace(/-(.)/, (_, letter: string) => letter.toUpperCase())}` : found),
  );
}

/** For `.catch`: throws the error again, with advice that a program can follow. */
export function throwForLibrary(error: unknown): never {
  if (!(error instanceof QdfsError)) throw error;
  const { hint } = error.details;
  const [message, newHint] = [reworded(error.message), typeof hint === "string" ? reworded(hint) : hint];
  if (message === error.message && newHint === hint) throw error;
  throw new QdfsError(error.code, message, hint === undefined ? error.details : { ...error.details, hint: newHint });
}
