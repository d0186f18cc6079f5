/** Modal dialogs, and the confirmation that precedes a destructive action. */
import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { reasonOf } from "./server.ts";
import { Signal, useSignal } from "./signal.ts";

interface DialogProps {
  readonly title: string;
  /** Called when the user presses Escape. The caller then stops rendering the dialog. */
  readonly onClose: () => void;
  readonly children: ComponentChildren;
}

/** A modal dialog that is open while it is rendered. Afterwards, the focus returns to where it was. */
export function Dialog({ title, onClose, children }: DialogProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  const id = useId();
  useLayoutEffect(() => {
    const { current } = dialog;
    current?.showModal();
    return () => current?.close();
  }, []);
  const cancel = (event: Event): void => {
    // A file input in the dialog has an event of the same name.
    if (event.target !== dialog.current) return;
    event.preventDefault();
    onClose();
  };
  return (
    // The console's keyboard shortcuts must not change the view behind the dialog.
    <dialog ref={dialog} class="modal" aria-labelledby={id} onCancel={cancel} onKeyDown={(event) => event.stopPropagation()}>
      <h2 id={id}>{title}</h2>
      {children}
    </dialog>
  );
}

export interface ConfirmationProps {
  /** A question, as in "Delete the bucket photos?". */
  readonly title: string;
  /** The label of the button that confirms, as in "Delete permanently". */
  readonly action: string;
  /** How the action can be undone, as a sentence. Null shows "This cannot be undone." */
  readonly undo: string | null;
  /** Whether the buttons are red. By default they are if the action cannot be undone. */
  readonly isDestructive?: boolean;
  /** If it rejects, the dialog stays open and shows the reason. Otherwise the dialog closes. */
  readonly onConfirm: () => Promise<void> | void;
  readonly onClose: () => void;
  /** What the action will do. */
  readonly children?: ComponentChildren;
}

/** Asks before a destructive action, and says whether it can be undone. Cancel has the focus at first. */
export function Confirmation({
  title,
  action,
  undo,
  isDestructive = undo === null,
  onConfirm,
  onClose,
  children,
}: ConfirmationProps) {
  const [isBusy, setBusy] = useState(false);
  const [failure, fail] = useState("");
  const confirm = async (): Promise<void> => {
    if (isBusy) return;
    setBusy(true);
    fail("");
    try {
      await onConfirm();
      onClose();
    } catch (error) {
      fail(reasonOf(error));
      setBusy(false);
    }
  };
  // A request that has been sent cannot be cancelled, so the dialog waits for its answer.
  const close = (): void => void (isBusy || onClose());
  return (
    <Dialog title={title} onClose={close}>
      {children}
      <p class={undo === null ? "banner critical" : "banner"}>{undo ?? "This cannot be undone."}</p>
      <p role="alert">{failure}</p>
      <div class="row buttons">
        <button type="button" aria-disabled={isBusy} onClick={close}>
          Cancel
        </button>
        <button type="button" class={isDestructive ? "danger" : "main"} aria-disabled={isBusy} onClick={confirm}>
          {isBusy ? `${action} …` : action}
        </button>
      </div>
    </Dialog>
  );
}

type OpenQuestion = Omit<ConfirmationProps, "onClose">;

let asked: OpenQuestion | undefined;
const askedChanged = new Signal(0);

function setAsked(question: OpenQuestion | undefined): void {
  asked = question;
  askedChanged.now();
}

/**
 * Shows the question of a ConfirmButton as it was when the button was pressed. The page behind it is live: inside the button's
 * row, the dialog would turn into another question when the row changes, and vanish with its error when the row does.
 */
export function AskedConfirmation() {
  useSignal(askedChanged);
  useLayoutEffect(() => {
    const close = (): void => setAsked(undefined);
    addEventListener("hashchange", close);
    return () => removeEventListener("hashchange", close);
  }, []);
  const own = asked;
  return own === undefined ? null : <Confirmation {...own} onClose={() => asked === own && setAsked(undefined)} />;
}

interface ConfirmButtonProps extends OpenQuestion {
  readonly label: string;
  /** The name of what the action applies to. Screen readers say it after the label. */
  readonly subject: string;
  readonly kind?: "bare";
}

/** A button that opens a Confirmation. Later changes of its props do not reach the open dialog. */
export function ConfirmButton({ label, subject, kind, ...confirmation }: ConfirmButtonProps) {
  const isDestructive = confirmation.isDestructive ?? (confirmation.undo === null || label === "Delete");
  return (
    <button
      type="button"
      class={`${kind ?? ""}${isDestructive ? " destructive" : ""}`}
      aria-label={`${label} ${subject}`}
      aria-haspopup="dialog"
      onClick={() => setAsked({ ...confirmation, isDestructive })}
    >
      {label}
    </button>
  );
}
