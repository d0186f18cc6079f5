/** Makes a link with which anybody can fetch a file for a while. */
import { useState } from "preact/hooks";
import type { Link, Sharing } from "../model.ts";
import { Choice, type Fields, Form } from "./form.tsx";
import { Command } from "./parts.tsx";
import { ask, useAnswer } from "./server.ts";
import { when } from "./times.ts";

const LIFETIMES = [
  ["10m", "10 minutes"],
  ["1h", "An hour"],
  ["1d", "A day"],
  ["3d", "3 days"],
  ["7d", "7 days"],
] as const;

export function Share({ path }: { readonly path: string }) {
  const { answer: sharing, failure } = useAnswer("sharing", () => ask<Sharing>("sharing"));
  const [link, show] = useState<Link>();
  if (sharing === undefined) return failure === undefined ? null : <p class="banner warning">{failure}</p>;
  // Behind a proxy or in a container, the server cannot know its address. So what was typed is remembered.
  const remembered = `endpoint instead of ${sharing.endpoint}`;
  const create = async (fields: Fields): Promise<void> => {
    show(undefined);
    show(await ask<Link>("link", { path }, { method: "POST", body: new URLSearchParams(fields) }));
    localStorage.setItem(remembered, fields.endpoint ?? "");
  };
  return (
    <section>
      <Form action="Make a link" onSubmit={create} onInput={() => show(undefined)}>
        <Choice label="Valid for" name="ttl" options={LIFETIMES} first="1d" />
        <label>
          Address of S3
          <input
            name="endpoint"
            type="url"
            defaultValue={localStorage.getItem(remembered) ?? reachable(sharing.endpoint)}
            placeholder="http://10.0.0.5:9000"
            required
          />
          <small>As others reach it. It cannot be changed in the link.</small>
        </label>
        {sharing.region === null && (
          <label>
            Region
            <input name="region" defaultValue="us-east-1" required />
          </label>
        )}
        {sharing.needsKey && (
          <>
            <label>
              Access key
              <input name="accessKey" autocomplete="off" autocapitalize="off" spellcheck={false} required />
              <small>An S3 key that may read the file.</small>
            </label>
            <label>
              Secret key
              <input name="secretKey" type="password" autocomplete="off" required />
            </label>
          </>
        )}
      </Form>
      <div class="link" role="status">
        {link !== undefined && (
          <>
            <Command>{link.url}</Command>
            <small>
              Anybody with this link gets the current version until {when(link.untilMs)}.{" "}
              <a href={link.url} target="_blank" rel="noreferrer">
                Try it
              </a>
            </small>
          </>
        )}
      </div>
    </section>
  );
}

/** A gateway that listens on all addresses has the one under which this page was opened. */
function reachable(endpoint: string | null): string {
  return endpoint?.replace(/(?<=\/\/)(0\.0\.0\.0|\[::\])(?=:)/, location.hostname) ?? "";
}
