/** The button that asks for a name, creates the bucket, and opens its files or its settings. */
import { useState } from "preact/hooks";
import { typedFolder } from "../../../../core/base/typed-path.ts";
import { type Fields, FormDialog, Input } from "./form.tsx";
import { routeOf } from "./routes.ts";
import { post } from "./server.ts";

export function NewBucket({ opens = "files" }: { readonly opens?: "files" | "buckets" }) {
  const [isOpen, setOpen] = useState(false);
  const create = async (fields: Fields): Promise<void> => {
    const name = typedFolder(fields.name ?? "").slice(1, -1);
    await post("create-bucket", { name });
    location.hash = routeOf(opens, `/${name}`);
  };
  return (
    <>
      <button type="button" class="main" aria-haspopup="dialog" onClick={() => setOpen(true)}>
        New bucket
      </button>
      {isOpen && (
        <FormDialog title="New bucket" action="Create" onSubmit={create} onClose={() => setOpen(false)}>
          <Input
            label="Name"
            name="name"
            isRequired
            hint="Use lower case, as in photos or team-backups. A new bucket is private."
          />
        </FormDialog>
      )}
    </>
  );
}
