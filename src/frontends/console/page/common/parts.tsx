/** Small components that several views share. */
import type { ComponentChildren } from "preact";
import { useRef, useState } from "preact/hooks";
import { formatSize } from "../../../../core/base/units.ts";
import type { Copy, FileCopies, Node, Severity } from "../../models/model.ts";

/** Each severity has its own shape, so that it can be recognized without its colour. */
const SHAPES: Readonly<Record<Severity, string>> = {
  note: "M6 1.5a4.5 4.5 0 1 0 0 9 4.5 4.5 0 0 0 0-9Z",
  warning: "M6 .8 11.6 10.8H.4Z",
  critical: "M2.6.4 6 3.8 9.4.4l2.2 2.2L8.2 6l3.4 3.4-2.2 2.2L6 8.2l-3.4 3.4L.4 9.4 3.8 6 .4 2.6Z",
};

export function Mark({ severity }: { readonly severity: Severity }) {
  return (
    <svg class={severity} width="12" height="12" viewBox="0 0 12 12" aria-hidden="true">
      <path d={SHAPES[severity]} fill="currentColor" />
    </svg>
  );
}

export function State({ severity, children }: { readonly severity: Severity; readonly children: ComponentChildren }) {
  return (
    <span class={`state ${severity}`}>
      <Mark severity={severity} />
      {children}
    </span>
  );
}

/** Marks the spaces in a name that are easy to miss: leading, trailing, repeated and unusual ones. */
export function ExactName({ name }: { readonly name: string }) {
  const parts = name.split(/(^\s+|\s+(?=\/?$)|\s{2,}|[^\S ])/);
  return (
    <>
      {parts.map((part, index) =>
        index % 2 === 0 ? (
          part
        ) : (
          <span class="spaces" key={index}>
            {part}
          </span>
        ),
      )}
    </>
  );
}

/** A sentence from the server. What it has in backticks is shown as code, and no line ends within the name of a node. */
export function Sentence({ children }: { readonly children: string }) {
  const shown = (part: string, index: number): ComponentChildren => {
    if (index % 2 === 0) return part;
    if (part.startsWith("`")) return <code class="typed">{part.slice(1, -1)}</code>;
    return <span class="unbroken">{part}</span>;
  };
  return <>{children.split(/(`qdfs [^`]+`|\b[ds]n-\d+\b)/).map(shown)}</>;
}

/** Browsers offer the Clipboard API only over HTTPS or on localhost. Elsewhere, the older command copies a selection. */
async function copyText(text: string, element: HTMLElement): Promise<boolean> {
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    const fill = (event: ClipboardEvent): void => {
      event.clipboardData?.setData("text/plain", text);
      event.preventDefault();
    };
    getSelection()?.selectAllChildren(element);
    document.addEventListener("copy", fill);
    const isCopied = document.execCommand("copy");
    document.removeEventListener("copy", fill);
    return isCopied;
  }
}

const COPIED_MS = 1_500;

/** A command for the terminal, or another text to copy. Screen readers announce a long text by its `name`. */
export function Command({ children, name = children }: { readonly children: string; readonly name?: string }) {
  const code = useRef<HTMLElement>(null);
  const [said, say] = useState("Copy");
  const copy = async (): Promise<void> => {
    say((await copyText(children, code.current ?? document.body)) ? "Copied" : "Selected");
    setTimeout(() => say("Copy"), COPIED_MS);
  };
  // Lines break between flags, and never within one. No space is added, because people may select a secret here.
  const hasLines = children.includes("\n");
  const parts = hasLines ? [children] : children.split(/(?<= )(?=--)/);
  return (
    <div class={hasLines ? "command lines" : "command"}>
      <code ref={code}>
        {parts.map((part) => (
          <span key={part}>{part}</span>
        ))}
      </code>
      <button type="button" onClick={copy} aria-label={`Copy ${name}`}>
        {said}
      </button>
    </div>
  );
}

/** A progress bar, with `done` from 0 to 1. Screen readers skip it, because the text beside it has the same value. */
export function Gauge({ done, isFull = false }: { readonly done: number; readonly isFull?: boolean }) {
  return (
    <span class={`gauge${isFull ? " full" : ""}`} aria-hidden="true">
      <i style={{ width: `${Math.min(1, done) * 100}%` }} />
    </span>
  );
}

/** A disk is marked once it is this full. The doctor reports it a little later. */
export const NEARLY_FULL = 0.85;

export function Disk({ usedBytes, capacityBytes, isFull }: Pick<Node, "usedBytes" | "capacityBytes" | "isFull">) {
  if (usedBytes === null || capacityBytes === null) return <span>unknown</span>;
  const done = usedBytes / Math.max(1, capacityBytes);
  const isMarked = isFull || done >= NEARLY_FULL;
  return (
    <span>
      <span class={isMarked ? "warning" : ""}>
        {formatSize(usedBytes)} of {formatSize(capacityBytes)}
        {isMarked && (isFull ? ", full" : ", nearly full")}
      </span>
      <Gauge done={done} isFull={isMarked} />
    </span>
  );
}

const [SQUARE, GAP] = [11, 4];
const INSIDE: Readonly<Record<Copy["state"], string>> = {
  current: "M0 0H11V11H0Z",
  behind: "M0 11V0L11 11Z",
  absent: "",
  unreachable: "M1 1L10 10",
};

/** A square for each copy: filled, half (outdated), empty (missing) or crossed (unreachable). A quorum is underlined. */
export function Copies({ copies, need }: { readonly copies: readonly Copy[]; readonly need: number }) {
  const words = copies.map((copy) => `${copy.label ?? copy.node} ${copy.words}`).join("; ");
  const widthOf = (count: number): number => count * (SQUARE + GAP) - GAP;
  return (
    <svg class="copies" width={widthOf(copies.length)} height={SQUARE + 5} role="img" aria-label={words}>
      <title>{words}</title>
      {copies.map(({ node, state }, index) => (
        <g key={node} transform={`translate(${index * (SQUARE + GAP)})`} stroke="currentColor" stroke-width="1.5">
          <rect x="0.75" y="0.75" width={SQUARE - 1.5} height={SQUARE - 1.5} fill="none" />
          <path d={INSIDE[state]} fill="currentColor" stroke-width={state === "unreachable" ? 1.2 : 0} />
        </g>
      ))}
      <path d={`M0 ${SQUARE + 4}h${widthOf(need)}`} stroke="currentColor" stroke-width="1.5" />
    </svg>
  );
}

/** The least redundant part of a file: its shards if some are unavailable, or else its chunks or its head. */
export function worstCopies({ copies, chunkCopies, shards }: FileCopies): readonly Copy[] {
  if (shards !== null && shards.fewest < shards.k + shards.m)
    return Array.from({ length: shards.k + shards.m }, (_, index): Copy => {
      const isThere = index < shards.fewest;
      return {
        node: `shard ${index + 1}`,
        state: isThere ? "current" : "unreachable",
        words: isThere ? "is available" : "is unavailable",
      };
    });
  if (chunkCopies === null || chunkCopies >= copies.filter(({ state }) => state === "current").length) return copies;
  return copies.map((_, index): Copy => {
    const isThere = index < chunkCopies;
    const words = isThere ? "of its content is available" : "of at least one chunk is unavailable";
    return { node: `copy ${index + 1}`, state: isThere ? "current" : "unreachable", words };
  });
}
