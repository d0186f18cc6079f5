/** Tells a mistyped path from an unusual name. The answers depend only on what the caller may see. */
import { unmarked } from "../../../core/base/register-name.ts";
import { likelyMistake } from "../../../core/base/typed-path.ts";
import type { ConsoleRequest } from "./call.ts";
import { onFolder, onObject } from "./needs.ts";

/** Whether the name of a file or folder begins with `start`. */
export async function isInUse({ client, rights }: ConsoleRequest, start: string): Promise<boolean> {
  const end = start.lastIndexOf("/") + 1;
  const toList = onFolder("ListBucket", start.slice(0, end), { begin: start.slice(end) });
  if (!rights.isManager && !(await rights.allows(toList))) return false;
  return (await client.names(start, { limit: 1 })).entries.length > 0;
}

/** Why the marker of a folder names none, as a sentence. A folder with an ordinary name need not exist yet. */
export async function folderMistake(request: ConsoleRequest, marker: string): Promise<string | undefined> {
  const { client, rights } = request;
  const file = unmarked(marker);
  const isFile = async (): Promise<boolean> =>
    (rights.isManager || (await rights.allows(onObject("GetObject", file)))) && (await client.head(file)) !== undefined;
  const mistake =
    likelyMistake(marker) ??
    (file.lastIndexOf("/") > 0 && (await isFile())
      ? "This is a file. Choose its folder, or share the file with a link."
      : undefined);
  return mistake === undefined || (await isInUse(request, marker)) ? undefined : mistake;
}
