/**
 * Makes one gesture do one thing, on every page. The browser would otherwise deliver a click to whatever is under the pointer by
 * then: the next row of a list, or the button of a dialog that the first click has opened.
 */

/** People need about this long to notice that a button has changed, and to hold their click back. */
const SETTLING_MS = 400;
/** base.css lets the pointer pass through an element with this attribute. The keyboard still reaches it. */
const SETTLING = "data-settling";

const CONTROLS = "button, a[href], summary, input:is([type=checkbox], [type=radio])";
/**
 * Controls that only change what is shown or selected, so that people may click them as fast as they like. `data-repeatable`
 * marks a button that is meant to be clicked several times, such as the plus beside a number.
 */
const TOGGLES = "input, select, summary, th button, [aria-expanded], [aria-pressed], [data-repeatable]";

export function guardGestures(): void {
  ignoreSecondClicks();
  ignoreHeldEnter();
  settleArrivingButtons();
}

function ignore(event: Event): void {
  event.preventDefault();
  event.stopImmediatePropagation();
}

function controlOf({ target }: Event): Element | undefined {
  return target instanceof Element ? (target.closest(CONTROLS) ?? target.closest("label")?.control ?? undefined) : undefined;
}

/** The browser counts clicks in one place, by the user's setting for double clicks. A click from the keyboard has the count 0. */
function ignoreSecondClicks(): void {
  let first: Element | undefined;
  const check = (event: MouseEvent): void => {
    const control = controlOf(event);
    if (event.type === "mousedown" && event.detail === 1) first = control;
    if (event.detail < 2 || first === undefined || (control === first && first.matches(TOGGLES))) return;
    ignore(event);
  };
  // The second press would take the focus from a dialog that has just opened.
  for (const type of ["mousedown", "click"] as const) addEventListener(type, check, { capture: true });
}

/** A key that is held down repeats, and would go on to press whichever button gets the focus next. */
function ignoreHeldEnter(): void {
  const check = (event: KeyboardEvent): void => {
    if (event.repeat && event.key === "Enter" && !(event.target instanceof HTMLTextAreaElement)) ignore(event);
  };
  addEventListener("keydown", check, { capture: true });
}

/** A button that the page moves under the pointer, or relabels there, takes no click for a moment. Other buttons do. */
function settleArrivingButtons(): void {
  let pointer: PointerEvent | undefined;
  let known = describe(null);
  const look = () => describe(pointer ? document.elementFromPoint(pointer.clientX, pointer.clientY) : null);
  const note = (): void => {
    known = look();
  };
  const follow = (event: PointerEvent): void => {
    pointer = event;
    note();
  };
  for (const type of ["pointermove", "pointerdown"] as const) addEventListener(type, follow, { capture: true });
  addEventListener("scroll", note, { capture: true });
  new MutationObserver(() => {
    const before = known;
    note();
    const { button, label } = known;
    if (!button || button.matches(TOGGLES) || (button === before.button && label === before.label)) return;
    button.setAttribute(SETTLING, "");
    setTimeout(() => {
      button.removeAttribute(SETTLING);
      note();
    }, SETTLING_MS);
  }).observe(document.body, { subtree: true, childList: true, characterData: true, attributeFilter: ["open", "aria-label"] });
}

function describe(element: Element | null): { readonly button: Element | undefined; readonly label: string | undefined } {
  const button = element?.closest("button") ?? undefined;
  return { button, label: button?.ariaLabel ?? button?.textContent };
}
