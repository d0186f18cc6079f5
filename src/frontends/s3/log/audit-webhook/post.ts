/** Sends one batch of audit entries to a collector over HTTP. */

import { readFile } from "node:fs/promises";
import { systemCode } from "../../../../core/base/errors.ts";
import type { Runtime } from "../../../../core/ports.ts";
import { fetchWithinOrigin, REPEATING_REDIRECTS } from "../../../iam/fetch-within-origin.ts";
import { skipBody } from "../../skip-body.ts";
import type { AuditWebhookOptions } from "./options.ts";

export interface Failure {
  /** It follows "the collector", and never contains the URL. */
  readonly why: string;
  /** The collector may have refused only these entries, for example because of their size. */
  readonly isRefusal: boolean;
}

/** Resolves with undefined if the collector has accepted the lines. Never rejects. */
export type Post = (lines: string, stop: AbortSignal) => Promise<Failure | undefined>;

/** A firewall in front of a collector answers 403 if an entry looks like an attack. */
const REFUSALS: readonly number[] = [400, 403, 413, 422];
/** The files of a client certificate are read again after this time, because they may have been renewed. */
const CERTIFICATE_MS = 60_000;

export function postTo(options: AuditWebhookOptions, { clock, timers }: Pick<Runtime, "clock" | "timers">): Post {
  const { url, authorization, certificate, timeoutMs } = options;
  const headers = { "content-type": "application/json", ...(authorization && { authorization }) };
  let known: { readonly atMs: number; readonly tls: Record<"cert" | "key", string> } | undefined;
  const readCertificate = async (files: Record<"cert" | "key", string>): Promise<Record<"cert" | "key", string>> => {
    if (known !== undefined && clock.monotonicMs() - known.atMs < CERTIFICATE_MS) return known.tls;
    const tls = { cert: await readFile(files.cert, "utf8"), key: await readFile(files.key, "utf8") };
    known = { atMs: clock.monotonicMs(), tls };
    return tls;
  };
  return async (body, stop) => {
    const late = new AbortController();
    const abort = (): void => late.abort();
    const cancel = timers.after(timeoutMs, abort);
    stop.addEventListener("abort", abort);
    try {
      const request = { method: "POST", headers, body, signal: late.signal };
      const tls = certificate && { tls: await readCertificate(certificate) };
      const answer = await fetchWithinOrigin(url, { ...request, ...tls }, REPEATING_REDIRECTS);
      // The status is the collector's verdict, even if the body after it is cut off or never ends.
      await skipBody(answer).catch(() => {});
      return answer.ok ? undefined : { why: `answers with status ${answer.status}`, isRefusal: REFUSALS.includes(answer.status) };
    } catch (error) {
      known = undefined;
      // The message of a failed `fetch` may quote the URL.
      const why = `cannot be reached (${systemCode(error) || "no connection"})`;
      return { why: late.signal.aborted ? `does not answer within ${timeoutMs / 1_000} s` : why, isRefusal: false };
    } finally {
      cancel();
      stop.removeEventListener("abort", abort);
    }
  };
}
