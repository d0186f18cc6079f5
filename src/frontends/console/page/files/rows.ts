/** Renders only the rows of a long table that are on or near the screen. All rows have the same height. */
import type { RefObject } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";

/** The height of a row, as in files.css. */
export const ROW_PX = 45;
/** The rendered range moves in steps of this many rows, and reaches at least as far beyond the screen. */
const STEP = 15;
/** A table with up to this many rows is rendered whole, so the browser's own search finds them all. */
const WHOLE_MAX = 100;

/** The indexes of the first row to render, and of the row after the last. */
export function useRowRange(body: RefObject<HTMLElement | null>, count: number): readonly [from: number, to: number] {
  const [step, setStep] = useState(0);
  const [heightPx, setHeight] = useState(innerHeight);
  useLayoutEffect(() => {
    const measure = (): void => {
      setStep(Math.max(0, Math.floor(-(body.current?.getBoundingClientRect().top ?? 0) / ROW_PX / STEP)));
      setHeight(innerHeight);
    };
    measure();
    for (const event of ["scroll", "resize"]) addEventListener(event, measure);
    return () => {
      for (const event of ["scroll", "resize"]) removeEventListener(event, measure);
    };
  }, [count]);
  if (count <= WHOLE_MAX) return [0, count];
  const to = Math.min(count, (step + 2) * STEP + Math.ceil(heightPx / ROW_PX));
  return [Math.min(to, Math.max(0, (step - 1) * STEP)), to];
}

/** Focuses the name in a row, after scrolling there if the row is not rendered. */
export function focusRow(body: HTMLElement | null, index: number): void {
  const name = (): HTMLElement | null | undefined => body?.querySelector<HTMLElement>(`[data-row="${index}"] .name`);
  const rendered = name();
  if (rendered || body === null) return void rendered?.focus();
  scrollBy(0, body.getBoundingClientRect().top + index * ROW_PX - innerHeight / 2);
  // The scroll event comes before the next frame, and the row is rendered after that.
  requestAnimationFrame(() => setTimeout(() => name()?.focus()));
}
