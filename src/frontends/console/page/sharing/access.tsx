/** The dialogs that say who has access to a folder, and what a key has access to. */
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { markerOf } from "../../../../core/base/register-name.ts";
import { ConfirmButton, Dialog } from "../common/dialog.tsx";
import { Failure } from "../common/notice.tsx";
import { routeOf } from "../common/routes.ts";
import { post } from "../common/server.ts";
import { useSession } from "../common/session.ts";
import { Grants } from "./grants.tsx";
import { PublicUrl, publishingOf, usePublic } from "./public.tsx";

export function AccessButton({ title, children }: { readonly title: string; readonly children: ComponentChildren }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button type="button" aria-haspopup="dialog" aria-label={title} onClick={() => setOpen(true)}>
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

export function FolderAccess({ directory, mayPublish }: { readonly directory: string; readonly mayPublish: boolean }) {
  const { isManager } = useSession();
  const marker = markerOf(directory);
  if (!isManager && !mayPublish) return null;
  return (
    <AccessButton title={`Access to ${directory.slice(1)}`}>
      {mayPublish && <Publishing marker={marker} />}
      {isManager && (
        <>
          <div>
            <h3>Users, groups and keys</h3>
            <small class="soft">Other policies can allow or deny more. A key never has more rights than its user.</small>
          </div>
          <Grants of={marker} />
        </>
      )}
    </AccessButton>
  );
}

function Publishing({ marker }: { readonly marker: string }) {
  const { query, isWhole, isPartly, isGrant, hasPublicFolder } = usePublic(marker);
  if (query?.answer === undefined) return <Failure>{query?.failure}</Failure>;
  const folder = marker.slice(1, -1);
  const change = () => post("public", { path: marker, public: isGrant ? "off" : "on" }).then(query.again);
  const partly = hasPublicFolder ? "A folder inside is public." : "Some of these files may be public.";
  const question = isGrant
    ? {
        title: `Make ${folder} private?`,
        action: "Make private",
        undo: "You can make it public again at any time.",
        children: <p>Its public URLs stop working, unless another folder, statement or ACL also makes the files public.</p>,
      }
    : publishingOf(folder);
  return (
    <>
      <h3>Everybody</h3>
      <PublicUrl name={marker} />
      {isWhole && !isGrant ? (
        <p class="soft">
          This comes from a folder above, or from <a href={routeOf("buckets", `/${folder.split("/")[0]}`)}>the bucket's policy</a>
          .
        </p>
      ) : (
        <div class="row apart">
          {!isWhole && <p>{isPartly ? partly : "Downloads require a key or a shared link."}</p>}
          <ConfirmButton {...question} label={question.action} subject={folder} onConfirm={change} />
        </div>
      )}
    </>
  );
}
