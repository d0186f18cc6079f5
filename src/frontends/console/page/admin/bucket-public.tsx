/** The setting that makes a whole bucket public or private, with the words and the dialogs of the file browser. */
import { useEffect, useRef, useState } from "preact/hooks";
import { exceedsReading, mayChange, publicLabel, publicSentence, reachesAnything } from "../../../../core/views/reach.ts";
import type { MeasuredBucket } from "../../models/model.ts";
import { Confirmation } from "../common/dialog.tsx";
import { Setting, useSay } from "../common/summary.tsx";
import { FolderAccess } from "../sharing/access.tsx";
import { closeBucket, type PublicChoice, publishBucket, usePublicAccess } from "../sharing/everybody.tsx";

interface PublicSettingProps {
  readonly bucket: MeasuredBucket;
  readonly onChange: () => void;
}

export function PublicSetting(props: PublicSettingProps) {
  return props.bucket.public === undefined ? null : <ReadableSetting {...props} />;
}

function ReadableSetting({ bucket, onChange }: PublicSettingProps) {
  const { name, allowed } = bucket;
  const { answer: access, failure, again } = usePublicAccess(`/${name}/`);
  useEffect(again, [bucket]);
  const [chosen, choose] = useState<string>();
  const [pending, askAbout] = useState<PublicChoice>();
  const select = useRef<HTMLSelectElement>(null);
  const say = useSay();
  if (access === undefined) return <Setting label="Public access" value={undefined} failure={failure} />;
  const { reach, obstacle } = access;
  const mayPublish = allowed.includes("PutBucketPolicy");
  const current = reach.read === "all" && !exceedsReading(reach) ? "read" : bucket.public;
  const confirm = async (): Promise<void> => {
    say("");
    await pending?.save().finally(onChange);
    choose(undefined);
    say("Saved. Gateways apply it within a second.");
  };
  const close = (): void => {
    askAbout(undefined);
    // The Save button, to which the focus would return, may be gone.
    setTimeout(() => select.current?.focus());
  };
  const value = (
    <div class="bucket-access">
      {mayPublish ? (
        <div class="row">
          <select
            ref={select}
            name="public"
            aria-label="Public access"
            value={chosen ?? current}
            onInput={(event) => choose(event.currentTarget.value)}
          >
            <option value="none">Private</option>
            <option value="read">Public, read only</option>
            {current === "custom" && <option value="custom">{reachesAnything(reach) ? publicLabel(reach) : "Custom"}</option>}
          </select>
          {(chosen ?? current) !== current && (
            <button
              type="button"
              class="main"
              aria-haspopup="dialog"
              onClick={() => askAbout(chosen === "read" ? publishBucket(name, reach) : closeBucket(name))}
            >
              Save
            </button>
          )}
        </div>
      ) : (
        publicLabel(reach)
      )}
      <small class={mayChange(reach) ? "critical" : "soft"}>{publicSentence(reach)}</small>
      {obstacle && <small class="warning">It was made public, but {obstacle}.</small>}
      {pending && <Confirmation {...pending} onConfirm={confirm} onClose={close} />}
    </div>
  );
  return (
    <Setting label="Public access" value={value} failure={failure}>
      <FolderAccess directory={`/${name}`} kind="bare" mayPublish={mayPublish} onChange={onChange} />
    </Setting>
  );
}
