/** How S3 clients reach this cluster, and their configuration to copy. */
import { useEffect, useRef, useState } from "preact/hooks";
import type { UserCredentials } from "../../models/admin-model.ts";
import { clientConfigs, type KeyAccess } from "../../models/client-configs.ts";
import type { SharingEndpoint, TemporaryKey } from "../../models/model.ts";
import { type Fields, Form, Input } from "../common/form.tsx";
import { both, Loaded } from "../common/loaded.tsx";
import { Command } from "../common/parts.tsx";
import { ask, post, useAnswer } from "../common/server.ts";
import { useSession } from "../common/session.ts";
import { when } from "../common/times.ts";
import { Lifetime, rememberedEndpoint, typedEndpoint, useSharing } from "./endpoint.tsx";

export function ConnectView() {
  const { displayName } = useSession();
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
      <Connection />
    </>
  );
}

/** People who have signed in with an identity provider have no key of their own. */
function TemporaryConnection() {
  const sharing = useSharing();
  const [key, show] = useState<TemporaryKey>();
  const { mayManageOwnServiceAccounts } = useSession();
  return (
    <>
      <header>
        <h1>Connect</h1>
        <p class="soft">
          A temporary key gives an S3 client your permissions. It keeps working after you sign out.
          {mayManageOwnServiceAccounts && (
            <>
              {" "}
              For a program that runs longer, <a href="#/keys">create a lasting key</a>.
            </>
          )}
        </p>
      </header>
      <Loaded from={sharing}>
        {(known) => (
          <Form
            action="Create temporary key"
            onSubmit={async (fields) => show(await post<TemporaryKey>("temporary-key", fields))}
          >
            <Lifetime sharing={known} />
          </Form>
        )}
      </Loaded>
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

interface ConnectionProps {
  /** Undefined: the key with which the user has signed in. The page does not know its secret. */
  readonly credentials?: UserCredentials | TemporaryKey | undefined;
}

function Connection({ credentials }: ConnectionProps) {
  const sharing = useSharing();
  // A temporary key has the permissions of whoever made it.
  const query: Fields = credentials === undefined || "sessionToken" in credentials ? {} : { accessKey: credentials.accessKey };
  const access = useAnswer(query.accessKey ?? "", () => ask<KeyAccess>("key-access", query));
  return (
    <Loaded from={both(sharing, access)}>
      {([known, rights]) => <Configs credentials={credentials} sharing={known} access={rights} onEndpoint={sharing.again} />}
    </Loaded>
  );
}

interface ConfigsProps extends ConnectionProps {
  readonly sharing: SharingEndpoint;
  readonly access: KeyAccess;
  readonly onEndpoint: () => void;
}

function Configs({ credentials, sharing, access, onEndpoint }: ConfigsProps) {
  const [client, choose] = useState("aws");
  const remembered = rememberedEndpoint(sharing);
  const [endpoint, region] = [remembered.get(), sharing.region ?? "us-east-1"];
  const correct = async ({ endpoint: typed = "" }: Fields): Promise<void> => {
    remembered.set(typed.trim() === "" ? "" : typedEndpoint(typed));
    onEndpoint();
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
  const key = credentials ?? { accessKey: access.accessKey ?? "ACCESS_KEY", secretKey: "SECRET_KEY" };
  const configs = clientConfigs({ endpoint, region, ...key }, access);
  const config = configs.find((one) => one.client === client) ?? configs[0];
  return (
    <div class="connect">
      <Value label="S3 endpoint">{endpoint}</Value>
      <details>
        <summary>Clients use another address, such as that of a proxy</summary>
        {form}
      </details>
      <Value label={sharing.region === null ? "Region, unless the gateway has another --region" : "Region"}>{region}</Value>
      {access.folder === null && !access.mayCreateBuckets && (
        <p class="banner warning">This key has no access to any bucket yet, so clients may be refused.</p>
      )}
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
        <Command name={`the configuration for ${config?.client}`}>{config?.text ?? ""}</Command>
      </div>
    </div>
  );
}
