import type { UsersChanged } from "../../models/admin-model.ts";

/** The notice about a change of the users, followed by the server's warning about it. */
export function withWarning(notice: string, { warning }: UsersChanged): string {
  return warning === undefined ? notice : `${notice} ${warning}`;
}
