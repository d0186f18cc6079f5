import { expect } from "bun:test";
import { eventually } from "./shell.ts";

/**
 * Deletes pods, and waits until they are gone. kubectl 1.34 cannot do that for several pods of a StatefulSet: if one is replaced
 * just as kubectl begins to watch it, kubectl waits for the successor's deletion (issue 135562 of Kubernetes).
 */
export async function deletePods(kubectl: (words: string) => Promise<string>, selection: string): Promise<void> {
  const uidsOf = async (words: string) => {
    const found = JSON.parse(await kubectl(`get pod ${words} -o json`));
    return (found.items ?? [found]).map(({ metadata }) => metadata.uid);
  };
  const doomed = await uidsOf(selection.replace("--all", ""));
  await kubectl(`delete pod ${selection} --wait=false`);
  await eventually(async () => expect((await uidsOf("")).filter((uid) => doomed.includes(uid))).toEqual([]));
}
