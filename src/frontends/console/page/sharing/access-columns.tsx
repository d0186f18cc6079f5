/** The content of the dialog that says who has access to a folder, and changes that. */

import { useState } from "preact/hooks";
import { markerOf } from "../../../../core/base/register-name.ts";
import { useSession } from "../common/session.ts";
import { Everybody } from "./everybody.tsx";
import { Grants } from "./grants.tsx";
import { usePublicRegions } from "./public.tsx";
import { ReachTable } from "./reach-table.tsx";

export interface AccessColumnsProps {
  readonly directory: string;
  readonly mayPublish: boolean;
  readonly onChange?: () => void;
}

export function AccessColumns({ directory, mayPublish, onChange }: AccessColumnsProps) {
  const { isManager } = useSession();
  const regions = usePublicRegions();
  const [revision, setRevision] = useState(0);
  const marker = markerOf(directory);
  const changed = (): void => {
    setRevision((before) => before + 1);
    regions?.again();
    onChange?.();
  };
  return (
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
  );
}
