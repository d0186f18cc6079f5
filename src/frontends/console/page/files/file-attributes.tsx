/** The buttons that edit the tags and the legal hold of a file's current version. */
import { useState } from "preact/hooks";
import type { FileDetails } from "../../models/file-model.ts";
import { ConfirmButton } from "../common/dialog.tsx";
import { changedFields, type Fields, FormDialog, Input } from "../common/form.tsx";
import { nameOf } from "../common/routes.ts";
import { post } from "../common/server.ts";
import { filesChanged } from "../common/signal.ts";
import { announceSuccess } from "./jobs.tsx";

interface AttributeProps {
  readonly path: string;
  readonly file: FileDetails;
}

export function EditTags({ path, file }: AttributeProps) {
  const [edited, edit] = useState<FileDetails>();
  return (
    <>
      <button type="button" class="bare" aria-label="Edit tags" aria-haspopup="dialog" onClick={() => edit(file)}>
        Edit
      </button>
      {edited && <TagsDialog path={path} file={edited} onClose={() => edit(undefined)} />}
    </>
  );
}

function TagsDialog({ path, file, onClose }: AttributeProps & { readonly onClose: () => void }) {
  const stored = file.tags ?? [];
  const [rows, setRows] = useState(stored.length === 0 ? [0] : [...stored.keys()]);
  const shown: Fields = Object.fromEntries(
    stored.flatMap(([key, value], row) => [
      [`key${row}`, key],
      [`value${row}`, value],
    ]),
  );
  const save = async (fields: Fields): Promise<void> => {
    const all = { ...shown, ...changedFields(fields, shown) };
    const tags = rows.map((row) => [all[`key${row}`], all[`value${row}`]]).filter((tag) => tag.some(Boolean));
    await post("tags", { path, current: file.version }, tags).finally(() => filesChanged.now());
    announceSuccess(`The tags of ${nameOf(path)} are saved.`);
  };
  return (
    <FormDialog title={`Tags of ${nameOf(path)}`} action="Save" onSubmit={save} onClose={onClose}>
      {rows.map((row, index) => (
        <fieldset class="tag" key={row} aria-label={`Tag ${index + 1}`}>
          <Input label="Key" name={`key${row}`} first={shown[`key${row}`]} />
          <Input label="Value" name={`value${row}`} first={shown[`value${row}`]} />
          <button type="button" class="bare" onClick={() => setRows(rows.toSpliced(index, 1))}>
            Remove
          </button>
        </fieldset>
      ))}
      <button type="button" onClick={() => setRows([...rows, Math.max(stored.length, ...rows) + 1])}>
        Add a tag
      </button>
    </FormDialog>
  );
}

export function EditLegalHold({ path, file: { version, hasLegalHold } }: AttributeProps) {
  const verb = hasLegalHold ? "Release" : "Place";
  const change = async (): Promise<void> => {
    await post("legal-hold", { path, current: version, status: hasLegalHold ? "OFF" : "ON" }).finally(() => filesChanged.now());
    announceSuccess(`The legal hold on ${nameOf(path)} is ${hasLegalHold ? "released" : "in force"}.`);
  };
  return (
    <ConfirmButton
      label={verb}
      subject="legal hold"
      kind="bare"
      title={`${verb} the legal hold on ${nameOf(path)}?`}
      action={verb}
      undo={
        hasLegalHold ? "You can place the hold again while the version exists." : "The hold lasts until somebody releases it."
      }
      onConfirm={change}
    >
      <p>
        {hasLegalHold
          ? `Version ${version} can then be deleted permanently, unless a retention period protects it.`
          : `Nobody can then delete version ${version} permanently.`}
      </p>
    </ConfirmButton>
  );
}
