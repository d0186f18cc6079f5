/** The dialogs that say who has access to a folder, and what a key has access to. */

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { markerOf } from "../../../../core/base/register-name.ts";
import { Dialog } from "../common/dialog.tsx";
import { useSession } from "../common/session.ts";
import { Everybody } from "./everybody.tsx";
import { Grants } from "./grants.tsx";
import { usePublicRegions } from "./public.tsx";
import { ReachTable } from "./reach-table.tsx";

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

interface FolderAccessProps {
  readonly directory: string;
  readonly mayPublish: boolean;
  readonly kind?: "bare";
  readonly isDisabled?: boolean;
  readonly onChange?: () => void;
}

export function FolderAccess({ directory, mayPublish, kind, isDisabled, onChange }: FolderAccessProps) {
  const { isManager } = useSession();
  const regions = usePublicRegions();
  const [revision, setRevision] = useState(0);
  const marker = markerOf(directory);
  if (!isManager && !mayPublish) return null;
  if (isDisabled)
    return (
      <button type="button" disabled title="Select one folder, or nothing for the open folder.">
        Access
      </button>
    );
  const changed = (): void => {
    setRevision((before) => before + 1);
    regions?.again();
    onChange?.();
  };
  return (
    <AccessButton title={`Access to ${directory.slice(1)}`} kind={kind}>
      <div class="access-columns">
        <div>
          {mayPublish && <Everybody marker={marker} onChange={changed} />}
          {isManager && <h3>Users, groups and keys</h3>}
          {isManager && <Grants of={marker} onChange={changed} />}
          {isManager && directory.lastIndexOf("/") > 0 && (
            <p>With access to only this folder, rclone and other S3 clients need a slash at the end of its path.</p>
          )}
        </div>
        {isManager && (
          <div>
            <h3>Who can reach this</h3>
            <ReachTable marker={marker} revision={revision} />
          </div>
        )}
      </div>
    </AccessButton>
  );
}
