/** The parts of a settings view. */
import type { ComponentChildren } from "preact";

interface SectionProps {
  readonly heading: string;
  /** What the section is for. A wide screen shows it, with the heading, beside the controls. */
  readonly about?: ComponentChildren;
  readonly children: ComponentChildren;
}

export function Section({ heading, about, children }: SectionProps) {
  return (
    <section class="setting" aria-label={heading}>
      <header>
        <h2>{heading}</h2>
        {about && <p class="soft">{about}</p>}
      </header>
      <div>{children}</div>
    </section>
  );
}

/** A button above a long list. It moves the focus to the form in the section with this heading, which is below the list. */
export function GoToForm({ heading }: { readonly heading: string }) {
  const go = (): void => document.querySelector<HTMLElement>(`section[aria-label="${heading}"] :is(input, button)`)?.focus();
  return (
    <button type="button" onClick={go}>
      {heading}
    </button>
  );
}
