/** Checks everything about a provisioning file that does not depend on the store, and reads its secrets. */

import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { typedFolder } from "../../core/base/typed-path.ts";
import { targetIn, targetNameOf } from "../../core/bucket-settings/notification-rules.ts";
import { brokenNameRule, isBucketName } from "../../frontends/buckets/bucket-name.ts";
import { parseKeep, parseQuota } from "../../frontends/buckets/bucket-options.ts";
import { isViewName, VIEW_NAME_RULE } from "../../frontends/buckets/view-name.ts";
import { grantOfPath } from "../../frontends/iam/grants/stored.ts";
import { allowsAnonymous } from "../../frontends/iam/policy/decide.ts";
import { dnKey, normalDn } from "../../frontends/iam/policy/dn.ts";
import { parsePolicy } from "../../frontends/iam/policy/parse.ts";
import { isPublicRead } from "../../frontends/iam/policy/policies.ts";
import { checkedSecret } from "../../frontends/iam/users/changes.ts";
import { isPersonName } from "../../frontends/iam/users/ldap-people.ts";
import { checkPolicy } from "../../frontends/iam/users/named-policies.ts";
import { CORS, corsRulesIn } from "../../frontends/s3/gateway/cors.ts";
import { LIFECYCLE, rulesIn as lifecycleIn } from "../../frontends/s3/gateway/lifecycle.ts";
import { type NewRule, NOTIFICATION, rulesIn as notificationsIn } from "../../frontends/s3/gateway/notification-rules.ts";
import { OBJECT_LOCK, objectLockIn } from "../../frontends/s3/gateway/object-lock.ts";
import { KINDS } from "../../frontends/s3/notifications/senders/kinds.ts";
import type { XmlNode } from "../../frontends/s3-protocol/parse-xml.ts";
import { timeIn } from "../../frontends/s3-protocol/values.ts";
import type { XmlShape } from "../../frontends/s3-protocol/xml-shape.ts";
import { type Environment, readSecretFile, secretOfVariable } from "../../host/local/small-file.ts";
import {
  type Entry,
  type HolderValues,
  indexOf,
  isHolder,
  isLdapKind,
  type Kind,
  type LdapKind,
  type LdapValues,
  NOUNS,
  type PolicyValue,
  type Values,
} from "../../host/provisioning/entries.ts";
import { type Declaration, Place, type Source } from "../../host/provisioning/parsed-file.ts";
import { policyValue } from "../../host/provisioning/stored-entries.ts";
import type { WantedBucket } from "../../host/provisioning/wanted-buckets.ts";
import { isTable, type Table } from "../config/toml-file.ts";
import { nearestOf } from "../parsing/nearest.ts";
import { documentIn, timeText, xmlIn } from "./documents.ts";
import { textAt } from "./spelling.ts";

export interface Surroundings {
  readonly env: Environment;
  /** The IDs of the server's webhooks and queues. A command does not know them, and accepts any. */
  readonly targets?: ReadonlySet<string> | undefined;
  /** The server's --bucket flags. */
  readonly buckets?: readonly WantedBucket[] | undefined;
  readonly hasMirror?: boolean | undefined;
}

type Parser<Value> = (given: unknown, place: Place) => Value;

const SWITCHES: ReadonlyMap<string, boolean> = new Map(
  Object.entries({ on: true, true: true, yes: true, off: false, false: false, no: false }),
);

