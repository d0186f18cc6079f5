/** The web console's API calls for a bucket's lifecycle rules, CORS rules, notifications and default retention. */

import { ignoreFailure } from "../../../core/base/errors.ts";
import { prefixMistake, typedPrefix } from "../../../core/base/typed-path.ts";
import { parseCount } from "../../../core/base/units.ts";
import { requestedLock } from "../../../core/bucket-settings/binding.ts";
import type { BucketSettings } from "../../../core/bucket-settings/settings.ts";
import { checkedMode, defaultRetention } from "../../s3/gateway/object-lock.ts";
import type { DefaultCors, Notification, Retention, ShownRule } from "../models/admin-model.ts";
import type { ConsoleRequest } from "../requests/call.ts";
import { atField, fieldError, fieldsIn, parseField } from "../requests/fields.ts";
import { recordValues } from "../requests/logged-change.ts";
import { isInUse } from "../requests/mistyped.ts";
import { CORS_FORM } from "./cors-form.ts";
import { LIFECYCLE_FORM } from "./lifecycle-form.ts";
import { text } from "./query.ts";
import { shownRules, withoutRule, withRule } from "./rule-form.ts";

export async function lifecycleRules(request: ConsoleRequest, name: string): Promise<readonly ShownRule[]> {
  const rules: ShownRule[] = [];
  for (const rule of shownRules(LIFECYCLE_FORM, (await request.buckets.requireCurrent(name)).lifecycle)) {
    const { prefix = "" } = rule.fields;
    const mistake = prefixMistake(prefix, name);
    const isDoubtful = mistake !== undefined && (await isInUse(request, `/${name}/${prefix}`).catch(ignoreFailure)) === false;
    rules.push(isDoubtful ? { ...rule, warnings: [`the rule ${rule.title} may match nothing. ${mistake.slice(0, -1)}`] } : rule);
  }
  return rules;
}

export async function putLifecycleRule(request: ConsoleRequest, name: string): Promise<object> {
  const typed = await fieldsIn(request, LIFECYCLE_FORM.names);
  const sent = typed.prefix === undefined ? typed : { ...typed, prefix: await checkedPrefix(request, name, typed.prefix) };
  return await changeLifecycle(request, name, (rules) => withRule(LIFECYCLE_FORM, rules, request.query.get("seen"), sent));
}

/** @throws QdfsError BAD_USAGE: the prefix looks mistyped, and no key begins with it */
async function checkedPrefix(request: ConsoleRequest, name: string, typed: string): Promise<string> {
  const { prefix, mistake } = typedPrefix(typed, name);
  if (mistake === undefined || (await isInUse(request, `/${name}/${prefix}`))) return prefix;
  const choices = ` Write ${prefix.slice(name.length + 1) || "nothing"}, or /${name}/${prefix} if the bucket has a folder called ${name}.`;
  const advice = typed.trim().startsWith(`${name}/`) ? choices : "";
  throw fieldError("prefix", `This prefix would match nothing. ${mistake}${advice}`);
}

export async function removeLifecycleRule(request: ConsoleRequest, name: string): Promise<object> {
  return await changeLifecycle(request, name, (rules) => withoutRule(rules, text(request.query, "seen")));
}

type Edit<Setting extends keyof BucketSettings> = (before: BucketSettings[Setting]) => BucketSettings[Setting];

function recorded(request: ConsoleRequest, change: Partial<BucketSettings>): Partial<BucketSettings> {
  recordValues(request.record, change);
  return change;
}

async function changeLifecycle(request: ConsoleRequest, name: string, edit: Edit<"lifecycle">): Promise<object> {
  await request.buckets.changeEverywhere(name, ({ lifecycle }) => recorded(request, { lifecycle: edit(lifecycle) }), request.by);
  return {};
}

export async function corsRules({ buckets }: ConsoleRequest, name: string): Promise<readonly ShownRule[]> {
  return shownRules(CORS_FORM, (await buckets.requireCurrent(name)).cors);
}

export async function defaultCors({ authority }: ConsoleRequest): Promise<DefaultCors> {
  return { origins: authority?.corsOrigins ?? null };
}

export async function putCorsRule(request: ConsoleRequest, name: string): Promise<object> {
  const sent = await fieldsIn(request, CORS_FORM.names);
  return await changeCors(request, name, (rules) => withRule(CORS_FORM, rules, request.query.get("seen"), sent));
}

export async function removeCorsRule(request: ConsoleRequest, name: string): Promise<object> {
  return await changeCors(request, name, (rules) => withoutRule(rules, text(request.query, "seen")));
}

async function changeCors(request: ConsoleRequest, name: string, edit: Edit<"cors">): Promise<object> {
  await request.buckets.change(name, ({ cors }) => recorded(request, { cors: edit(cors) }), request.by);
  await request.settingsChanged();
  return {};
}

export async function notifications({ buckets }: ConsoleRequest, name: string): Promise<readonly Notification[]> {
  const settings = await buckets.requireCurrent(name);
  return settings.notifications.map(({ arn, events, prefix, suffix }) => ({ arn, events, prefix, suffix }));
}

export async function retention({ buckets }: ConsoleRequest, name: string): Promise<Retention> {
  const { objectLock } = await buckets.requireCurrent(name);
  const { mode = "", days, years } = objectLock ?? {};
  const fields = { mode, period: String(days ?? years ?? ""), unit: years === undefined ? "days" : "years" };
  return { hasObjectLock: objectLock !== undefined, fields };
}

/** A mode turns object lock on. Without a mode, a bucket that has no object lock stays without it, because that is permanent. */
export async function putRetention(request: ConsoleRequest, name: string): Promise<object> {
  const { buckets, by } = request;
  const { mode = "", period = "", unit = "days" } = await fieldsIn(request, ["mode", "period", "unit"]);
  if (unit !== "days" && unit !== "years") throw fieldError("unit", "The unit must be days or years.");
  if (mode !== "") parseField("mode", () => checkedMode(mode));
  const objectLock =
    mode === "" ? {} : parseField("period", () => defaultRetention(mode, parseCount(period, "This field", 1), unit));
  if (mode !== "" || (await buckets.requireCurrent(name)).objectLock !== undefined)
    await atField(
      "mode",
      buckets.setObjectLock(name, (before) => requestedLock(before, objectLock), by),
    );
  else if (period.trim() !== "") throw fieldError("mode", "A period has no effect without a mode.");
  return {};
}
