/** The sign-in form and the sign-out button of a web console that other machines can reach. */

import { type ComponentChildren, render } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { SignInMethods, SignInProvider } from "../models/model.ts";
import { Confirmation } from "./common/dialog.tsx";
import { Logo } from "./common/icons.tsx";
import { ask, askOnce, reasonOf, useAnswer } from "./common/server.ts";
import { takeSignInNotice } from "./common/sign-in-notice.ts";
import { failureOf, goToProvider, lastProvider, type SignOnFailure } from "./single-sign-on.ts";

/**
 * Shows the form in place of `app`, and returns the function that puts `app` back. The views leave the document but stay mounted,
 * so they keep what the user has typed. `refusal` says why a sign-in with an identity provider has just failed.
 */
export function showSignIn(app: HTMLElement, onSignedIn: () => void, refusal: SignOnFailure | undefined): () => void {
  const [root, focused, top] = [document.createElement("div"), document.activeElement, scrollY];
  const dialogs = app.querySelectorAll<HTMLDialogElement>("dialog[open]");
  for (const dialog of dialogs) dialog.close();
  app.replaceWith(root);
  render(<SignInForm onSignedIn={onSignedIn} refusal={refusal} />, root);
  return () => {
    render(null, root);
    root.replaceWith(app);
    for (const dialog of dialogs) if (dialog.isConnected) dialog.showModal();
    scrollTo(0, top);
    if (focused instanceof HTMLElement) focused.focus();
  };
}

function SignInForm({ onSignedIn, refusal }: { readonly onSignedIn: () => void; readonly refusal: SignOnFailure | undefined }) {
  const [failure, fail] = useState("");
  const [notice] = useState(takeSignInNotice);
  const { answer } = useAnswer("methods", () => askOnce<SignInMethods>("sign-in-methods"));
  const hasProviders = answer !== undefined && answer.providers.length > 0;
  const first = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => first.current?.focus(), []);
  const signIn = (form: HTMLFormElement): void => {
    fail("");
    const body = new URLSearchParams([...new FormData(form)].map(([name, value]) => [name, String(value)]));
    ask("sign-in", {}, { method: "POST", body }).then(onSignedIn, (error: unknown) => fail(reasonOf(error)));
  };
  return (
    <main class="sign-in">
      <form
        onSubmit={(event) => {
          event.preventDefault();
          signIn(event.currentTarget);
        }}
      >
        <Logo />
        <h1>Sign in to qdfs</h1>
        {notice && (
          <p class="banner notice" role="status">
            {notice}
          </p>
        )}
        {hasProviders && <ProviderButtons providers={answer.providers} refusal={refusal} />}
        <p class="soft">
          {hasProviders ? "Or use" : "Use"}{" "}
          {answer?.hasDirectory ? "your company login, or an access key." : "your own access key, or the root key."}
        </p>
        <label>
          {answer?.hasDirectory ? "Name or access key" : "Access key"}
          <input name="accessKey" autocomplete="username" autocapitalize="off" spellcheck={false} required ref={first} />
        </label>
        <label>
          {answer?.hasDirectory ? "Password or secret key" : "Secret key"}
          <input name="secretKey" type="password" autocomplete="current-password" required />
        </label>
        <button type="submit" class={hasProviders ? undefined : "main"}>
          Sign in
        </button>
        <p role="alert" class="critical">
          {failure}
        </p>
      </form>
    </main>
  );
}

function ProviderButtons({
  providers,
  refusal,
}: {
  readonly providers: readonly SignInProvider[];
  readonly refusal: SignOnFailure | undefined;
}) {
  const [failure, fail] = useState(refusal);
  const [pending, setPending] = useState<string>();
  const left = providers.find(({ name }) => name === lastProvider());
  const choose = (name: string, to: "sign-in" | "sign-out"): void => {
    // A second start would replace the cookie of the first one.
    if (pending !== undefined) return;
    fail(undefined);
    setPending(name);
    goToProvider(name, to)
      .catch((error: unknown) => fail(failureOf(error)))
      .finally(() => setPending(undefined));
  };
  return (
    <>
      {failure && (
        <div class="refusal">
          <p role="alert" class="critical">
            {failure.sentence}
          </p>
          <details>
            <summary>Details</summary>
            <small>{failure.details}</small>
          </details>
        </div>
      )}
      {providers.map(({ name, displayName }) => (
        <button
          type="button"
          class="main"
          key={name}
          aria-disabled={pending !== undefined}
          onClick={() => choose(name, "sign-in")}
        >
          Continue with {displayName}
          {pending === name && " …"}
        </button>
      ))}
      {left && (
        <button type="button" onClick={() => choose(left.name, "sign-out")}>
          Sign out of {left.displayName}
        </button>
      )}
    </>
  );
}

const SIGN_OUT_MS = 10_000;

async function signOut(): Promise<void> {
  await ask("sign-out", {}, { method: "POST", signal: AbortSignal.timeout(SIGN_OUT_MS) });
  location.reload();
}

/** Returns the action of the button, and the dialog that reports its failure. Only the server can delete the cookie. */
export function useSignOut(): readonly [start: () => void, dialog: ComponentChildren] {
  const [failure, fail] = useState<string>();
  const dialog = failure !== undefined && (
    <Confirmation
      title="You are still signed in"
      action="Try again"
      undo="If you have to leave, delete the cookies of this site in your browser."
      onConfirm={signOut}
      onClose={() => fail(undefined)}
    >
      <p>{failure} Whoever uses this browser next has your access.</p>
    </Confirmation>
  );
  return [() => void signOut().catch((error: unknown) => fail(reasonOf(error))), dialog];
}
