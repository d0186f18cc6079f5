/** Decides which buttons the file browser shows. The server checks each action all the same. */
import { ALL_RIGHTS, type FolderRights } from "../../models/file-model.ts";
import { ask, useAnswer } from "../common/server.ts";
import { useSession } from "../common/session.ts";

const AGAIN_MS = 10_000;
const NO_RIGHTS: FolderRights = { mayWrite: false, mayDelete: false, maySeeTrash: false, mayPurge: false, mayPublish: false };

/** A user's buttons appear when the server has answered. If it fails to, all of them appear. */
export function useFolderRights(path: string): FolderRights {
  const { isOperator } = useSession();
  const question = async () => (isOperator ? ALL_RIGHTS : await ask<FolderRights>("folder-rights", { path }));
  const { answer, stale, failure } = useAnswer(path, question, isOperator ? undefined : AGAIN_MS);
  return answer ?? stale ?? (isOperator || failure !== undefined ? ALL_RIGHTS : NO_RIGHTS);
}
