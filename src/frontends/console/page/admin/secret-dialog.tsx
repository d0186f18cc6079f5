/** The dialog that shows a new secret key once. */
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { UserCredentials, UsersChanged } from "../../models/admin-model.ts";
import { Dialog } from "../common/dialog.tsx";
import { Failure } from "../common/notice.tsx";
import { NewSecret } from "../sharing/connect.tsx";

type Made = UserCredentials & UsersChanged & { readonly name?: string };

/** Returns the dialog and the function that opens it. It outlives the form, which the user may close before the answer comes. */
export function useSecretDialog(): readonly [ComponentChildren, (made: Made) => void] {
  const [made, show] = useState<Made>();
  const close = (): void => show(undefined);
  const dialog = made && (
    <Dialog title="The key is ready" onClose={close}>
      <Failure>{made.warning}</Failure>
      <NewSecret name={made.name ?? made.accessKey} credentials={made} onDone={close} />
    </Dialog>
  );
  return [dialog, show];
}
