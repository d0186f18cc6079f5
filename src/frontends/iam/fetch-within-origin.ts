/** Sends a request to a server that the operator has named, such as a webhook or a sign-on provider. */

const REDIRECTS_MAX = 5;
/** After the other statuses, HTTP clients turn a POST into a GET without its body. */
export const REPEATING_REDIRECTS: readonly number[] = [307, 308];
export const ALL_REDIRECTS: readonly number[] = [301, 302, 303, ...REPEATING_REDIRECTS];

/**
 * Follows a few redirects with these statuses by repeating the request. Any other redirect is returned as the answer. That
 * includes each one to another scheme, host or port, which would hand the request and its token to a server that nobody has
 * named.
 */
export async function fetchWithinOrigin(url: string, request: RequestInit, statuses: readonly number[]): Promise<Response> {
  let current = new URL(url);
  for (let redirects = 0; ; redirects += 1) {
    // The caller's signal limits the time. The runtime's own limit would end a request after five minutes.
    const answer = await fetch(current, { ...request, redirect: "manual", timeout: false }).catch((error: unknown) => {
      // Some errors quote the URL, whose path or query may be a secret.
      if (error instanceof Error && error.message.includes(' fetching "'))
        error.message = error.message.replace(/ fetching ".*/s, "");
      throw error;
    });
    const location = statuses.includes(answer.status) ? answer.headers.get("location") : null;
    const next = location === null ? null : URL.parse(location, current.href);
    if (next?.origin !== current.origin || next.protocol !== current.protocol || redirects === REDIRECTS_MAX) return answer;
    await answer.body?.cancel();
    current = next;
  }
}
