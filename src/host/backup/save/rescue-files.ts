/**
 * Renews the header, its spare copy and the script. All generations need the header's key, so it must never be among the oldest
 * files, which a lifecycle rule or a cleanup job deletes first.
 */
import { isOperatingFailure, messageOf, QdfsError } from "../../../core/base/errors.ts";
import type { Backup } from "../format/backup.ts";
import SCRIPT from "../format/read.py" with { type: "text" };
import { HEADER_COPY_FILE, HEADER_FILE, SCRIPT_FILE } from "../format/records.ts";

/** The caller must hold the lock. One of the two headers is intact at all times. @throws QdfsError CONFLICT, CORRUPT */
export async function writeRescueFiles({ target, header }: Backup, warn: (text: string) => void): Promise<void> {
  if ((await target.get(HEADER_FILE))?.equals(header) === false)
    throw new QdfsError("CONFLICT", `${target.address}/${HEADER_FILE} was replaced during the backup`);
  const renew = async (name: string, bytes: Buffer): Promise<void> => {
    const isStored = async (): Promise<boolean> => (await target.get(name))?.equals(bytes) === true;
    await target.put(name, bytes).catch(async (error: unknown) => {
      // The owner may have protected the file against changes.
      if (!isOperatingFailure(error) || !(await isStored())) throw error;
      warn(`${name} is intact, but could not be renewed: ${messageOf(error)}`);
    });
    if (!(await isStored())) throw new QdfsError("CORRUPT", `${target.address}/${name} differs from what was just written`);
  };
  await renew(HEADER_COPY_FILE, header);
  await renew(HEADER_FILE, header);
  await renew(SCRIPT_FILE, Buffer.from(SCRIPT));
}
