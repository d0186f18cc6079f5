/** Forms and buttons that send a change to the server, wait for the answer, and show its error. */
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { reasonOf } from "./server.ts";

export type Fields = Readonly<Record<string, string>>;

interface FormProps {
  /** The label of the submit button. */
  readonly action: string;
  readonly onSubmit: (fields: Fields, form: HTMLFormElement) => Promise<void>;
  readonly onInput?: () => void;
  readonly children: ComponentChildren;
}

export function Form({ action, onSubmit, onInput, children }: FormProps) {
  const { run, isBusy, failure } = useChange();
  const submit = (event: SubmitEvent & { readonly currentTarget: HTMLFormElement }): void => {
    event.preventDefault();
    const form = event.currentTarget;
    const fields = Object.fromEntries([...new FormData(form)].map(([name, value]) => [name, String(value)]));
    run(() => onSubmit(fields, form));
  };
  return (
    <form class="fields" onSubmit={submit} onInput={onInput}>
      {children}
      <button type="submit" class="main" aria-disabled={isBusy}>
        {isBusy ? `${action} …` : action}
      </button>
      <p role="alert">{failure}</p>
    </form>
  );
}

interface ChoiceProps {
  readonly label: string;
  readonly name: string;
  /** Pairs of a value and its label. */
  readonly options: readonly (readonly [string, string])[];
  /** The value that is selected initially. The default is the first option. */
  readonly first?: string;
}

export function Choice({ label, name, options, first }: ChoiceProps) {
  const [value, choose] = useState(first ?? options[0]?.[0]);
  return (
    <label>
      {label}
      <select name={name} value={value} onInput={(event) => choose(event.currentTarget.value)}>
        {options.map(([one, text]) => (
          <option key={one} value={one}>
            {text}
          </option>
        ))}
      </select>
    </label>
  );
}

interface ConfirmedProps {
  readonly action: string;
  /** The name of the file, bucket or key that the action applies to. */
  readonly subject: string;
  readonly warning: string;
  readonly onConfirm: () => Promise<void>;
}

/** A button for an action that cannot be undone. It asks for confirmation. */
export function Confirmed({ action, subject, warning, onConfirm }: ConfirmedProps) {
  const [isAsking, setAsking] = useState(false);
  const { run, isBusy, failure } = useChange();
  return (
    <div class="confirmed">
      <button
        type="button"
        aria-label={isAsking ? `Keep ${subject}` : `${action} ${subject}`}
        onClick={() => setAsking(!isAsking)}
      >
        {isAsking ? "Keep" : action}
      </button>
      {isAsking && (
        <>
          <button type="button" class="main" aria-disabled={isBusy} onClick={() => run(onConfirm)}>
            {action} permanently{isBusy ? " …" : ""}
          </button>
          <p role="alert">{failure || warning}</p>
        </>
      )}
    </div>
  );
}

/** Runs one change at a time, and ignores clicks meanwhile. Disabling the button instead would make it lose the focus. */
function useChange() {
  const [isBusy, setBusy] = useState(false);
  const [failure, fail] = useState("");
  const run = (change: () => Promise<void>): void => {
    if (isBusy) return;
    setBusy(true);
    fail("");
    change()
      .catch((error: unknown) => fail(reasonOf(error)))
      .finally(() => setBusy(false));
  };
  return { run, isBusy, failure };
}
