/** How S3 clients reach this cluster, and their configuration to copy. */
import { useEffect, useRef, useState } from "preact/hooks";
import type { UserCredentials } from "../../models/admin-model.ts";
import { clientConfigs, parseEndpoint, reachableEndpoint } from "../../models/client-configs.ts";
import type { SharingEndpoint, TemporaryKey } from "../../models/model.ts";
import { Choice, type Fields, Form, Input } from "../common/form.tsx";
import { Failure } from "../common/notice.tsx";
import { Command } from "../common/parts.tsx";
import { ask, post, Refusal, useAnswer } from "../common/server.ts";
import { useSession } from "../common/session.ts";
import { when } from "../common/times.ts";

export function ConnectView() {
  const { user = "ACCESS_KEY", displayName } = useSession();
  if (displayName !== undefined) return <TemporaryConnection />;
  return (
    <>
      <header>
        <h1>Connect</h1>
        <p class="soft">
          An S3 client needs the endpoint, the region and a key. Put your secret key in the place of SECRET_KEY, or{" "}
          <a href="#/keys">create a key</a> to get a complete configuration.
        </p>
      </header>
      <Connection credentials={{ accessKey: user, secretKey: "SECRET_KEY" }} />
    </>
  );
}

/** People who have signed in with an identity provider have no key of their own. */
function TemporaryConnection() {
  const { answer: sharing, failure } = useAnswer("sharing", () => ask<SharingEndpoint>("sharing"));
  const [key, show] = useState<TemporaryKey>();
  return (
    <>
      <header>
        <h1>Connect</h1>
        <p class="soft">A temporary key gives an S3 client your permissions. It keeps working after you sign out.</p>
      </header>
      <Failure>{failure}</Failure>
      {sharing && (
        <Form action="Create temporary key" onSubmit={async (fields) => show(await post<TemporaryKey>("temporary-key", fields))}>
          <Lifetime sharing={sharing} />
        </Form>
      )}
      {key && (
        <div class="connect">
          <p class="banner warning" role="status">
            Copy a configuration now. Its key works until {when(key.untilMs)}, and is not shown again.
          </p>
          <Connection credentials={key} />
        </div>
      )}
    </>
  );
}

const LIFETIMES = [
  ["10m", "10 minutes"],
  ["1h", "1 hour"],
  ["1d", "1 day"],
  ["3d", "3 days"],
  ["7d", "7 days"],
] as const;

/** The field `ttl` of a link or a temporary key. */
export function Lifetime({ sharing: { untilMsMax } }: { readonly sharing: SharingEndpoint }) {
  const hint = untilMsMax === undefined ? undefined : `With this sign-in, it lasts at most until ${when(untilMsMax)}.`;
  return <Choice label="Valid for" name="ttl" options={LIFETIMES} first="1d" hint={hint} />;
}

interface NewSecretProps {
  /** Whose secret it is. */
  readonly name: string;
  readonly credentials: UserCredentials;
  readonly onDone: () => void;
}

/** A secret key that has just been created, with everything else that a client needs. */
export function NewSecret({ name, credentials, onDone }: NewSecretProps) {
  const banner = useRef<HTMLParagraphElement>(null);
  // The button that had the focus is gone.
  useEffect(() => banner.current?.focus(), [credentials]);
  return (
    <div class="connect">
      <p class="banner warning" tabIndex={-1} ref={banner}>
        Copy the secret key of {name} now. It is not shown again.
      </p>
      <Value label="Access key">{credentials.accessKey}</Value>
      <Value label="Secret key">{credentials.secretKey}</Value>
      <Connection credentials={credentials} />
      <p>
        <button type="button" onClick={onDone}>
          Done
        </button>
      </p>
    </div>
  );
}

function Value({ label, children }: { readonly label: string; readonly children: string }) {
  return (
    <div>
      <strong>{label}</strong>
      <Command>{children}</Command>
    </div>
  );
}

/** Behind a proxy or in a container, the server cannot know its address. So the browser remembers what the user has typed. */
export function rememberedEndpoint({ endpoint }: SharingEndpoint) {
  const name = `endpoint instead of ${endpoint}`;
  return {
    get: (): string => localStorage.getItem(name) ?? reachableEndpoint(endpoint ?? "", location.hostname),
    set: (typed: string): void => (typed === "" ? localStorage.removeItem(name) : localStorage.setItem(name, typed)),
  };
}

function Connection({ credentials }: { readonly credentials: UserCredentials | TemporaryKey }) {
  const { answer: sharing, failure, again } = useAnswer("sharing", () => ask<SharingEndpoint>("sharing"));
  const [client, choose] = useState("aws");
  if (sharing === undefined) return <Failure>{failure}</Failure>;
  const remembered = rememberedEndpoint(sharing);
  const [endpoint, region] = [remembered.get(), sharing.region ?? "us-east-1"];
  const correct = async ({ endpoint: typed = "" }: Fields): Promise<void> => {
    const parsed = typed.trim() === "" ? "" : parseEndpoint(typed);
    if (parsed === undefined) throw new Refusal("Enter a URL without a path, such as https://s3.example.com.", "endpoint");
    remembered.set(parsed);
    again();
  };
  const form = (
    <Form action="Use this endpoint" onSubmit={correct}>
      <Input
        key={endpoint}
        label="S3 endpoint for clients"
        name="endpoint"
        first={endpoint}
        placeholder="http://10.0.0.5:9000"
        hint="This browser remembers it, also for share links."
      />
    </Form>
  );
  if (endpoint === "")
    return (
      <div class="connect">
        <p>
          This console does not know the address at which clients reach S3. Enter that of your reverse proxy, or the one that{" "}
          <code>qdfs up</code> or <code>qdfs s3</code> printed at its start.
        </p>
        {form}
      </div>
    );
  const configs = clientConfigs({ endpoint, region, ...credentials, bucket: "backups" });
  const config = configs.find((one) => one.client === client);
  return (
    <div class="connect">
      <Value label="S3 endpoint">{endpoint}</Value>
      <details>
        <summary>Clients use another address, such as that of a proxy</summary>
        {form}
      </details>
      <Value label={sharing.region === null ? "Region, unless the gateway has another --region" : "Region"}>{region}</Value>
      <div>
        <strong>Configuration</strong>
        <fieldset class="row choices" aria-label="Client">
          {configs.map((one) => (
            <button type="button" key={one.client} aria-pressed={one === config} onClick={() => choose(one.client)}>
              {one.client}
            </button>
          ))}
        </fieldset>
        <small class="soft">{config?.about}</small>
        <Command name={`the configuration for ${client}`}>{config?.text ?? ""}</Command>
      </div>
    </div>
  );
}
