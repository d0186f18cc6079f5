/** What surrounds every view: links to the other views, and the state of the cluster in a few words. */
import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { Status } from "../model.ts";
import { State } from "./parts.tsx";
import { SignOut } from "./sign-in.tsx";

interface View {
  /** The first part of its address. */
  readonly id: string;
  readonly title: string;
  /** Pressed after `g`. */
  readonly key: string;
}

export const VIEWS: readonly View[] = [
  { id: "", title: "Overview", key: "o" },
  { id: "files", title: "Files", key: "f" },
  { id: "buckets", title: "Buckets", key: "b" },
  { id: "keys", title: "S3 keys", key: "k" },
  { id: "nodes", title: "Nodes", key: "n" },
  { id: "activity", title: "Activity", key: "a" },
  { id: "quorum", title: "Quorum", key: "q" },
];

interface FrameProps {
  readonly status: Status;
  /** The id of a view. */
  readonly view: string;
  readonly children: ComponentChildren;
}

export function Frame({ status: { address, version, headline, nodes, user }, view, children }: FrameProps) {
  const keys = useRef<HTMLDialogElement>(null);
  useKeys(() => keys.current?.showModal());
  const away = nodes.filter(({ severity }) => severity !== "note").length;
  const beside: Readonly<Record<string, string>> = { nodes: away > 0 ? `${away} down` : "" };
  return (
    <div class="frame">
      <header class="rail">
        <div class="cluster">
          <strong>{address}</strong>
          <State severity={headline.severity}>{headline.short}</State>
          {user !== undefined && <SignOut user={user} />}
        </div>
        <nav aria-label="Views">
          <ul>
            {VIEWS.map(({ id, title }) => (
              <li key={id}>
                <a href={`#/${id}`} aria-current={id === view ? "page" : undefined}>
                  {title}
                  {beside[id] ? <small>{beside[id]}</small> : null}
                </a>
              </li>
            ))}
          </ul>
        </nav>
        <div class="about">
          <Colours />
          <span>qdfs {version}</span>
          <span>
            <kbd>?</kbd> for shortcuts
          </span>
        </div>
      </header>
      <main class="view">{children}</main>
      <dialog ref={keys} aria-label="Shortcuts">
        <h2>Shortcuts</h2>
        <dl>
          {VIEWS.map(({ title, key }) => (
            <div key={key}>
              <dt>
                <kbd>g</kbd> <kbd>{key}</kbd>
              </dt>
              <dd>{title}</dd>
            </div>
          ))}
          <div>
            <dt>
              <kbd>/</kbd>
            </dt>
            <dd>Find a file</dd>
          </div>
          <div>
            <dt>
              <kbd>↑</kbd> <kbd>↓</kbd>
            </dt>
            <dd>Next file</dd>
          </div>
        </dl>
        <button type="button" onClick={() => keys.current?.close()}>
          Close
        </button>
      </dialog>
    </div>
  );
}

const COLOURS = ["auto", "light", "dark"];

function Colours() {
  const [colours, choose] = useState(() => localStorage.getItem("colours") ?? "auto");
  useEffect(() => {
    document.documentElement.dataset.theme = colours;
    localStorage.setItem("colours", colours);
  }, [colours]);
  return (
    <label>
      Colours
      <select value={colours} onChange={(event) => choose(event.currentTarget.value)}>
        {COLOURS.map((one) => (
          <option key={one}>{one}</option>
        ))}
      </select>
    </label>
  );
}

/** The field is in the view of files, which may still have to open. */
function findFile(): void {
  const field = (): HTMLElement | null => document.querySelector("input[type=search]");
  if (field() === null) location.hash = "#/files/";
  setTimeout(() => field()?.focus());
}

function useKeys(showKeys: () => void): void {
  useEffect(() => {
    let isGoing = false;
    const pressed = ({ key, target, ctrlKey, metaKey, altKey }: KeyboardEvent): void => {
      if (ctrlKey || metaKey || altKey || (target instanceof Element && target.matches("input, select, textarea"))) return;
      const view = isGoing ? VIEWS.find((one) => one.key === key) : undefined;
      isGoing = key === "g";
      if (view !== undefined) location.hash = `#/${view.id}`;
      else if (key === "?") showKeys();
      else if (key === "/") findFile();
    };
    addEventListener("keydown", pressed);
    return () => removeEventListener("keydown", pressed);
  }, []);
}
