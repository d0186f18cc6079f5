/** The layout around every view: the navigation sidebar, with a short status of the cluster. */
import type { ComponentChildren } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Session, Status } from "../models/model.ts";
import { isSingleNode } from "./cluster/overview.tsx";
import { Icon, type IconName, Logo } from "./common/icons.tsx";
import { State } from "./common/parts.tsx";
import { useAnswer } from "./common/server.ts";
import { useSession } from "./common/session.ts";
import { useSignOut } from "./sign-in.tsx";

interface View {
  /** The first segment of the view's route, after `#/`. */
  readonly id: string;
  readonly title: string;
  readonly icon: IconName;
  /** The keyboard shortcut: `g`, followed by this key, opens the view. */
  readonly key: string;
  readonly shownTo: "operator" | "manager" | "everybody";
}

export const VIEWS: readonly View[] = [
  { id: "", title: "Overview", icon: "overview", key: "o", shownTo: "operator" },
  { id: "files", title: "Files", icon: "folder", key: "f", shownTo: "everybody" },
  { id: "buckets", title: "Buckets", icon: "bucket", key: "b", shownTo: "everybody" },
  { id: "users", title: "Users", icon: "user", key: "u", shownTo: "manager" },
  { id: "keys", title: "S3 keys", icon: "key", key: "k", shownTo: "everybody" },
  { id: "connect", title: "Connect", icon: "plug", key: "c", shownTo: "everybody" },
  { id: "nodes", title: "Nodes", icon: "node", key: "n", shownTo: "operator" },
  { id: "activity", title: "Activity", icon: "activity", key: "a", shownTo: "operator" },
  { id: "quorum", title: "Quorum", icon: "quorum", key: "q", shownTo: "operator" },
];

export function viewsFor({ isOperator, isManager }: Session): readonly View[] {
  return VIEWS.filter(({ shownTo }) => ({ operator: isOperator, manager: isManager, everybody: true })[shownTo]);
}

interface FrameProps {
  /** Undefined for users, who see nothing of the cluster. */
  readonly status: Status | undefined;
  /** The status could not be read again, so the sidebar tells nothing of it. */
  readonly isStale: boolean;
  /** The id of the view that is highlighted in the sidebar. */
  readonly view: string;
  /** When this changes, the page scrolls to the top, and the heading gets the focus. */
  readonly place: string;
  readonly children: ComponentChildren;
}

export function Frame({ status, isStale, view, place, children }: FrameProps) {
  const keys = useRef<HTMLDialogElement>(null);
  const main = useRef<HTMLElement>(null);
  const session = useSession();
  const { user, displayName = user } = session;
  const [signOut, stillSignedIn] = useSignOut();
  const views = viewsFor(session).filter(({ id }) => id !== "quorum" || status === undefined || !isSingleNode(status));
  useKeys(views, () => keys.current?.showModal());
  // Only the views of files start what the tray shows, so the first page does not load it.
  const hasTray = useRef(false);
  hasTray.current ||= view === "files";
  const Tray = useAnswer(`${hasTray.current}`, async () => (hasTray.current ? await import("./files/tray.tsx") : null)).answer
    ?.Tray;
  const shownPlace = useRef(place);
  useLayoutEffect(() => {
    if (shownPlace.current === place) return;
    shownPlace.current = place;
    scrollTo(0, 0);
    // A view whose script is still loading has no heading yet.
    const target = main.current?.querySelector("h1") ?? main.current;
    target?.setAttribute("tabindex", "-1");
    target?.focus({ preventScroll: true });
  }, [place]);
  // On a phone, the links scroll sideways.
  useEffect(
    () => void document.querySelector(".rail [aria-current]")?.scrollIntoView({ block: "nearest", inline: "center" }),
    [view],
  );
  const beside: Readonly<Record<string, string>> = { nodes: status && !isStale ? formatTroubled(status) : "" };
  return (
    <div class="frame">
      <header class="rail">
        <button type="button" class="skip" onClick={() => main.current?.focus()}>
          Skip to content
        </button>
        <div class="cluster">
          <Logo />
          {status && (
            <State severity={isStale ? "warning" : status.headline.severity}>{isStale ? "Unknown" : status.headline.short}</State>
          )}
          {user !== undefined && (
            <p class="account">
              <span title={`Signed in as ${user}`}>{displayName}</span>
              <button type="button" class="bare" onClick={signOut}>
                Sign out
              </button>
            </p>
          )}
        </div>
        <nav aria-label="Views">
          <ul>
            {views.map(({ id, title, icon }) => (
              <li key={id}>
                <a href={`#/${id}`} aria-current={id === view ? "page" : undefined}>
                  <Icon name={icon} />
                  {title}
                  {beside[id] ? <small>{beside[id]}</small> : null}
                </a>
              </li>
            ))}
          </ul>
        </nav>
        <div class="about">
          <Theme />
          {status && <span>Version {status.version}</span>}
          <span>
            <kbd>?</kbd> for shortcuts
          </span>
        </div>
      </header>
      <main ref={main} tabIndex={-1}>
        <div class="view">{children}</div>
        {Tray && <Tray />}
      </main>
      {stillSignedIn}
      <dialog ref={keys} aria-label="Shortcuts">
        <h2>Shortcuts</h2>
        <dl>
          {views.map(({ title, key }) => (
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
            <dd>Previous or next file</dd>
          </div>
        </dl>
        <button type="button" onClick={() => keys.current?.close()}>
          Close
        </button>
      </dialog>
    </div>
  );
}

/** As in `1 down, 2 full`. A full node still answers. */
function formatTroubled({ nodes }: Status): string {
  const troubled = nodes.filter(({ severity }) => severity !== "note");
  const full = troubled.filter(({ answers, isFull }) => answers && isFull).length;
  const counts = Object.entries({ down: troubled.length - full, full });
  return counts.flatMap(([state, count]) => (count > 0 ? `${count} ${state}` : [])).join(", ");
}

const THEMES = ["auto", "light", "dark"];

function Theme() {
  const [theme, choose] = useState(() => localStorage.getItem("colours") ?? "auto");
  useEffect(() => {
    document.documentElement.dataset.theme = theme;
    localStorage.setItem("colours", theme);
  }, [theme]);
  return (
    <label>
      Theme
      <select value={theme} onChange={(event) => choose(event.currentTarget.value)}>
        {THEMES.map((one) => (
          <option key={one}>{one}</option>
        ))}
      </select>
    </label>
  );
}

/** Focuses the search field, and opens the Files view first if necessary. */
function findFile(): void {
  const field = (): HTMLElement | null => document.querySelector("input[type=search]");
  if (field() === null) location.hash = "#/files/";
  setTimeout(() => field()?.focus());
}

function useKeys(views: readonly View[], showKeys: () => void): void {
  // An ordinary effect runs only after the page is painted, and keys that are pressed until then would be lost.
  useLayoutEffect(() => {
    let isGoing = false;
    const pressed = ({ key, target, ctrlKey, metaKey, altKey }: KeyboardEvent): void => {
      if (ctrlKey || metaKey || altKey || (target instanceof Element && target.matches("input, select, textarea"))) return;
      const view = isGoing ? views.find((one) => one.key === key) : undefined;
      isGoing = key === "g";
      if (view !== undefined) location.hash = `#/${view.id}`;
      else if (key === "?") showKeys();
      else if (key === "/") findFile();
    };
    addEventListener("keydown", pressed);
    return () => removeEventListener("keydown", pressed);
  }, [views.length]);
}
