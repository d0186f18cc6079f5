/** The finding that the settings of `qdfs server` name two data directories. The start prints it, too. */
import { shellCommand } from "../base/shell.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import type { Observations } from "./observations.ts";

export function unservedDirectory(served: string, unserved: string): DoctorFinding {
  const what = `the server uses the store in ${served}, but its variables or volumes also name ${unserved}, which is not served`;
  const fix = [
    "qdfs backup --to BACKUP --init --backup-key KEY   # to merge them, stop all writers first; in a container, put both on a volume",
    shellCommand`qdfs server ${unserved}   # restart with this directory in the command, and keep it there`,
    "qdfs restore-backup --from BACKUP --backup-key KEY --users   # see docs/start/one-machine.md",
  ];
  return finding("unserved-directory", "warning", what, { fix });
}

export function unservedDirectoryFindings({ map }: Observations): readonly DoctorFinding[] {
  const { servedData = "", unservedData = "" } = map.launch ?? {};
  return unservedData === "" ? [] : [unservedDirectory(servedData, unservedData)];
}
