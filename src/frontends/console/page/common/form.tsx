/** Forms that send a change to the server, wait for the answer, and show its error at the field that it concerns. */
import { type ComponentChildren, createContext } from "preact";
import { useContext, useEffect, useId, useRef, useState } from "preact/hooks";
import { ignoreFailure, QdfsError } from "../../../../core/base/errors.ts";
import { capital } from "../../models/capital.ts";
import { Confirmation, type ConfirmationProps, Dialog } from "./dialog.tsx";
import { Refusal, reasonOf } from "./server.ts";

export type Fields = Readonly<Record<string, string>>;

/** Parses a field in the browser, with a function that the server uses, too. @throws Refusal */
export function parsedField<Value>(field: string, parse: () => Value): Value {
  try {
    return parse();
  } catch (error) {
    throw error instanceof QdfsError ? new Refusal(capital(error.message), field) : error;
  }
}

/** For a question that depends on a value. Undefined: the server will refuse the value, so there is nothing to confirm. */
export function ifValid<Value>(parse: () => Value): Value | undefined {
  try {
    return parse();
  } catch (error) {
    return ignoreFailure(error);
  }
}

export type Question = Omit<ConfirmationProps, "onConfirm" | "onClose">;

interface Failure {
  readonly message: string;
  /** Undefined: the failure concerns the whole form. */
  readonly field: string | undefined;
}

const FormState = createContext<{ readonly failure?: Failure | undefined; readonly isReadOnly?: boolean }>({});

interface FormProps {
  /** The label of the submit button. */
  readonly action: string;
  readonly onSubmit: (fields: Fields, form: HTMLFormElement) => Promise<void>;
  /** Returns what the user must confirm first, if these values make the change destructive. */
  readonly question?: (fields: Fields) => Question | undefined;
  readonly onInput?: () => void;
  /** Adds a Cancel button. */
  readonly onCancel?: () => void;
  /** The user may see the values, but not change them. */
  readonly isReadOnly?: boolean;
  readonly children: ComponentChildren;
}

export function Form({ action, onSubmit, question, onInput, onCancel, isReadOnly = false, children }: FormProps) {
  const [isBusy, setBusy] = useState(false);
  const [failure, fail] = useState<Failure>();
  const [pendingQuestion, askFirst] = useState<Question & { readonly onConfirm: () => void }>();
  const send = (fields: Fields, form: HTMLFormElement): void => {
    setBusy(true);
    fail(undefined);
    onSubmit(fields, form)
      .catch((error: unknown) => {
        const field = error instanceof Refusal && error.field !== undefined && error.field in fields ? error.field : undefined;
        fail({ message: reasonOf(error), field });
      })
      .finally(() => setBusy(false));
  };
  const submit = (event: SubmitEvent & { readonly currentTarget: HTMLFormElement }): void => {
    event.preventDefault();
    // Disabling the button instead would make it lose the focus.
    if (isBusy || isReadOnly) return;
    const form = event.currentTarget;
    const fields = Object.fromEntries([...new FormData(form)].map(([name, value]) => [name, String(value)]));
    const first = question?.(fields);
    if (first === undefined) send(fields, form);
    else askFirst({ ...first, onConfirm: () => send(fields, form) });
  };
  return (
    <>
      <form class="fields" onSubmit={submit} onInput={onInput}>
        <FormState.Provider value={{ failure, isReadOnly }}>{children}</FormState.Provider>
        {isReadOnly && <small>You may see this, but not change it.</small>}
        <p class="row">
          {!isReadOnly && (
            <button type="submit" class="main" aria-disabled={isBusy}>
              {isBusy ? `${action} …` : action}
            </button>
          )}
          {onCancel && (
            <button type="button" onClick={onCancel}>
              {isReadOnly ? "Close" : "Cancel"}
            </button>
          )}
        </p>
        <p role="alert">{failure?.field === undefined && failure?.message}</p>
      </form>
      {pendingQuestion && <Confirmation {...pendingQuestion} onClose={() => askFirst(undefined)} />}
    </>
  );
}

/** The fields whose values differ from those that the form showed at first. The others must stay as they are stored. */
export function changedFields(fields: Fields, shown: Fields): Fields {
  // An input element drops the line breaks of its initial value, which is not a change by the user.
  const flat = (text: string | undefined): string | undefined => text?.replace(/[\r\n]/g, "");
  return Object.fromEntries(Object.entries(fields).filter(([name, value]) => flat(value) !== flat(shown[name])));
}

