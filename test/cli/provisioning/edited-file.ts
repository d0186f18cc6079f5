/** A provisioning file with `prune` that is edited at random, and the file of a new store that must give the same rights. */
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";

export const BUCKETS = ["one", "two"];
const USERS = ["anna", "bert"];
const KEYS = [...USERS, ...USERS.map((user) => `${user}-key`)];

/** The fields of entries, by their tables, such as `users.anna`. */
type Tables = Map<string, Record<string, unknown>>;

const statement = (Effect: string, action: string, resource: string, principal?: string) => ({
  Effect,
  Action: `s3:${action}`,
  Resource: `arn:aws:s3:::${resource}`,
  ...(principal && { Principal: { AWS: principal } }),
});
const policy = (...Statement: object[]) => ({ Version: "2012-10-17", Statement });
const GRANTS = [[], ["one"], ["two"], ["one", "two"], ["one/dir"]];
const OF_HOLDER = {
  read: GRANTS,
  write: GRANTS,
  policies: [["readonly"], ["no-deletes"], ["no-deletes", "readwrite"]],
  enabled: [true, true, false],
};
const ofBucket = (name: string) => ({
  public: ["read", "read", "none"],
  policy: [
    policy(statement("Allow", "PutObject", `${name}/*`, "anna")),
    policy(statement("Deny", "GetObject", `${name}/dir/*`, "*")),
  ],
});
const OF_KEY = { enabled: [true, false], policy: ["off", policy(statement("Allow", "GetObject", "*"))] };
/** The values that an edit may give to each field of each table. */
const CHOICES: Record<string, Record<string, readonly unknown[]>> = Object.fromEntries([
  ...BUCKETS.map((name) => [`buckets.${name}`, ofBucket(name)]),
  ...USERS.map((name) => [`users.${name}`, OF_HOLDER]),
  ...USERS.map((name) => [`service-accounts.${name}-key`, OF_KEY]),
  ["groups.team", { ...OF_HOLDER, members: [["anna"], ["bert"], USERS] }],
]);

export class EditedFile {
  readonly #random: ReturnType<typeof seededRandom>;
  readonly #tables: Tables = new Map();
  /** The last value that a run has given to each field. */
  readonly #applied: Tables = new Map();
  /** The dropped fields of which the output has said that they stay. */
  #named = new Set<string>();
  readonly #rotations = new Map(KEYS.map((key) => [key, 1]));

  constructor(seed: number) {
    this.#random = seededRandom(seed);
    for (const table of Object.keys(CHOICES)) this.#declare(table);
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[Math.floor(this.#random.unit() * items.length)];
  }

  get text(): string {
    return textOf(this.#tables);
  }

  get env(): Record<string, string> {
    return Object.fromEntries(this.keys(0).map(({ accessKey, secretKey }) => [accessKey, secretKey]));
  }

  /** All access keys, with the secrets that they had `age` rotations ago. */
  keys(age: number) {
    return [...this.#rotations].map(([accessKey, count]) => ({ accessKey, secretKey: `secret-${count - age}-of-${accessKey}` }));
  }

  edit(): void {
    const table = this.pick(Object.keys(CHOICES));
    const [name, fields] = [table.split(".")[1], this.#tables.get(table)];
    const field = this.pick(Object.keys(CHOICES[table]));
    const action = this.pick(["set", "set", "unset", "unset", "unset", "drop", "absent", "rotate"]);
    if (fields === undefined || fields.absent) this.#declare(table);
    else if (action === "unset") delete fields[this.pick(Object.keys(fields))];
    else if (action === "drop") this.#tables.delete(table);
    else if (action === "absent" && !BUCKETS.includes(name)) this.#tables.set(table, { absent: true });
    else if (action === "rotate" && KEYS.includes(name)) this.#rotations.set(name, (this.#rotations.get(name) ?? 0) + 1);
    else fields[field] = this.pick(CHOICES[table][field]);
    removeDanglingNames(this.#tables);
  }

  /** Declares every entry as enabled and without rights. That exposes rights which a disabled key or a wider grant hid. */
  dropAllRights(): void {
    for (const [table, fields] of Object.entries(CHOICES)) this.#tables.set(table, "enabled" in fields ? { enabled: true } : {});
  }

  #declare(table: string): void {
    const fields = Object.entries(CHOICES[table]).filter(() => this.#random.unit() < 0.6);
    this.#tables.set(table, Object.fromEntries(fields.map(([field, values]) => [field, this.pick(values)])));
  }

  /** Takes note of a run. It names a right that stays in every run, but a restriction only in the run that drops it. */
  applied(output: string): void {
    const restrictions = [...this.#named].filter((path) => /\.enabled$|-key\.policy$/.test(path));
    this.#named = new Set([...restrictions, ...[...output.matchAll(/no longer states (\S+), which/g)].map(([, path]) => path)]);
    for (const [table, fields] of this.#tables) {
      for (const field of Object.keys(fields)) this.#named.delete(`${table}.${field}`);
      if (fields.absent) this.#forget(table);
      else this.#applied.set(table, { ...this.#applied.get(table), ...fields });
    }
  }

  #forget(table: string): void {
    const [name, team] = [table.split(".")[1], this.#applied.get("groups.team")];
    this.#applied.delete(table);
    this.#applied.delete(`service-accounts.${name}-key`);
    if (Array.isArray(team?.members)) team.members = team.members.filter((member) => member !== name);
  }

  /** The present file, with all buckets and the restrictions that the output named. Naming a mere right excuses nothing. */
  get textOfNewStore(): string {
    const tables = structuredClone(this.#tables);
    for (const table of ["groups.team", ...BUCKETS.map((name) => `buckets.${name}`)]) tables.set(table, tables.get(table) ?? {});
    for (const [table, fields] of tables)
      for (const [field, value] of Object.entries(this.#applied.get(table) ?? {}))
        if (this.#named.has(`${table}.${field}`)) fields[field] = restrictionIn(table, field, value);
    removeDanglingNames(tables);
    return textOf(tables);
  }
}

function restrictionIn(table: string, field: string, value: unknown): unknown {
  const text = JSON.stringify(value);
  if (field === "policies") return text.includes("no-deletes") ? ["no-deletes"] : [];
  return field === "enabled" || field === "members" || table.endsWith("-key") || text.includes("Deny") ? value : undefined;
}

/** Keeps the file valid for a new store. */
function removeDanglingNames(tables: Tables): void {
  const has = (table: string): boolean => tables.has(table) && !tables.get(table)?.absent;
  for (const user of USERS) if (!has(`users.${user}`)) tables.delete(`service-accounts.${user}-key`);
  for (const fields of tables.values()) {
    for (const [field, kind] of Object.entries({ read: "buckets", write: "buckets", members: "users" })) {
      const names = fields[field];
      if (Array.isArray(names)) fields[field] = names.filter((name) => has(`${kind}.${name.split("/")[0]}`));
    }
    if (!has("users.anna") && JSON.stringify(fields.policy)?.includes("anna")) delete fields.policy;
  }
}

function textOf(tables: Tables): string {
  const file: Record<string, object> = { policies: { "no-deletes": { policy: policy(statement("Deny", "DeleteObject", "*")) } } };
  for (const [table, fields] of tables) {
    const [kind, name] = table.split(".");
    const fixed = {
      ...(KEYS.includes(name) && { "secret-key-env": name }),
      ...(name.endsWith("-key") && { user: name.split("-")[0] }),
    };
    file[kind] = { ...file[kind], [name]: { ...fixed, ...fields } };
  }
  return JSON.stringify({ prune: true, ...file });
}
