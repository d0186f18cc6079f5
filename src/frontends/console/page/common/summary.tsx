/** The parts of a page that shows all settings of something at a glance, and edits each in a dialog. */
import { type ComponentChildren, createContext } from "preact";
import { useContext, useState } from "preact/hooks";
import { formatCount } from "../../../../core/base/units.ts";
import { Dialog } from "./dialog.tsx";
import { type Fields, Form, type Question } from "./form.tsx";
import { Icon, type IconName } from "./icons.tsx";
import { useNotice } from "./notice.tsx";

const Say = createContext((_text: string): void => {});

interface HeaderProps {
  readonly list: readonly [route: string, title: string];
  readonly icon: IconName;
  readonly name: string;
  readonly about?: ComponentChildren;
  /** The buttons. */
  readonly children?: ComponentChildren;
}

export function SummaryHeader({ list: [route, title], icon, name, about, children }: HeaderProps) {
  return (
    <header>
      <nav aria-label="Breadcrumb">
        <a href={route}>{title}</a>
      </nav>
      <div class="row apart">
        <div class="subject">
          <Icon name={icon} />
          <div>
            <h1>{name}</h1>
            <small class="soft">{about}</small>
          </div>
        </div>
        <div class="row">{children}</div>
      </div>
    </header>
  );
}

/** Lays out cards, below the notice that their settings share. */
export function Cards({ children }: { readonly children: ComponentChildren }) {
  const [notice, say] = useNotice();
  return (
    <Say.Provider value={say}>
      {notice}
      <div class="cards">{children}</div>
    </Say.Provider>
  );
}

export function useSay(): (text: string) => void {
  return useContext(Say);
}

interface CardProps {
  readonly heading: string;
  readonly action?: ComponentChildren;
  readonly children: ComponentChildren;
}

export function Card({ heading, action, children }: CardProps) {
  return (
    <section class="card" aria-label={heading}>
      <header class="row apart">
        <h2>{heading}</h2>
        {action}
      </header>
      <div>{children}</div>
    </section>
  );
}

interface DialogButtonProps {
  readonly label: string;
  /** The title of the dialog. The default is the label. */
  readonly title?: string;
  readonly kind?: "main" | "bare";
  readonly about?: ComponentChildren;
  /** A function gets the function that closes the dialog. Other content gets a Close button. */
  readonly children: ComponentChildren | ((close: () => void) => ComponentChildren);
}

export function DialogButton({ label, title, kind, about, children }: DialogButtonProps) {
  const [isOpen, setOpen] = useState(false);
  const say = useSay();
  const close = (): void => setOpen(false);
  const open = (): void => {
    say("");
    setOpen(true);
  };
  return (
    <>
      <button type="button" class={kind} aria-haspopup="dialog" aria-label={title && `${label} ${title}`} onClick={open}>
        {label}
      </button>
      {isOpen && (
        <Dialog title={title ?? label} onClose={close}>
          {about && <p class="soft">{about}</p>}
          {typeof children === "function" ? (
            children(close)
          ) : (
            <>
              {children}
              <div class="row buttons footer">
                <button type="button" onClick={close}>
                  Close
                </button>
              </div>
            </>
          )}
        </Dialog>
      )}
    </>
  );
}

interface SettingProps {
  readonly label: string;
  /** Undefined while it is being read. The setting cannot be edited then. */
  readonly value: ComponentChildren;
  readonly failure?: string | undefined;
  /** The button that changes the setting. */
  readonly children?: ComponentChildren;
}

export function Setting({ label, value, failure, children }: SettingProps) {
  return (
    <div class="property">
      <h3>{label}</h3>
      <div>{failure === undefined ? (value ?? "…") : <span class="warning">{failure}</span>}</div>
      <div>{value !== undefined && children}</div>
    </div>
  );
}

interface FormSettingProps extends SettingProps {
  readonly about: string;
  readonly mayChange: boolean;
  /** Resolves to the notice. */
  readonly onSave: (fields: Fields) => Promise<string>;
  readonly question?: (fields: Fields) => Question | undefined;
}

/** A setting whose dialog is one form. The children are its fields. */
export function FormSetting({ about, mayChange, onSave, question, children, ...setting }: FormSettingProps) {
  const say = useSay();
  const form = (close: () => void) => {
    const save = async (fields: Fields): Promise<void> => {
      say(await onSave(fields));
      close();
    };
    return (
      <Form action="Save" onSubmit={save} question={question} onCancel={close}>
        {children}
      </Form>
    );
  };
  return (
    <Setting {...setting}>
      {mayChange && (
        <DialogButton label="Edit" title={setting.label} kind="bare" about={about}>
          {form}
        </DialogButton>
      )}
    </Setting>
  );
}

/** The first items of a list. The setting's dialog has all of them. */
export function Some({ items, max }: { readonly items: readonly ComponentChildren[]; readonly max: number }) {
  if (items.length === 0) return <>None</>;
  return (
    <div class="some">
      {items.slice(0, max)}
      {items.length > max && <small>and {formatCount(items.length - max)} more</small>}
    </div>
  );
}
