/** The bar below every view, with the progress and the outcome of uploads and other actions. */
import { useEffect, useRef } from "preact/hooks";
import { Jobs } from "./jobs.tsx";
import { UploadQueue } from "./uploads.tsx";

export function Tray() {
  const tray = useRef<HTMLDivElement>(null);
  // The style sheets keep focused controls and the details of a file clear of the bar, so they need its height.
  useEffect(() => {
    const { style } = document.documentElement;
    const observer = new ResizeObserver(() => style.setProperty("--tray", `${tray.current?.offsetHeight ?? 0}px`));
    if (tray.current !== null) observer.observe(tray.current);
    return () => observer.disconnect();
  }, []);
  return (
    <div class="tray" ref={tray}>
      <Jobs />
      <UploadQueue />
    </div>
  );
}