/** @throws QdfsError BAD_USAGE, LOCAL_FILE; each names the line */
export function parseDeclaration(source: Source, surroundings: Surroundings): Declaration {
  const writtenNames = new Map<string, string>();
  const ldapEntry = <Of extends LdapKind>(kind: Of, fields: Fields, dn: string) => {
    // By its syntax, `ldap=anna` is a DN too.
    if (normalDn(dn) === undefined || isPersonName(dn))
      throw fields.place.mistake(
        `the name must be a whole DN in quotes, as in [${kind}."cn=design,ou=groups,dc=example,dc=com"]`,
      );
    const name = dnKey(dn);
    const earlier = writtenNames.get(`${kind} ${name}`);
    if (earlier !== undefined)
      throw fields.place.mistake(`this is the same DN as ${JSON.stringify(earlier)}. Join the two tables`);
    writtenNames.set(`${kind} ${name}`, dn);
    return { kind, name, values: rightsIn(fields) };
  };
  const parsers: { readonly [Of in Kind]: (fields: Fields, name: string) => Entry<Of> } = {
    buckets: (fields, name) => ({ kind: "buckets", name, values: bucketIn(fields, name, surroundings) }),
    policies: (fields, name) => ({ kind: "policies", name, values: { policy: fields.get("policy", userPolicy) } }),
    users: (fields, name) => {
      const own = { "secret-key": secretIn(fields, surroundings), "from-minio": fields.get("from-minio", toggle) };
      return { kind: "users", name, values: { ...own, ...holderIn(fields) } };
    },
    groups: (fields, name) => ({ kind: "groups", name, values: { members: fields.get("members", names), ...holderIn(fields) } }),
    "ldap-users": (fields, dn) => ldapEntry("ldap-users", fields, dn),
    "ldap-groups": (fields, dn) => ldapEntry("ldap-groups", fields, dn),
    "service-accounts": (fields, name) => ({ kind: "service-accounts", name, values: serviceAccountIn(fields, surroundings) }),
  };
  const root = new Fields(source.root, new Place(source), "a provisioning file");
  const tables = Object.entries(NOUNS).map(([kind]) => [kind, root.get(kind, table) ?? {}] as const);
  const prune = root.get("prune", toggle);
  root.requireNoOthers();
  const entries = tables.flatMap(([kind, all]) =>
    Object.entries(all).map(([name, given]): Entry => {
      const place = root.place.at(kind, name);
      const fields = new Fields(table(given ?? {}, place), place, `${isLdapKind(kind) ? "an" : "a"} ${NOUNS[kind as Kind]}`);
      if (isTable(given) && Object.hasOwn(given, "prune"))
        throw place.at("prune").mistake("prune belongs at the top of the file, before the first table");
      const absent = fields.get("absent", toggle) ?? false;
      if (absent && kind === "buckets") throw place.at("absent").mistake("a file never removes a bucket. Use `qdfs bucket rm`");
      if (absent && isLdapKind(kind))
        throw place
          .at("absent")
          .mistake("the directory decides who exists. To end the rights, set read, write and policies to []");
      // The other fields may stay in the file, although their secrets are gone.
      if (absent) return { kind: kind as Kind, name, values: { absent } };
      const entry = parsers[kind as Kind](fields, name);
      fields.requireNoOthers();
      return Object.assign(entry, { values: { absent, ...entry.values } });
    }),
  );
  const named = { ...source, writtenNames };
  requireNoneAbsent(entries, new Place(named));
  const publicByFlag = new Set(surroundings.buckets?.flatMap(({ name, publicRead }) => (publicRead ? name : [])));
  return {
    source: named,
    entries,
    written: entries,
    prunes: prune === true,
    withdrawsAccess: prune !== false,
    publicByFlag,
    bucketsOfFlags: surroundings.buckets?.map(({ name }) => name) ?? [],
    awaitsBuckets: surroundings.hasMirror ?? false,
  };
}

/** An entry cannot refer to one that the file removes. */
function requireNoneAbsent(entries: readonly Entry[], root: Place): void {
  const find = indexOf(entries);
  for (const entry of entries) {
    const check = (field: string, kind: Kind, named: readonly string[] = []): void => {
      const absent = named.find((name) => find(kind, name)?.values.absent);
      if (absent !== undefined)
        throw root.at(entry.kind, entry.name, field).mistake(`this file removes the ${NOUNS[kind]} ${absent}`);
    };
    if (entry.kind === "groups") check("members", "users", entry.values.members);
    if (isHolder(entry)) check("policies", "policies", entry.values.policies);
    if (entry.kind === "service-accounts" && entry.values.user !== undefined) check("user", "users", [entry.values.user]);
  }
}

/** A table whose fields are taken one by one. What nobody has asked for is a mistake. */
class Fields {
  readonly place: Place;
  readonly #given: ReadonlyMap<string, unknown>;
  readonly #owner: string;
  readonly #known: string[] = [];

  constructor(given: Table, place: Place, owner: string) {
    this.#given = new Map(Object.entries(given));
    this.place = place;
    this.#owner = owner;
  }

