/** `qdfs help recovery`: for the operator of a server whose directory is lost, stolen or restored. */
import { paragraphs } from "../layout.ts";

export function recovery(): string {
  return paragraphs(RECOVERY).join("\n");
}

const RECOVERY = `
With \`qdfs server\` and a list of directories, \`qdfs replace\` replaces a failed disk or machine, and \`qdfs recover\` continues
after the loss of most machines. To restore a backup of the whole store, see \`qdfs help restore-backup\`. The following steps
are for servers that are started separately.

One of several SuperNodes is lost: start a new one with --join HOST:PORT and an empty directory, in a secure cluster also with
--recovery-key-file. If the new SuperNode has the address of the lost one, it takes its place. Otherwise remove the lost one,
as in \`qdfs remove sn-2\`. Do not restore an older copy of its directory.

A majority of the SuperNodes is permanently lost: stop the remaining ones, and start one of them once with --without-others. It
continues alone, from the newest cluster map that it or a DataNode has. So start the DataNodes first. The other SuperNodes are
refused from then on, and join again with empty directories. While the majority is missing, files and listings work, but the
cluster cannot be reconfigured.

The directory of the only SuperNode, or of every SuperNode, is lost: start a new one with --recover-from HOST:PORT and an empty
directory. The address of any one DataNode is enough to find the others. The new SuperNode gets the cluster map from them, and
rebuilds the catalogue from their change logs. No file is lost.
* Of every replica set, max(N-min(R,W)+1, min(R,W)) DataNodes must answer, which is 2 of 3 with the default quorum. Until then
  the SuperNode waits, and reports on stderr which ones are missing. After --timeout it exits with 5.
* If the old SuperNode still answers, the new one exits with 8. Stop the old one first.
* From then on, the DataNodes follow the new SuperNode, wherever it runs. A SuperNode that starts with the old directory is
  refused and exits with 8.
* Once started, a recovery must be finished, here or elsewhere. DataNodes that follow the new SuperNode ignore the old one,
  which raises an alarm about this.
* After \`qdfs restore-backup\`, the first start does the same, without --recover-from.

A DataNode is refused, because its directory is a copy or was rolled back to an older state: use the newest directory of that
DataNode, if it still exists and was not refused, too. Otherwise copy all directories, and use --restored as follows. Files
that were deleted since the older state may then come back. If all other DataNodes answer and serve all files, and \`qdfs doctor\`
reports no fork, you can instead move the directory aside, start a new DataNode, and run \`qdfs remove --dead\` for the old one.
That brings back no files or revoked keys. The doctor prints these commands, or the \`qdfs replace\` that does the same.

The history has forked, because a rolled-back directory served before the untouched machines were up: do not empty any
directory, because both sides may have writes of their own. Run \`qdfs doctor\` while all machines are up. Then stop all servers,
copy the directories of both sides, and use --restored as follows, on the machine that the doctor has named. Afterwards,
search the logs of the DataNodes for "one of several states": these files may have lost a change. To read the other state, start
only the machine of that side on its copy, and run \`qdfs cat --consistency eventual PATH\` there.

All disks were restored from a snapshot, those of the SuperNode and of all DataNodes: start the SuperNode first, once with
--restored. When it is ready, start the DataNodes. The SuperNode compares all copies of every file, and reports
how old the data is.
Of several SuperNodes, start only one in this way. The others join again with empty directories and --join HOST:PORT.

With \`qdfs server\`, stop all machines, start one with --restored, and then the others. Without the flag, servers may refuse a
disk that is older than the other servers remember it. In that case, start again with --restored. A server with one DataNode
needs no flag.
The flag is refused while DataNodes are running.

When you take a snapshot, wait until no partition moves, and save the SuperNode first.
A large file that was written while the disks were saved may lack chunks. \`qdfs doctor\` names it, if --limit covers all
files. \`qdfs rm --discard\` deletes the broken version, and the previous one is current again.

The directory of a secure cluster's SuperNode may be stolen or compromised: rotate the cluster's keys.
* Stop all SuperNodes. Rename keys.json in the directory of one to old-keys.json, and start it once with --new-keys. It prints
  new tokens, as the first start did. The others join again at the end, with empty directories.
* Restart the DataNodes one at a time with the new token.
* Run \`qdfs security secure\`. Until then, the old keys and tokens work. S3 users then need new secret keys.
* If you delete keys.json instead, the old keys are revoked immediately, but files are unavailable until the DataNodes have new
  ones.`;
