/** `--access-log` and `--access-log-size`, of every command that serves S3 or the web console. */
import { resolve } from "node:path";
import { Option } from "clipanion";
import type { AccessLogOptions } from "../../adapters/storage/files/access-log-file.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { parseSize } from "../../core/base/units.ts";
import { MIB } from "../../core/limits.ts";

const SIZE_DEFAULT = "1GiB";

export const accessLogOptions = {
  accessLog: () =>
    Option.String("--access-log", {
      description: "FILE|- write a JSON line for each request to S3 or the web console into this file; -: to standard output",
    }),
  accessLogSize: () =>
    Option.String("--access-log-size", {
      description: `SIZE size limit of the access log and its rotated files together (default: ${SIZE_DEFAULT})`,
    }),
};

type Flags = Readonly<Record<keyof typeof accessLogOptions, string | undefined>>;

/** For a web console without a gateway. @throws QdfsError BAD_USAGE, LOCAL_FILE */
export async function openedAccessLog(flags: Flags): Promise<((lines: string) => Promise<void>) | undefined> {
  const options = accessLogOf(flags);
  return options && (await import("../../adapters/storage/files/access-log-file.ts")).openAccessLog(options);
}

/** @throws QdfsError BAD_USAGE */
export function accessLogOf(flags: Flags): AccessLogOptions | undefined {
  const file = flags.accessLog === "/dev/stdout" ? "-" : flags.accessLog;
  if (file === "") throw new QdfsError("BAD_USAGE", "--access-log needs the name of a file, or - for standard output");
  if (flags.accessLogSize !== undefined && (file === undefined || file === "-"))
    throw new QdfsError("BAD_USAGE", "--access-log-size needs --access-log FILE");
  const sizeBytesMax = parseSize(flags.accessLogSize ?? SIZE_DEFAULT);
  if (sizeBytesMax < MIB) throw new QdfsError("BAD_USAGE", "--access-log-size must be at least 1MiB");
  return file === undefined ? undefined : { file: file === "-" ? file : resolve(file), sizeBytesMax };
}
