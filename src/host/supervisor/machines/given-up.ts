/**
 * Keeps the machines that `qdfs recover` has given up from forming a second cluster. Together they still have a majority of the
 * SuperNodes and a quorum of the files, so they would never have to ask a survivor. Therefore the survivor records their disks,
 * every machine copies that list from the reports of the others, and a machine that finds itself in it does not run.
 */
import { QdfsError } from "../../../core/base/errors.ts";
import { andList } from "../../../core/base/text.ts";
import type { ServerDirectory } from "./directories.ts";
import type { MachineState } from "./machine-state.ts";
import { GIVEN_UP_MAX } from "./repair-requests.ts";
import { type Answers, reportsIn } from "./start-plan.ts";

export function noteGivenUp(state: MachineState, diskIds: readonly string[]): void {
  const known = state.record.givenUp ?? [];
  if (diskIds.every((id) => known.includes(id))) return;
  state.update({ givenUp: [...new Set([...known, ...diskIds])].slice(-GIVEN_UP_MAX) });
}

/** Copies the lists of the other machines. @throws QdfsError DISK_REFUSED: this machine has a disk that was given up */
export function refuseIfGivenUp(state: MachineState, answers: Answers): void {
  const { name, clusterId } = state.record;
  const reports = reportsIn(answers).filter((report) => report.clusterId === clusterId);
  noteGivenUp(
    state,
    reports.flatMap(({ givenUp = [] }) => givenUp),
  );
  // One disk is enough: the others may have been removed from the cluster earlier, so that the survivor no longer knew them.
  const isGivenUp = ({ identity }: ServerDirectory): boolean => state.record.givenUp?.includes(identity?.diskId ?? "") ?? false;
  const old = state.directories.filter(({ dataNodes }) => dataNodes.some(isGivenUp));
  if (old.length === 0) return;
  const paths = andList(old.map(({ path }) => path));
  const hint = `first keep a copy of its data, which may be the only one of the last writes before the loss. Then, to let it join as a new machine, empty ${paths}`;
  throw new QdfsError("DISK_REFUSED", `${name} was given up by \`qdfs recover\`, and cluster ${clusterId} runs without it`, {
    hint,
  });
}
