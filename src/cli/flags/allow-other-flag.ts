import { Option } from "clipanion";

export function allowOtherOption(): boolean {
  return Option.Boolean("--allow-other", false, {
    description: "let all users of this machine use an open store, as a proxy may need (default: only this user and root)",
  });
}

/** Keeps the servers of this command, and those that it starts, from sending data to a port that another user has taken. */
export async function applyAllowOther({ allowOther }: { readonly allowOther: boolean }): Promise<void> {
  if (!allowOther) (await import("../../adapters/transport/owner/owner.ts")).talkOnlyToOwner();
}
