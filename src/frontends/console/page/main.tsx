/** The entry point of the web console. A route such as `#/nodes/dn-3` names the view and its subject. */
import { render } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Session, Status } from "../models/model.ts";
import { AskedConfirmation } from "./common/dialog.tsx";
import { guardGestures } from "./common/gestures.ts";
import { Loaded } from "./common/loaded.tsx";
import { askOnce, resumeReads, useAnswer } from "./common/server.ts";
import { SessionContext } from "./common/session.ts";
import { Frame, viewsFor } from "./frame.tsx";
import { showSignIn } from "./sign-in.tsx";
import { returnFromProvider, type SignOnFailure } from "./single-sign-on.ts";
import { View } from "./view.tsx";

const AGAIN_MS = 1_000;

function Page({ refusal }: { readonly refusal: SignOnFailure | undefined }) {
  const look = useAnswer("session", useLook(), AGAIN_MS);
  const { stale, answer = stale, failure, needsKey = false, atMs, again } = look;
  const [view = "", ...rest] = useRoute();
  const sentence = look.answer?.status?.headline.sentence;
  useEffect(() => {
    document.title = sentence ?? "qdfs";
  }, [sentence]);
  // The same user gets its drafts, uploads and actions back. For another one, reloading drops all that the page holds.
  const first = useRef<Session | undefined>(undefined);
  first.current ??= answer?.session;
  const isAnotherUser = answer !== undefined && first.current?.user !== answer.session.user;
  useEffect(() => {
    if (isAnotherUser) location.reload();
    else if (failure === undefined) resumeReads();
  }, [atMs]);
  // If the server stops answering while the form is shown, the views must stay hidden.
  const isSignedOut = useRef(false);
  isSignedOut.current = needsKey || (isSignedOut.current && failure !== undefined);
  useLayoutEffect(
    () => (isSignedOut.current && app !== null ? showSignIn(app, again, answer ? undefined : refusal) : undefined),
    [isSignedOut.current],
  );
  if (isAnotherUser) return null;
  if (answer === undefined)
    return (
      <main class="view">
        <h1>{failure ?? "Connecting to the cluster …"}</h1>
      </main>
    );
  const { session, status } = answer;
  const isShown = viewsFor(session).some(({ id }) => id === (BELOW[view] ?? view));
  const shown = isShown ? view : session.isOperator ? "" : "files";
  return (
    <SessionContext.Provider value={session}>
      <Frame status={status} isStale={failure !== undefined} view={BELOW[shown] ?? shown} place={placeOf(view, rest)}>
        <Loaded from={look}>{() => <View status={status} view={shown} about={isShown ? rest.join("/") : ""} />}</Loaded>
        <AskedConfirmation />
      </Frame>
    </SessionContext.Provider>
  );
}

interface Look {
  readonly session: Session;
  /** Only operators see the cluster. */
  readonly status: Status | undefined;
}

/** Returns the function that the page polls. A user's rights can change, but an operator's cannot, so those are read once. */
function useLook(): () => Promise<Look> {
  const known = useRef<Session | undefined>(undefined);
  return async () => {
    const session = known.current?.isOperator ? known.current : await askOnce<Session>("session");
    known.current = undefined; // somebody else may be signed in after a failure
    const status = session.isOperator ? await askOnce<Status>("status") : undefined;
    known.current = session;
    return { session, status };
  };
}

/** For each view without a link in the sidebar, the view whose link is highlighted instead. */
const BELOW: Readonly<Record<string, string>> = { file: "files", trash: "files", past: "files", explain: "files" };

/** An address that somebody has typed may have a bare percent sign. */
function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

/** Opening or closing a file keeps the place in its folder. */
function placeOf(view: string, rest: readonly string[]): string {
  return (view === "file" ? ["files", ...rest.slice(0, -1)] : [view, ...rest]).join("/").replace(/\/$/, "");
}

/** The parts of the address after `#/`. */
function useRoute(): readonly string[] {
  const parts = (): readonly string[] => location.hash.slice(2).split("/").map(decoded);
  const [route, go] = useState(parts);
  useLayoutEffect(() => {
    const changed = (): void => go(parts());
    addEventListener("hashchange", changed);
    return () => removeEventListener("hashchange", changed);
  }, []);
  return route;
}

// Outside a folder nothing takes a dropped file. The browser would open it in place of the console, and so end all uploads.
for (const name of ["dragover", "drop"] as const)
  addEventListener(name, (event) => {
    if (event.dataTransfer?.types.includes("Files")) event.preventDefault();
  });

guardGestures();

const app = document.getElementById("app");
if (app !== null) void returnFromProvider().then((refusal) => render(<Page refusal={refusal} />, app));
