/** What a user sees in a folder that it may not list. */
import type { ComponentChildren } from "preact";
import { markerOf, unmarked } from "../../../../core/base/register-name.ts";
import { Icon } from "../common/icons.tsx";
import { routeOf } from "../common/routes.ts";
import { ask, useAnswer } from "../common/server.ts";

/** Links to the folders below `inside` that the user may list. If there are none, it shows its children. */
export function OwnFolders({ inside, children }: { readonly inside: string; readonly children: ComponentChildren }) {
  const { answer: folders, failure } = useAnswer(inside, () => ask<readonly string[]>("own-folders", { path: inside }));
  if (folders === undefined && failure === undefined) return null;
  if (!folders?.length) return <>{children}</>;
  return (
    <section aria-label="Your folders">
      <p class="soft">You have access to these folders:</p>
      <ul class="list">
        {folders.map((folder) => (
          <li key={folder}>
            <a class="state" href={routeOf("files", unmarked(folder))}>
              <Icon name="folder" />
              {folder.slice(markerOf(inside).length)}
            </a>
          </li>
        ))}
      </ul>
    </section>
  );
}
