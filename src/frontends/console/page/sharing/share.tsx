/** Creates a presigned URL, with which anybody can download a file until the URL expires. */
import { useState } from "preact/hooks";
import type { Link, SharingEndpoint } from "../../models/model.ts";
import { isLocalUrl } from "../../models/reachable-endpoint.ts";
import { type Fields, Form, Input } from "../common/form.tsx";
import { Loaded } from "../common/loaded.tsx";
import { Command } from "../common/parts.tsx";
import { ask } from "../common/server.ts";
import { when } from "../common/times.ts";
import { Lifetime, rememberedEndpoint, typedEndpoint, useSharing } from "./endpoint.tsx";

export function Share({ path }: { readonly path: string }) {
  return <Loaded from={useSharing()}>{(sharing) => <LinkForm path={path} sharing={sharing} />}</Loaded>;
}

function LinkForm({ path, sharing }: { readonly path: string; readonly sharing: SharingEndpoint }) {
  const [link, show] = useState<Link>();
  const remembered = rememberedEndpoint(sharing);
  const create = async (fields: Fields): Promise<void> => {
    show(undefined);
    const endpoint = typedEndpoint(fields.endpoint ?? "");
    const body = new URLSearchParams({ region: sharing.region ?? "", ...fields, endpoint });
    show(await ask<Link>("link", { path }, { method: "POST", body }));
    remembered.set(endpoint);
  };
  return (
    <section>
      <Form action="Create link" onSubmit={create} onInput={() => show(undefined)}>
        <Lifetime sharing={sharing} />
        <Input
          label="S3 endpoint"
          name="endpoint"
          first={remembered.get()}
          placeholder="https://s3.example.com"
          hint="The address at which recipients reach S3. It is signed, so it cannot be edited in the link."
          isRequired
        />
        {sharing.region === null && <Input label="Region" name="region" first="us-east-1" isRequired />}
        {sharing.needsKey && (
          <>
            <Input label="Access key" name="accessKey" hint="An S3 key that may read the file." isRequired />
            <Input label="Secret key" name="secretKey" isSecret isRequired />
          </>
        )}
      </Form>
      <div class="link" role="status">
        {link !== undefined && (
          <>
            <Command>{link.url}</Command>
            <small>
              Anybody with this link gets the current version until {when(link.untilMs)}.{" "}
              {isLocalUrl(link.url) && "Its address works only on this machine. "}
              <a href={link.url} target="_blank" rel="noreferrer">
                Open link
              </a>
            </small>
          </>
        )}
      </div>
    </section>
  );
}
