/**
 * Chooses --port for `qdfs server DIR`. MinIO has no such port, so its users start a second server by changing only --address.
 * A store chooses once. Otherwise the order of the starts would decide which store the commands reach at the default port.
 */
import { SUPERNODE_PORT } from "../../core/base/units.ts";
import { isPortFree } from "../../host/supervisor/former-port.ts";
import { FIRST_PORTS, reserveRange } from "../../host/supervisor/port-ranges.ts";
import { readChosenPort } from "../../host/supervisor/up-directory.ts";
import { FIRST_PORT_MAX } from "./up-options.ts";

/** The ports of the SuperNode, of the machine and of the first DataNode, relative to --port. */
const OFFSETS: readonly number[] = [0, 80, 100, 101, 181];

interface S3Address {
  readonly host: string;
  readonly port: number;
  /** MinIO still serves there, and this start must not even try to listen on it. */
  readonly isMinios?: boolean;
}

/**
 * `dataDir` is undefined for a temporary store. Returns the default port if no range is free, so that the start reports it.
 * @throws QdfsError LOCAL_FILE
 */
export async function choosePort(dataDir: string | undefined, s3: S3Address): Promise<number> {
  const chosen = dataDir === undefined ? undefined : readChosenPort(dataDir, FIRST_PORT_MAX);
  if (chosen !== undefined) {
    await reserveRange(chosen);
    return chosen;
  }
  // A start that is going to fail must not leave a store on unexpected ports.
  if (!s3.isMinios && !(await isPortFree(s3.port, s3.host))) return SUPERNODE_PORT;
  for (const first of FIRST_PORTS) {
    const ports = OFFSETS.map((offset) => first + offset);
    if (ports.includes(s3.port) || !(await reserveRange(first))) continue;
    if ((await Promise.all(ports.map((port) => isPortFree(port)))).every(Boolean)) return first;
  }
  return SUPERNODE_PORT;
}