interface FieldProps {
  readonly label: string;
  readonly name: string;
  readonly hint?: ComponentChildren;
  readonly isReadOnly?: boolean;
}

interface ControlAttributes {
  readonly id: string;
  readonly name: string;
  readonly readOnly: boolean;
  readonly "aria-invalid": boolean;
  readonly "aria-describedby": string;
}

/** A control with its label, its hint and its error. An error moves the focus to the control. */
function Field(props: FieldProps & { readonly control: (own: ControlAttributes) => ComponentChildren }) {
  const { label, name, hint, control } = props;
  const id = useId();
  const { failure, isReadOnly } = useContext(FormState);
  const readOnly = Boolean(isReadOnly || props.isReadOnly);
  const isInvalid = failure?.field === name;
  const field = useRef<HTMLDivElement>(null);
  useEffect(() => {
    if (!isInvalid) return;
    field.current?.closest("details")?.setAttribute("open", "");
    document.getElementById(id)?.focus();
  }, [failure]);
  return (
    <div ref={field}>
      <label for={id}>{label}</label>
      {control({ id, name, readOnly, "aria-invalid": isInvalid, "aria-describedby": `${id}-about` })}
      <div id={`${id}-about`} class="described">
        {isInvalid && <small role="alert">{failure.message}</small>}
        {hint && <small>{hint}</small>}
      </div>
    </div>
  );
}

const VERBATIM = { autocomplete: "off", autocapitalize: "off", spellcheck: false } as const;

interface InputProps extends FieldProps {
  /** The initial value. */
  readonly first?: string | undefined;
  readonly placeholder?: string;
  readonly isRequired?: boolean;
  readonly isNumber?: boolean;
  readonly isSecret?: boolean;
  readonly onType?: (text: string) => void;
  /** Values that the browser offers while the user types. */
  readonly suggestions?: readonly string[] | undefined;
}

export function Input({ first = "", placeholder, isRequired, isNumber, isSecret, onType, suggestions, ...field }: InputProps) {
  const list = useId();
  const control = (own: ControlAttributes) => (
    <>
      <input
        {...own}
        {...VERBATIM}
        defaultValue={first}
        placeholder={placeholder}
        required={isRequired}
        onInput={(event) => onType?.(event.currentTarget.value)}
        inputmode={isNumber ? "numeric" : undefined}
        {...(isSecret ? { type: "password" } : { type: "text", list: suggestions && list })}
      />
      {suggestions && (
        <datalist id={list}>
          {suggestions.map((one) => (
            <option key={one} value={one} />
          ))}
        </datalist>
      )}
    </>
  );
  return <Field {...field} control={control} />;
}

export function TextArea({ first = "", rows, ...field }: FieldProps & { readonly first?: string; readonly rows: number }) {
  return <Field {...field} control={(own) => <textarea {...own} {...VERBATIM} rows={rows} defaultValue={first} />} />;
}

interface ChoiceProps extends FieldProps {
  /** Pairs of a value and its label. */
  readonly options: readonly (readonly [string, string])[];
  /** The value that is selected initially. The default is the first option. */
  readonly first?: string | undefined;
}

export function Choice({ options, first, ...field }: ChoiceProps) {
  const [value, choose] = useState(first ?? options[0]?.[0]);
  const control = ({ readOnly, ...own }: ControlAttributes) => (
    <select {...own} disabled={readOnly} value={value} onInput={(event) => choose(event.currentTarget.value)}>
      {options.map(([one, text]) => (
        <option key={one} value={one}>
          {text}
        </option>
      ))}
    </select>
  );
  return <Field {...field} control={control} />;
}

interface FormDialogProps {
  readonly onClose: () => void;
  readonly title: string;
  readonly action: string;
  readonly onSubmit: (fields: Fields) => Promise<void>;
  readonly children: ComponentChildren;
}

export function FormDialog({ title, action, onSubmit, onClose, children }: FormDialogProps) {
  return (
    <Dialog title={title} onClose={onClose}>
      <Form action={action} onSubmit={(fields) => onSubmit(fields).then(onClose)} onCancel={onClose}>
        {children}
      </Form>
    </Dialog>
  );
}
