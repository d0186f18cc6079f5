/** Says what an action has done. */
import { useEffect, useRef, useState } from "preact/hooks";

/** The notice for the view that is opened next. */
let pending = "";

/** Opens another view, which shows the notice. */
export function leaveWith(route: string, text: string): void {
  pending = text;
  location.hash = route;
}

/** Returns the element that shows the notice, and the function that sets it. "" clears it. */
export function useNotice(takesPending = false) {
  // A new object each time, so that a repeated text takes the focus again.
  const [said, set] = useState({ text: "" });
  const element = useRef<HTMLParagraphElement>(null);
  useEffect(() => {
    if (!takesPending || pending === "") return;
    set({ text: pending });
    pending = "";
  }, []);
  // The button that had the focus is often gone, and on a phone the notice may be out of sight.
  useEffect(() => {
    if (said.text !== "") element.current?.focus();
  }, [said]);
  const notice = (
    <p class="banner notice" role="status" tabIndex={-1} ref={element}>
      {said.text}
    </p>
  );
  return [notice, (text: string): void => set({ text })] as const;
}

export function Failure({ children }: { readonly children: string | undefined }) {
  return children === undefined ? null : <p class="banner warning">{children}</p>;
}

export function Warnings({ texts = [] }: { readonly texts: readonly string[] | undefined }) {
  return (
    <>
      {texts.map((text) => (
        <Failure key={text}>{`Warning: ${text}.`}</Failure>
      ))}
    </>
  );
}
