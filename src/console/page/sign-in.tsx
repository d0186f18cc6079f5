/** The sign-in form and the sign-out button of a web console that other machines can reach. */
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { ask, reasonOf } from "./server.ts";

export function SignInForm({ onSignedIn }: { readonly onSignedIn: (accessKey: string) => void }) {
  const [failure, fail] = useState("");
  const first = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => first.current?.focus(), []);
  const signIn = (form: HTMLFormElement): void => {
    fail("");
    const body = new URLSearchParams([...new FormData(form)].map(([name, value]) => [name, String(value)]));
    ask("sign-in", {}, { method: "POST", body }).then(
      () => onSignedIn(body.get("accessKey") ?? ""),
      (error: unknown) => fail(reasonOf(error)),
    );
  };
  return (
    <main class="sign-in">
      <form
        onSubmit={(event) => {
          event.preventDefault();
          signIn(event.currentTarget);
        }}
      >
        <h1>Sign in to qdfs</h1>
        <p class="soft">Use the key that the server was started with, or that of your user.</p>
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
