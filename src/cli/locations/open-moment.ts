import { asDirect, type FileAccess } from "../../client/file-access.ts";
import type { Output } from "../output/output.ts";
import type { Moment } from "./moment.ts";

/** Resolves the value of `--at`. The code for buckets is loaded only if the flag is given, so other commands start quickly. */
export async function openMoment(files: FileAccess, output: Output, text: string | undefined): Promise<Moment | undefined> {
  if (text === undefined) return undefined;
  const client = asDirect(files);
  const [loaded, { realRuntime }, clocks] = await Promise.all([
    import("./moment.ts"),
    import("../../adapters/runtime/runtime.ts"),
    client.clocks(),
  ]);
  return new loaded.Moment(client, realRuntime("quiet"), output, text, clocks);
}
