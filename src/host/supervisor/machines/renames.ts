/**
 * Machines that get another address or name in the list. Such a machine waits, because its disks could be copies of those of a
 * machine that still runs (P35). `qdfs renumber` confirms the new names on one machine, and the others copy them from its
 * reports. Pure.
 */
import type { Directory } from "./directories.ts";
import { LOCAL_MACHINE, type MachineList } from "./machine-list.ts";
import { type Answers, reportsIn } from "./start-plan.ts";

/** The new name of each machine, by its old one. */
export type Renames = Readonly<Record<string, string>>;

function isListed(list: MachineList, machine: string): boolean {
  return list.some(({ name }) => name === machine);
}

/** The name under which these directories have served, if the list no longer has it. */
export function formerNameOf(directories: readonly Directory[], list: MachineList, name: string): string | undefined {
  const records = directories.flatMap(({ record }) => record ?? []);
  const former = records.toSorted((a, b) => b.revision - a.revision)[0]?.name;
  if (former === undefined || [former, name].includes(LOCAL_MACHINE) || records.some((one) => one.name === name))
    return undefined;
  return isListed(list, former) ? undefined : former;
}

/** Merges confirmed renames, and drops those that do not lead from an unlisted name to a listed one. */
export function mergeRenames(list: MachineList, ...sources: readonly (Renames | undefined)[]): Renames {
  const all = sources.flatMap((renames) => Object.entries(renames ?? {}));
  return Object.fromEntries(all.filter(([from, to]) => !isListed(list, from) && isListed(list, to)));
}

/** Adds new renames to the earlier ones. One of those is obsolete if its machine moves again, or its old name is taken again. */
export function withLaterRenames(earlier: Renames, later: Renames): Renames {
  const valid = Object.entries(earlier).filter(([from, to]) => !Object.hasOwn(later, to) && !Object.values(later).includes(from));
  return { ...Object.fromEntries(valid), ...later };
}

export function renamesIn(answers: Answers, clusterId: string): readonly Renames[] {
  return reportsIn(answers).flatMap((report) => (report.clusterId === clusterId ? [report.renames ?? {}] : []));
}

export function formatUnconfirmed(former: string, name: string): string {
  const way =
    "If it has moved, start all machines with the new list, and run `qdfs renumber` on one. Otherwise check the list and the disks";
  return `the directories belong to the machine ${former}, but this machine is ${name} in the list. ${way}`;
}
