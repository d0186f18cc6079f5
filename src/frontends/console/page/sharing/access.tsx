/** The dialogs that say who has access to a folder, and what a key has access to. */

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Dialog } from "../common/dialog.tsx";
import { Loaded } from "../common/loaded.tsx";
import { useAnswer } from "../common/server.ts";
import { useSession } from "../common/session.ts";
import type { AccessColumnsProps } from "./access-columns.tsx";

interface AccessButtonProps {
  readonly title: string;
  readonly kind?: "bare" | undefined;
  readonly children: ComponentChildren;
}

export function AccessButton({ title, kind, children }: AccessButtonProps) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button type="button" aria-haspopup="dialog" class={kind} aria-label={title} onClick={() => setOpen(true)}>
        Access
      </button>
      {isOpen && (
        <Dialog title={title} onClose={() => setOpen(false)}>
          {children}
          <div class="row buttons footer">
            <button type="button" onClick={() => setOpen(false)}>
              Close
            </button>
          </div>
        </Dialog>
      )}
    </>
  );
}

interface FolderAccessProps extends AccessColumnsProps {
  readonly kind?: "bare";
  readonly isDisabled?: boolean;
}

export function FolderAccess({ kind, isDisabled, ...columns }: FolderAccessProps) {
  const { isManager } = useSession();
  if (!isManager && !columns.mayPublish) return null;
  if (isDisabled)
    return (
      <button type="button" disabled title="Select one folder, or nothing for the open folder.">
        Access
      </button>
    );
  return (
    <AccessButton title={`Access to ${columns.directory.slice(1)}`} kind={kind}>
      <LoadedColumns {...columns} />
    </AccessButton>
  );
}

/** Their script is loaded when the dialog opens, so that a folder shows sooner. */
function LoadedColumns(props: AccessColumnsProps) {
  const script = useAnswer("access", () => import("./access-columns.tsx"));
  return <Loaded from={script}>{({ AccessColumns }) => <AccessColumns {...props} />}</Loaded>;
}
