/** Where `--access-log` writes: standard output, or a file that is rotated to FILE.1, FILE.2 and so on. */
import { appendFileSync, realpathSync, statSync } from "node:fs";
import { open, rename, stat } from "node:fs/promises";
import { messageOf, QdfsError, systemCode } from "../../../core/base/errors.ts";

/** The current file and the rotated ones. */
const FILE_COUNT = 5;
const MODE = 0o640;

export interface AccessLogOptions {
  /** An absolute path, or "-" for standard output. */
  readonly file: string;
  /** The size limit of all files together. */
  readonly sizeBytesMax: number;
}

/**
 * Returns a function that appends lines. Its calls must not overlap. It opens the file each time, so another program may rotate
 * the file without sending a signal. @throws QdfsError LOCAL_FILE
 */
export function openAccessLog({ file, sizeBytesMax }: AccessLogOptions): (lines: string) => Promise<void> {
  if (file === "-")
    return (lines) =>
      new Promise((resolve, reject) => process.stdout.write(lines, (error) => (error ? reject(error) : resolve())));
  const path = createFile(file);
  return async (lines) => {
    const bytes = Buffer.from(lines);
    const sizeBytes = (await stat(path).catch(ignoreMissing))?.size ?? 0;
    if (sizeBytes > 0 && sizeBytes + bytes.length > sizeBytesMax / FILE_COUNT) await rotate(path);
    const handle = await open(path, "a", MODE);
    try {
      const { bytesWritten } = await handle.write(bytes);
      if (bytesWritten === bytes.length) return;
      await handle.truncate((await handle.stat()).size - bytesWritten); // the retry must not follow half a line
      throw new QdfsError("STORAGE_FULL", `the disk of ${path} is full`);
    } finally {
      await handle.close();
    }
  };
}

/** Returns the path without symbolic links. */
function createFile(path: string): string {
  try {
    if (statSync(path, { throwIfNoEntry: false })?.isFile() === false) throw new Error("it is not a regular file");
    appendFileSync(path, "", { mode: MODE });
    return realpathSync(path);
  } catch (error) {
    throw new QdfsError("LOCAL_FILE", `cannot write the access log ${path}: ${messageOf(error)}`, { path });
  }
}

async function rotate(path: string): Promise<void> {
  for (let number = FILE_COUNT - 1; number > 0; number--)
    await rename(number === 1 ? path : `${path}.${number - 1}`, `${path}.${number}`).catch(ignoreMissing);
}

function ignoreMissing(error: unknown): undefined {
  if (systemCode(error) !== "ENOENT") throw error;
  return undefined;
}
