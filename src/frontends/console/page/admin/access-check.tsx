/** Answers "can this user do that?" with the decision of the gateways' authorizer. */

import { useEffect, useState } from "preact/hooks";
import type { AccessDecision, UserListing } from "../../models/admin-model.ts";
import { Choice, type Fields, Form, Input } from "../common/form.tsx";
import { State } from "../common/parts.tsx";
import { ask } from "../common/server.ts";
import { useSession } from "../common/session.ts";

const COMMON_ACTIONS = [
  ...["GetObject", "PutObject", "DeleteObject", "GetObjectVersion", "DeleteObjectVersion"],
  ...["ListBucket", "ListAllMyBuckets", "CreateBucket", "DeleteBucket", "PutBucketPolicy"],
];

export function AccessCheck({ all, user }: { readonly all: UserListing; readonly user?: string }) {
  const [decision, show] = useState<AccessDecision>();
  // After a change of the users, the answer may be another one.
  useEffect(() => show(undefined), [all]);
  const check = async ({ accessKey = "", action = "", sourceIp = "", ...rest }: Fields): Promise<void> => {
    show(undefined);
    show(
      await ask<AccessDecision>("can", {
        ...rest,
        accessKey: accessKey.trim(),
        action: action.trim(),
        sourceIp: sourceIp.trim(),
      }),
    );
  };
  const hint = useSession().hasDirectory && "For a person of the directory, write ldap=NAME.";
  const keys = [...all.users.map(({ name }) => name), ...all.serviceAccounts.map(({ accessKey }) => accessKey)];
  return (
    <>
      <p class="soft">The check considers the policies of the user, its groups and the bucket, and public access.</p>
      <Form action="Check" onSubmit={check} onInput={() => show(undefined)}>
        <Input label="User or service account" name="accessKey" first={user} isRequired suggestions={keys} hint={hint} />
        <Input
          label="S3 action"
          name="action"
          isRequired
          suggestions={COMMON_ACTIONS}
          hint="For example GetObject or ListBucket."
        />
        <Input label="Bucket and key" name="resource" hint="For example photos/cat.jpg. For a listing, the key is the prefix." />
        <details>
          <summary>Conditions</summary>
          <fieldset>
            <Input label="Client IP address" name="sourceIp" placeholder="0.0.0.0" />
            <Input label="Delimiter of a listing" name="delimiter" />
            <Choice
              label="Connection"
              name="tls"
              options={[
                ["off", "HTTP"],
                ["on", "HTTPS"],
              ]}
            />
          </fieldset>
        </details>
      </Form>
      <div class="banner notice" role="status">
        {decision && (
          <>
            <State severity={decision.isAllowed ? "note" : "critical"}>
              <strong>{decision.isAllowed ? "Allowed" : "Denied"}</strong>
            </State>
            <p>{decision.reason}</p>
            {decision.statement && <pre class="statement">{JSON.stringify(decision.statement, null, 2)}</pre>}
          </>
        )}
      </div>
    </>
  );
}
