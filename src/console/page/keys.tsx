/** The access keys of S3 clients. */
import { useState } from "preact/hooks";
import type { Bucket, Key, Keys, NewKey } from "../model.ts";
import { Choice, Confirmed, type Fields, Form } from "./form.tsx";
import { Command } from "./parts.tsx";
import { ask, useAnswer } from "./server.ts";
import { when } from "./times.ts";

export function KeysView() {
  const { answer, failure, again } = useAnswer("keys", () => ask<Keys>("keys"));
  const [made, show] = useState<NewKey>();
  const [said, say] = useState("");
  const create = async ({ name = "", ...limits }: Fields): Promise<void> => {
    show(await ask<NewKey>("create-key", { name: name.trim(), role: "writer", ...limits }, { method: "POST" }));
    say("");
    again();
  };
  const revoke = async (name: string): Promise<void> => {
    await ask("revoke-key", { name }, { method: "POST" });
    if (made?.name === name) show(undefined);
    say(`${name} is revoked. Gateways refuse it within a second.`);
    again();
  };
  return (
    <>
      <header>
        <h1>S3 keys</h1>
        <p class="soft">Give each program its own key, so that you can revoke each one separately.</p>
      </header>
      {failure !== undefined && <p class="banner warning">{failure}</p>}
      {said !== "" && (
        <p class="banner" role="status">
          {said}
        </p>
      )}
      {answer !== undefined && (
        <>
          <ul class="list">
            {answer.keys.map((key) => (
              <OneKey key={key.accessKey} listed={key} onRevoke={() => revoke(key.name)} />
            ))}
          </ul>
          <section>
            <h2>New key</h2>
            {made !== undefined ? (
              <Secret made={made} onDone={() => show(undefined)} />
            ) : (
              <Form action="Create" onSubmit={create}>
                <label>
                  Name
                  <input name="name" autocomplete="off" autocapitalize="off" spellcheck={false} required />
                  <small>The user or program that will use the key, in one word.</small>
                </label>
                {answer.canLimit ? (
                  <Limits />
                ) : (
                  <p class="banner">
                    The key may read, change and delete all buckets until you revoke it. Restricted keys need a secure cluster,
                    which is started with <code>--secure</code>.
                  </p>
                )}
              </Form>
            )}
          </section>
        </>
      )}
    </>
  );
}

function OneKey({ listed, onRevoke }: { readonly listed: Key; readonly onRevoke: () => Promise<void> }) {
  const { name, accessKey, mayWrite, buckets, untilMs, seenAtMs, isOwn, isOfGateway } = listed;
  const details = [
    `${mayWrite ? "Reads and writes" : "Reads"} ${buckets?.join(", ") ?? "all buckets"}`,
    untilMs !== null && `${untilMs < Date.now() ? "Expired" : "Expires"} ${when(untilMs)}`,
    seenAtMs !== null && `Last used ${when(seenAtMs)}`,
  ];
  return (
    <li>
      <span>
        {name}
        {accessKey !== name && <small>{accessKey}</small>}
        <small>{details.filter(Boolean).join(". ")}.</small>
      </span>
      {isOwn || isOfGateway ? (
        <small>{isOwn ? "used by this session" : "used by an S3 gateway"}</small>
      ) : (
        <Confirmed
          action="Revoke"
          subject={name}
          warning="Clients and presigned URLs that use this key stop working."
          onConfirm={onRevoke}
        />
      )}
    </li>
  );
}

function Limits() {
  const { answer: buckets = [] } = useAnswer("buckets", () => ask<readonly Bucket[]>("buckets"));
  return (
    <>
      <Choice
        label="Permissions"
        name="role"
        options={[
          ["reader", "Read only"],
          ["writer", "Read and write"],
        ]}
      />
      <Choice label="Bucket" name="bucket" options={[["", "All buckets"], ...buckets.map(({ name }) => [name, name] as const)]} />
      <Choice
        label="Expires after"
        name="ttl"
        options={[
          ["", "Never"],
          ["1d", "1 day"],
          ["30d", "30 days"],
          ["1y", "1 year"],
        ]}
      />
    </>
  );
}

/** Moves the focus to the new secret's banner, because the Create button that had the focus is gone. */
function focus(element: HTMLElement | null): void {
  element?.focus();
}

function Secret({ made, onDone }: { readonly made: NewKey; readonly onDone: () => void }) {
  return (
    <div class="fields">
      <p class="banner warning" tabIndex={-1} ref={focus}>
        Copy the secret key of {made.name} now. It is not shown again.
      </p>
      <div>
        <h3>Access key</h3>
        <Command>{made.accessKey}</Command>
      </div>
      <div>
        <h3>Secret key</h3>
        <Command>{made.secretKey}</Command>
      </div>
      <button type="button" onClick={onDone}>
        Done
      </button>
    </div>
  );
}
