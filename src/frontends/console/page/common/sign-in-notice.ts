/** Carries a notice to the sign-in form, when an action has ended the user's own session. */

export const OWN_SECRET_CHANGED = "Your secret key is changed. Sign in with the new one.";

/** Reloads the page, which drops all that it holds. The entry in the browser's history outlasts that. */
export function signInAgain(notice: string): void {
  history.replaceState({ notice }, "");
  location.reload();
}

/** The notice that the page had before its reload. It is shown once. */
export function takeSignInNotice(): string | undefined {
  const notice: unknown = history.state?.notice;
  if (typeof notice !== "string") return undefined;
  history.replaceState(null, "");
  return notice;
}