  /** Undefined if the field is not stated. Templates write null for that. */
  get<Value>(key: string, parse: Parser<Value>): Value | undefined {
    this.#known.push(key);
    const [given, place] = [this.#given.get(key) ?? undefined, this.place.at(key)];
    return given === undefined ? undefined : place.check(() => parse(given, place));
  }

  requireNoOthers(): void {
    const [key, value] = [...this.#given].find(([one]) => !this.#known.includes(one)) ?? [];
    if (key === undefined) return;
    const near = nearestOf(key.replaceAll("_", "-").replace(/^policy$/, "policies"), this.#known);
    const quotes =
      isTable(value) && this.#known.includes("absent") ? '. A name with dots needs quotes, as in [buckets."a.b"]' : "";
    const advice = near ? `Did you mean ${near}?` : `It has ${this.#known.join(", ")}${quotes}`;
    const isSecret = /secret|password/i.test(key) && !/env|file/i.test(key) && this.#known.includes("secret-key-env");
    const why = isSecret ? "The file holds no secrets: use secret-key-env or secret-key-file" : advice;
    throw this.place.at(key).mistake(`${this.#owner} has no field ${JSON.stringify(key)}. ${why}`);
  }
}

function bucketIn(fields: Fields, name: string, { targets, buckets }: Surroundings): Partial<Values<"buckets">> {
  const { place } = fields;
  if (!isBucketName(name)) throw place.mistake(brokenNameRule(name));
  if (isViewName(name)) throw place.mistake(VIEW_NAME_RULE);
  const policy = fields.get("policy", (given, at) => (isOff(given) ? null : parsePolicy(policyText(given, at), name)));
  // `aws s3api get-bucket-policy` shows `public = "read"` as a statement.
  const statements = policy?.statements.filter((one) => !isPublicRead(name, one)) ?? [];
  const values = {
    public: fields.get("public", oneOf("read", "none")),
    "public-acls": fields.get("public-acls", oneOf("ignore", "honor")),
    versions: fields.get("versions", toggle),
    trash: fields.get("trash", toggle),
    quota: fields.get("quota", (given, at) => (isOff(given) ? null : parseQuota(amount(given, at)))),
    strict: fields.get("strict", toggle),
    "leading-slashes": fields.get("leading-slashes", oneOf("drop", "keep")),
    keep: fields.get("keep", (given, at) => (isOff(given) ? 0 : parseKeep(amount(given, at)))),
    "object-lock": fields.get("object-lock", (given, at) => (isOff(given) ? null : objectLockIn(xmlIn(given, OBJECT_LOCK, at)))),
    lifecycle: fields.get("lifecycle", rules(LIFECYCLE, lifecycleIn)),
    cors: fields.get("cors", rules(CORS, corsRulesIn)),
    notifications: fields.get(
      "notifications",
      rules(NOTIFICATION, (node) => notificationRules(node, targets)),
    ),
    policy: policy && policyValue({ ...policy, statements }),
  };
  if (values.public === "none" && policy?.statements.some(allowsAnonymous))
    throw place.at("public").mistake("the policy of this bucket allows anonymous access. Leave one of the two out");
  if (values["object-lock"] && values.versions === false) throw place.at("versions").mistake("object lock needs versions");
  const access = statements.length < (policy?.statements.length ?? 0) ? "read" : values.public;
  const ofFlag = buckets?.findLast((one) => one.name === name && one.publicRead !== undefined)?.publicRead;
  if (access !== undefined && ofFlag !== undefined && ofFlag !== (access === "read"))
    throw place
      .at("public")
      .mistake(`this contradicts --bucket ${name}:${ofFlag ? "public" : "private"}. Leave one of the two out`);
  if (values["object-lock"]) values.versions = true;
  // As in S3, a policy without that statement ends public reading.
  return { ...values, public: access ?? (policy === undefined || ofFlag ? undefined : "custom") };
}

function notificationRules({ children }: XmlNode, targets: Surroundings["targets"]): readonly NewRule[] {
  const named = children.flatMap((rule) => targetIn(rule.textOf("Queue") ?? "") ?? []);
  const ofKnownKinds = named.filter((id) => KINDS.some(({ name }) => name === targetNameOf(id).kind));
  return notificationsIn(children, targets ?? new Set(ofKnownKinds));
}

function holderIn(fields: Fields): Partial<HolderValues> {
  return { enabled: fields.get("enabled", toggle), ...rightsIn(fields) };
}

function rightsIn(fields: Fields): Partial<LdapValues> {
  return {
    read: fields.get("read", grants),
    write: fields.get("write", grants),
    policies: fields.get("policies", names),
  };
}

function serviceAccountIn(fields: Fields, surroundings: Surroundings): Partial<Values<"service-accounts">> {
  return {
    user: fields.get("user", text),
    "secret-key": secretIn(fields, surroundings),
    enabled: fields.get("enabled", toggle),
    name: fields.get("name", text),
    description: fields.get("description", text),
    expires: fields.get("expires", (given, place) => {
      const atMs = given === "never" ? 0 : /^\d{4}-/.test(timeText(given)) ? timeIn(timeText(given)) : undefined;
      if (atMs === undefined) throw place.mistake('this takes a time such as "2030-01-31T12:00:00Z", or "never"');
      return atMs;
    }),
    policy: fields.get("policy", (given, place) => (isOff(given) ? null : userPolicy(given, place))),
  };
}

function secretIn(fields: Fields, { env }: Surroundings): string | undefined {
  const ofVariable = fields.get("secret-key-env", (given, place) => {
    const variable = text(given, place);
    const secret = Object.hasOwn(Object.prototype, variable) ? undefined : secretOfVariable(variable, env)?.trim();
    if (secret) return checkedSecret(secret);
    // Somebody may have written the secret itself here, so only what looks like the name of a variable is quoted.
    if (/^[A-Z][A-Z\d]*_[A-Z\d_]*$/.test(variable)) throw place.mistake(`the variable ${variable} is not set, or empty`);
    throw place.mistake("this takes the name of a variable, without $. No variable of that name has a value");
  });
  const ofFile = fields.get("secret-key-file", (given, place) => {
    if (ofVariable !== undefined) throw place.mistake("this cannot be combined with secret-key-env");
    const file = resolve(place.source.directory, text(given, place));
    // The same holds here, so only the name of a file that exists is quoted.
    if (!existsSync(file)) throw place.mistake("this takes the path of a file with the secret. No such file can be found");
    return checkedSecret(readSecretFile(file));
  });
  return ofVariable ?? ofFile;
}

function isOff(given: unknown): boolean {
  return given === false || (typeof given === "string" && given.trim().toLowerCase() === "off");
}

function table(given: unknown, place: Place): Table {
  if (isTable(given)) return given;
  throw place.mistake("this must be a table, as in [buckets.photos] or [users.anna]");
}

function text(given: unknown, place: Place): string {
  if (typeof given === "string" || typeof given === "number") return textAt(given, place);
  throw place.mistake("this takes a string");
}

/** A size or a duration. Here, 1_000 is the same as 1000. */
function amount(given: unknown, place: Place): string {
  return typeof given === "number" ? String(given) : text(given, place);
}

function toggle(given: unknown, place: Place): boolean {
  const value = typeof given === "object" ? undefined : SWITCHES.get(String(given).trim().toLowerCase());
  if (value === undefined) throw place.mistake('this takes "on" or "off", or true or false');
  return value;
}

function oneOf<const Word extends string>(...words: readonly Word[]): Parser<Word> {
  return (given, place) => {
    const word = words.find((one) => typeof given === "string" && one === given.trim().toLowerCase());
    if (word === undefined) throw place.mistake(`this takes ${words.map((one) => `"${one}"`).join(" or ")}`);
    return word;
  };
}

function names(given: unknown, place: Place): readonly string[] {
  const items = Array.isArray(given) ? given.map((item, index) => text(item, place.at(String(index)))) : [text(given, place)];
  return [...new Set(items.map((item) => item.trim()))].sort();
}

function grants(given: unknown, place: Place): readonly string[] {
  const paths = names(given, place).map(typedFolder);
  return [...new Set(paths.map(grantOfPath))].sort();
}

/** "off" and a document without rules both remove the rules. */
function rules<Rule>(shape: XmlShape, parse: (node: XmlNode) => readonly Rule[]): Parser<readonly Rule[]> {
  return (given, place) => {
    const node = isOff(given) ? undefined : xmlIn(given, shape, place);
    return node?.children.length ? parse(node) : [];
  };
}

/** A string stays as it is, so that the parser of policies names the places in it. */
function policyText(given: unknown, place: Place): string {
  const document = documentIn(given, place, "Policy");
  return typeof given === "string" && !Object.hasOwn(JSON.parse(given), "Policy") ? given : JSON.stringify(document);
}

function userPolicy(given: unknown, place: Place): PolicyValue {
  const document = policyText(given, place);
  checkPolicy(document);
  return JSON.parse(document);
}
