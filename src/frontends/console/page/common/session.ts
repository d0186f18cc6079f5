/** Who is signed in. The page uses this only to choose what it shows; the server checks every call. */
import { createContext } from "preact";
import { useContext } from "preact/hooks";
import type { Session } from "../../models/model.ts";

export const SessionContext = createContext<Session>({
  isOperator: false,
  isManager: false,
  mayManageOwnServiceAccounts: false,
  mayChangeOwnSecret: false,
  mayCreateBuckets: false,
});

export function useSession(): Session {
  return useContext(SessionContext);
}
