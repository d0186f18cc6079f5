/** The lifecycle rules, the CORS rules and the notifications of a bucket. */

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { andList } from "../../../../core/base/text.ts";
import { typedPrefix } from "../../../../core/base/typed-path.ts";
import { formatMany } from "../../../../core/base/units.ts";
import type { DefaultCors, Notification, ShownRule } from "../../models/admin-model.ts";
import { ConfirmButton, Dialog } from "../common/dialog.tsx";
import { Choice, changedFields, type Fields, Form, Input, type Question } from "../common/form.tsx";
import { useNotice, Warnings } from "../common/notice.tsx";
import { ask, post, useAnswer } from "../common/server.ts";
import { DialogButton, Setting, Some } from "../common/summary.tsx";

interface BucketProps {
  readonly name: string;
  readonly mayChange: boolean;
}

interface RulesProps extends BucketProps {
  readonly call: "lifecycle" | "cors";
  /** As in "lifecycle rule". */
  readonly noun: string;
  readonly heading: string;
  readonly about: string;
  readonly fields: (first: Fields) => ComponentChildren;
  /** `isFirst`: the bucket has no rule yet. */
  readonly question?: (fields: Fields, isFirst: boolean) => Question | undefined;
  /** What applies while the bucket has no rule, as a sentence. */
  readonly withoutRules?: string;
}

function Rules(props: RulesProps) {
  const { name, mayChange, call, heading, about, withoutRules } = props;
  const { answer, stale, failure, again } = useAnswer(name, () => ask<readonly ShownRule[]>(call, { name }));
  // A failure takes the place of the value, but must not close a form in which the user has typed.
  const rules = answer ?? stale;
  const items = rules?.map(({ seen, title, summary, warnings }) => (
    <p key={seen}>
      {title}
      <small>{summary}</small>
      {warnings?.length ? <small class="warning">{formatMany(warnings.length, "warning")}</small> : null}
    </p>
  ));
  const none = (
    <p key="none">
      None<small>{withoutRules}</small>
    </p>
  );
  const shown = items?.length === 0 && withoutRules !== undefined ? [none] : items;
  return (
    <Setting label={heading} value={shown && <Some items={shown} max={1} />} failure={failure}>
      {rules && (mayChange || rules.length > 1) && (
        <DialogButton label={mayChange ? "Edit" : "Show"} title={heading} kind="bare" about={about}>
          <RuleList {...props} rules={rules} again={again} />
        </DialogButton>
      )}
    </Setting>
  );
}

function RuleList(props: RulesProps & { readonly rules: readonly ShownRule[]; readonly again: () => void }) {
  const { name, mayChange, call, noun, fields, question, withoutRules, rules, again } = props;
  const [edited, edit] = useState<Partial<ShownRule>>();
  const [notice, say] = useNotice();
  const open = (rule: Partial<ShownRule>): void => {
    say("");
    edit(rule);
  };
  const close = (text: string): void => {
    edit(undefined);
    say(text);
  };
  const save = async (values: Fields): Promise<void> => {
    const query: Fields = edited?.seen === undefined ? { name } : { name, seen: edited.seen };
    await post(`${call}-rule`, query, changedFields(values, edited?.fields ?? {})).finally(again);
    close(`The ${noun} is saved.`);
  };
  const remove = async ({ seen, title }: ShownRule): Promise<void> => {
    await post(`remove-${call}-rule`, { name, seen }).finally(again);
    close(`The ${noun} ${title} is deleted.`);
  };
  return (
    <>
      {rules.length > 0 && (
        <ul class="list">
          {rules.map((rule, index) => (
            <li key={`${index} ${rule.seen}`}>
              <span>
                {rule.title}
                <small>{rule.summary}</small>
              </span>
              {mayChange && (
                <span class="row">
                  <button type="button" aria-label={`Edit ${rule.title}`} onClick={() => open(rule)}>
                    Edit
                  </button>
                  <ConfirmButton
                    label="Delete"
                    subject={rule.title}
                    title={`Delete the ${noun} ${rule.title}?`}
                    action="Delete rule"
                    undo="To undo this, you would have to enter the rule again. No objects are deleted."
                    onConfirm={() => remove(rule)}
                  >
                    <p>{rule.summary}</p>
                    {rules.length === 1 && withoutRules && <p class="banner warning">This is the last rule. {withoutRules}</p>}
                  </ConfirmButton>
                </span>
              )}
            </li>
          ))}
        </ul>
      )}
      {rules.length === 0 && withoutRules && <p>{withoutRules}</p>}
      <Warnings texts={rules.flatMap(({ warnings = [] }) => warnings)} />
      {mayChange && (
        <p>
          <button type="button" class="main" onClick={() => open({})}>
            Add {noun}
          </button>
        </p>
      )}
      {edited !== undefined && (
        <Dialog title={edited.title === undefined ? `New ${noun}` : `Edit ${edited.title}`} onClose={() => close("")}>
          <Form
            action="Save rule"
            onSubmit={save}
            question={(values) => question?.(values, rules.length === 0)}
            onCancel={() => close("")}
          >
            {fields(edited.fields ?? {})}
          </Form>
        </Dialog>
      )}
      {notice}
    </>
  );
}

