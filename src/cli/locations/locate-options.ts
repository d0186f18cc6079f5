/** Connects the search for another service's bucket to the environment and the output of a command. */
import { oneLine } from "../../core/base/text.ts";
import type { LocateOptions } from "../../frontends/s3-client/locate-bucket.ts";
import type { Output } from "../output/output.ts";

export function locateOptions(output: Output, mayLackBucket = false): LocateOptions {
  // A mirror opens its buckets again and again.
  const said = new Set<string>();
  const onWarning = (message: string): void => {
    if (!said.has(message)) output.warning(oneLine(message), {});
    said.add(message);
  };
  return { env: process.env, mayLackBucket, onWarning };
}
