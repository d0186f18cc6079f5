/** The sign-in form and the sign-out button of a web console that other machines can reach. */

import { render } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { Logo } from "./common/icons.tsx";
import { ask, reasonOf } from "./common/server.ts";

/**
 * Shows the form in place of `app`, and returns the function that puts `app` back. The views leave the document but stay mounted,
 * so they keep what the user has typed.
 */
export function showSignIn(app: HTMLElement, onSignedIn: () => void): () => void {
  const [root, focused, top] = [document.createElement("div"), document.activeElement, scrollY];
  const dialogs = app.querySelectorAll<HTMLDialogElement>("dialog[open]");
  for (const dialog of dialogs) dialog.close();
  app.replaceWith(root);
  render(<SignInForm onSignedIn={onSignedIn} />, root);
  return () => {
    render(null, root);
    root.replaceWith(app);
    for (const dialog of dialogs) if (dialog.isConnected) dialog.showModal();
    scrollTo(0, top);
    if (focused instanceof HTMLElement) focused.focus();
  };
}

function SignInForm({ onSignedIn }: { readonly onSignedIn: () => void }) {
  const [failure, fail] = useState("");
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
        <p class="soft">Use your own access key, or the root key.</p>
        <label>
          Access key
          <input name="accessKey" autocomplete="username" autocapitalize="off" spellcheck={false} required ref={first} />
        </label>
        <label>
          Secret key
          <input name="secretKey" type="password" autocomplete="current-password" required />
        </label>
        <button type="submit" class="main">
          Sign in
        </button>
        <p role="alert" class="critical">
          {failure}
        </p>
      </form>
    </main>
  );
}

export function SignOut({ user }: { readonly user: string }) {
  const signOut = (): void => void ask("sign-out", {}, { method: "POST" }).finally(() => location.reload());
  return (
    <p class="account">
      <span title={`Signed in as ${user}`}>{user}</span>
      <button type="button" class="bare" onClick={signOut}>
        Sign out
      </button>
    </p>
  );
}
