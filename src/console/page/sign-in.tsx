/** The sign-in form and the sign-out button of a web console that other machines can reach. */
import { useState } from "preact/hooks";
import { ask, reasonOf } from "./server.ts";

export function SignInForm({ onSignedIn }: { readonly onSignedIn: () => void }) {
  const [failure, fail] = useState("");
  const signIn = (form: HTMLFormElement): void => {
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
        <h1>Sign in to qdfs</h1>
        <label>
          Access key
          <input name="accessKey" autocomplete="username" autocapitalize="off" spellcheck={false} required />
        </label>
        <label>
          Secret key
          <input name="secretKey" type="password" autocomplete="current-password" required />
        </label>
        <button type="submit" class="main">
          Sign in
        </button>
        <p role="alert">{failure}</p>
      </form>
    </main>
  );
}

export function SignOut({ user }: { readonly user: string }) {
  const signOut = (): void => void ask("sign-out", {}, { method: "POST" }).finally(() => location.reload());
  return (
    <button type="button" class="bare" title={`Signed in as ${user}`} onClick={signOut}>
      Sign out
    </button>
  );
}
