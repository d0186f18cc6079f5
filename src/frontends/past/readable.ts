/** A head says nothing about the state of its content, so a restore reads a version before it relies on it. */
import type { Client } from "../../client/client.ts";
import { codeOf, messageOf } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";

/** Returns why the store has no intact copy of this version, or undefined. @throws QdfsError if the store cannot tell */
export async function damageOf(client: Client, path: Path, version: number): Promise<string | undefined> {
  try {
    for await (const _ of (await client.get(path, { version })).asStored().passingBody);
    return undefined;
  } catch (error) {
    if (codeOf(error) !== "CORRUPT") throw error;
    return messageOf(error);
  }
}
