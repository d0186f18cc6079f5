/** Tells a mistyped path from an unusual name. The answers depend only on what the caller may see. */
import { unmarked } from "../../../core/base/register-name.ts";
import { likelyMistake } from "../../../core/base/typed-path.ts";
import { LIST_PAGE_MAX } from "../../../core/limits.ts";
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

/** Says that there is no folder with this marker, and names one that differs only in upper and lower case. */
export async function folderAbsence({ client, rights }: ConsoleRequest, marker: string): Promise<string | undefined> {
  const mayList = async (folder: string) => rights.isManager || (await rights.allows(onFolder("ListBucket", folder)));
  const [, bucket, ...segments] = unmarked(marker).split("/");
  if (segments.length === 0 || !(await mayList(marker)) || (await client.names(marker, { limit: 1 })).entries.length > 0)
    return undefined;
  const absence = "There is no such folder now, so this applies to one that gets its name later.";
  let similar = `/${bucket}/`;
  for (const segment of segments) {
    const wanted = `${similar}${segment}/`;
    const page = (await mayList(similar)) ? await client.names(similar, { delimiter: "/", limit: LIST_PAGE_MAX }) : undefined;
    const alike = page?.entries.map(({ name }) => name).filter((name) => name.toLowerCase() === wanted.toLowerCase()) ?? [];
    if (alike[0] === undefined) return absence;
    similar = alike.includes(wanted) ? wanted : alike[0];
  }
  return `${absence} Did you mean ${similar.slice(1, -1)}?`;
}
