/** Keeps the files up to date that only a rescue needs. The header has a spare copy, because all generations need its key. */
import SCRIPT from "../format/read.py" with { type: "text" };
import { HEADER_COPY_FILE, HEADER_FILE, SCRIPT_FILE } from "../format/records.ts";
import type { Target } from "../target/target.ts";

export async function writeRescueFiles(target: Target): Promise<void> {
  const header = await target.get(HEADER_FILE);
  if (header !== undefined) await writeUnlessEqual(target, HEADER_COPY_FILE, header);
  await writeUnlessEqual(target, SCRIPT_FILE, Buffer.from(SCRIPT));
}

async function writeUnlessEqual(target: Target, name: string, bytes: Buffer): Promise<void> {
  if (!(await target.get(name))?.equals(bytes)) await target.put(name, bytes);
}