export function LifecycleSetting({ name, mayChange }: BucketProps) {
  const question = (fields: Fields): Question | undefined => {
    const { prefix } = typedPrefix(fields.prefix ?? "", name);
    const { status, expireDays, expireDate, oldDays, keepOld } = fields;
    const deleted = [(expireDays || expireDate) && "objects", (oldDays || keepOld) && "old versions"].filter(Boolean);
    if (status === "off" || deleted.length === 0) return undefined;
    return {
      title: `Let this rule delete ${deleted.join(" and ")}?`,
      action: "Save and apply",
      children: (
        <p>
          The rule also applies to what is already stored {prefix ? `under the prefix “${prefix}”` : "anywhere"} in {name}, so it
          may begin to delete at once.
        </p>
      ),
      undo: "You can change or delete the rule later, but that does not bring back what it has deleted.",
    };
  };
  return (
    <Rules
      name={name}
      mayChange={mayChange}
      call="lifecycle"
      noun="lifecycle rule"
      heading="Lifecycle rules"
      about="Lifecycle rules delete objects, old versions and incomplete uploads automatically."
      fields={lifecycleFields}
      question={question}
    />
  );
}

function lifecycleFields(first: Fields) {
  const input = (name: string) => ({ name, first: first[name] });
  const hasMore = Boolean(first.tags || first.above || first.below || first.expireDate || first.markers === "on");
  return (
    <>
      <Input label="Rule name" {...input("id")} isRequired />
      <Choice
        label="Status"
        {...input("status")}
        options={[
          ["on", "Enabled"],
          ["off", "Disabled"],
        ]}
      />
      <Input
        label="Prefix"
        {...input("prefix")}
        hint="For example tmp/, without the name of the bucket. Without a prefix, the rule covers the whole bucket."
      />
      <Input label="Delete objects after (days)" {...input("expireDays")} isNumber />
      <Input label="Delete old versions after (days)" {...input("oldDays")} isNumber hint="Counted from their replacement." />
      <Input label="Old versions to keep" {...input("keepOld")} isNumber hint="The newest ones stay, whatever their age." />
      <Input label="Abort incomplete uploads after (days)" {...input("abortDays")} isNumber />
      <details open={hasMore}>
        <summary>Tags, sizes, date and delete markers</summary>
        <fieldset>
          <Input label="Only objects with these tags" {...input("tags")} hint="For example kind=log&team=web." />
          <Input label="Only objects larger than" {...input("above")} hint="For example 10 MiB." />
          <Input label="Only objects smaller than" {...input("below")} />
          <Input label="Delete objects from this date on" {...input("expireDate")} hint="For example 2031-12-31, in UTC." />
          <Choice
            label="Delete markers that hide no version"
            {...input("markers")}
            options={[
              ["off", "Keep"],
              ["on", "Remove"],
            ]}
          />
        </fieldset>
      </details>
    </>
  );
}

function formatDefault(origins: DefaultCors["origins"]): string {
  if (origins === null) return "Without rules, a gateway's --cors-origin decides. By default, qdfs server allows all web sites.";
  if (origins.length === 0) return "Without rules, no other web site may use the bucket from a browser.";
  const sites = origins.includes("*") ? "all web sites" : andList(origins);
  return `Without rules, ${sites} may use the bucket from a browser. What is not public still needs a key.`;
}

export function CorsSetting({ name, mayChange }: BucketProps) {
  const { answer } = useAnswer(name, () => ask<DefaultCors>("default-cors", { name }));
  // Null means that the default is unknown, which the page then says.
  const origins = answer === undefined ? null : answer.origins;
  const question = (_: Fields, isFirst: boolean): Question | undefined => {
    if (!isFirst || origins?.length === 0) return undefined;
    return {
      title: "Allow only what this rule names?",
      action: "Save and apply",
      children: <p>{formatDefault(origins)} With this rule, all other web sites and methods are refused.</p>,
      undo: "You can add more rules, or delete this one.",
    };
  };
  return (
    <Rules
      name={name}
      mayChange={mayChange}
      call="cors"
      noun="CORS rule"
      heading="CORS rules"
      about="CORS rules let other web sites use the bucket from a browser. The first rule that matches applies."
      fields={corsFields}
      question={question}
      withoutRules={formatDefault(origins)}
    />
  );
}

function corsFields(first: Fields) {
  const input = (name: string) => ({ name, first: first[name] });
  return (
    <>
      <Input
        label="Allowed origins"
        {...input("origins")}
        isRequired
        hint="For example https://example.com, https://*.example.com. A single * allows all."
      />
      <Input label="Allowed methods" {...input("methods")} isRequired hint="Any of GET, HEAD, PUT, POST, DELETE." />
      <Input label="Allowed request headers" {...input("headers")} hint="A single * allows all, which S3 SDKs need." />
      <Input label="Exposed response headers" {...input("exposed")} hint="Multipart uploads need ETag." />
      <Input label="Preflight cache time (seconds)" {...input("maxAge")} isNumber />
    </>
  );
}

export function NotificationSetting({ name }: { readonly name: string }) {
  const { answer: rules, failure } = useAnswer(name, () => ask<readonly Notification[]>("notifications", { name }));
  const about = (
    <>
      Webhooks and queues that are told about changes. Set them with an S3 client, for example with <code>mc event add</code>.
    </>
  );
  const items = rules?.map(({ arn, events, prefix, suffix }, index) => (
    <p key={index}>
      {arn}
      <small>
        {events.join(", ")} for {prefix || suffix ? `the keys ${prefix}*${suffix}` : "all keys"}
      </small>
    </p>
  ));
  return (
    <Setting label="Notifications" value={items && <Some items={items} max={1} />} failure={failure}>
      <DialogButton label="Show" title="Notifications" kind="bare" about={about}>
        {items?.length ? <Some items={items} max={items.length} /> : <p>No webhook or queue is notified.</p>}
      </DialogButton>
    </Setting>
  );
}
