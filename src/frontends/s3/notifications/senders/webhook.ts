/** Sends each notification to a web server, as a POST request. */

import { unescape as percentDecoded } from "node:querystring";
import { fetchWithinOrigin, REPEATING_REDIRECTS } from "../../../iam/fetch-within-origin.ts";
import { skipBody } from "../../skip-body.ts";
import type { Refusal, TargetKind } from "./sender.ts";

export interface WebhookSettings {
  /** It has no user and no password. */
  readonly url: string;
  /** The value of the Authorization header, so that the receiver knows who sent a notification. */
  readonly authorization?: string | undefined;
}

/** These statuses describe the receiver or a proxy in front of it. Any other failure may concern only one notification. */
const UNAVAILABLE: readonly number[] = [408, 429, 502, 503, 504];
const NO_CERTIFICATE = "qdfs sends webhooks a token, but no certificate";

export const WEBHOOK: TargetKind<WebhookSettings> = {
  name: "webhook",
  minioName: "WEBHOOK",
  schemes: ["http", "https"],
  ignored: [],
  refused: { CLIENT_CERT: NO_CERTIFICATE, CLIENT_KEY: NO_CERTIFICATE },
  secrets: ["AUTH_TOKEN"],
  inFlightMax: 16,
  isConnectionless: true,

  fromUrl: (url, secret) => ({ ENDPOINT: url.href, AUTH_TOKEN: secret && `Bearer ${secret}` }),

  settingsOf(reader) {
    const token = reader.text("AUTH_TOKEN");
    // Otherwise `fetch` would refuse every request, and put the token in its error message.
    if (/[^\t -~]/.test(token)) reader.refuse("AUTH_TOKEN", "must be one line of ASCII characters");
    const url = URL.parse(reader.text("ENDPOINT"));
    if (url === null || !["http:", "https:"].includes(url.protocol)) {
      reader.refuse("ENDPOINT", "must be an http or https URL");
      return { url: "" };
    }
    const authorization = authorizationOf(token, url);
    url.username = "";
    url.password = "";
    return { url: url.href, authorization };
  },

  // The path of a webhook is often a secret.
  describe: ({ url }) => `the webhook at ${new URL(url).origin}`,

  open: (settings) => Promise.resolve({ send: ({ body }, signal) => post(settings, body, signal), close: () => {} }),
};

/** As in MinIO, a token of two words brings its own scheme, and a token takes precedence over a password in the URL. */
function authorizationOf(token: string, { username, password }: URL): string | undefined {
  if (token !== "") return /\s/.test(token) ? token : `Bearer ${token}`;
  if (username + password === "") return undefined;
  return `Basic ${Buffer.from(percentDecoded(`${username}:${password}`)).toString("base64")}`;
}

async function post({ url, authorization }: WebhookSettings, body: string, signal: AbortSignal): Promise<Refusal | undefined> {
  const headers = { "content-type": "application/json", ...(authorization !== undefined && { authorization }) };
  const answer = await fetchWithinOrigin(url, { method: "POST", headers, body, signal }, REPEATING_REDIRECTS);
  // The status is the receiver's verdict, even if the body after it is cut off or never ends.
  await skipBody(answer).catch(() => {});
  const { ok, status } = answer;
  if (UNAVAILABLE.includes(status)) throw new Error(`it answered with status ${status}`);
  return ok ? undefined : { status, reason: `HTTP status ${status}` };
}
