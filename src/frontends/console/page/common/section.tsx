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
