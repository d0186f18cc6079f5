/** Random trees, and random commands for them. There are only a few names, so that sources and targets often collide. */
import { basename, dirname, join } from "node:path";
import * as fc from "fast-check";
import { directory, type Entry, file, link, type Tree } from "./trees.ts";

export const VERBS = ["put", "get", "cp", "mv", "rm"] as const;
export type Verb = (typeof VERBS)[number];

export interface Scenario {
  readonly local?: Tree;
  readonly cluster?: Tree;
  /** Directories in the cluster exist only through their contents, as after uploads over S3. */
  readonly isImplicit?: boolean;
  /** The words after `qdfs`. Paths in the cluster begin with a slash, and local paths are relative. */
  readonly command: readonly [Verb, ...string[]];
}

/** The name `x` is a file in some directories, and a directory in others. */
const FILES = ["a.txt", "b c.txt", ".hidden", "x"];
const DIRECTORIES = ["d", "e", "x"];

function often<Value>(usual: fc.Arbitrary<Value>, ...rare: fc.Arbitrary<Value>[]): fc.Arbitrary<Value> {
  return fc.oneof({ arbitrary: usual, weight: 3 }, { arbitrary: fc.oneof(...rare), weight: 1 });
}

const directories = fc.tuple(fc.constantFrom(...DIRECTORIES), fc.constantFrom(0o755, 0o700, 0o775).map(directory));
const files = fc.tuple(
  fc.constantFrom(...FILES),
  often(
    fc.constantFrom(0o644, 0o600, 0o755, 0o664).map((mode) => file("", mode)),
    fc.constantFrom("a.txt", "d", "d/a.txt", "missing").map(link),
  ),
);

/** A file contains its own path, which shows its origin. Hidden files are empty, so that some targets equal their sources. */
function trees(side: string): fc.Arbitrary<Tree> {
  const branch = fc.tuple(fc.array(directories, { maxLength: 2 }), often(files, directories));
  return fc.array(branch, { minLength: 4, maxLength: 9 }).map((branches) => {
    const tree: Record<string, Entry> = {};
    for (const [parents, leaf] of branches) {
      let path = "";
      for (const [name, entry] of [...parents, leaf]) {
        path = join(path, name);
        tree[path] ??= entry.kind === "file" && name !== ".hidden" ? file(`${side}:${path}`, entry.mode) : entry;
        if (tree[path]?.kind !== "directory") break;
      }
    }
    return tree;
  });
}

/** An implicit directory has no mode of its own. */
function withUsualModes(tree: Tree): Tree {
  return Object.fromEntries(
    Object.entries(tree).map(([name, entry]) => [name, entry.kind === "directory" ? directory() : entry]),
  );
}

/** A way to write an argument, given the path of something that exists. */
type Spelling = (path: string) => string;

const PATTERNS: readonly Spelling[] = [
  (path) => join(dirname(path), "*"),
  (path) => join(dirname(path), "*.txt"),
  (path) => join(dirname(path), "[a-d]*"),
  (path) => join(dirname(path), "?"),
  (path) => join(dirname(dirname(path)), "*", basename(path)),
  (path) => join(dirname(dirname(path)), "*/*"),
];
const PARENTS: readonly Spelling[] = [dirname, (path) => join(dirname(path), "/")];
const NEW_NAMES: readonly Spelling[] = ["new", "new/", "new/deep"].map((name) => (path) => join(dirname(path), name));
const UNUSUAL: readonly Spelling[] = [
  (path) => `${path}/`,
  (path) => `${join(dirname(path), "/")}.`,
  (path) => `${path}/missing`,
  (path) => join(dirname(path), "*/"),
];

const plain = fc.constant<Spelling>((path) => path);
const sources = often(fc.oneof(plain, fc.constantFrom(...PATTERNS)), fc.constantFrom(...PARENTS), fc.constantFrom(...UNUSUAL));
const targets = often(
  fc.oneof(plain, fc.constantFrom(...PARENTS), fc.constantFrom(...PARENTS, ...NEW_NAMES)),
  fc.constantFrom(...NEW_NAMES, ...UNUSUAL.slice(0, -1)),
);

const FLAGS: Readonly<Record<Verb, readonly (readonly string[])[]>> = {
  put: [[], ["-r"], ["-r"]],
  get: [[], ["-r"], ["-r"]],
  cp: [[], [], ["-r"], ["-r"], ["-r"], ["-T"], ["-r", "-T"]],
  mv: [[], [], [], ["-T"]],
  rm: [[], ["-r"], ["-f"], ["-r", "-f"]],
};

export function scenarios(verb: Verb): fc.Arbitrary<Scenario> {
  const source = fc.tuple(fc.nat(99), sources);
  return fc
    .record({
      local: verb === "put" || verb === "get" ? trees("local") : fc.constant({}),
      cluster: trees("cluster"),
      isImplicit: often(fc.constant(false), fc.constant(true)),
      flags: fc.constantFrom(...FLAGS[verb]),
      from: often(fc.array(source, { minLength: 1, maxLength: 1 }), fc.array(source, { minLength: 2, maxLength: 3 })),
      to: fc.tuple(fc.nat(99), targets),
    })
    .map(({ local, cluster, isImplicit, flags, from, to }): Scenario => {
      const spell = ([index, spelling]: [number, Spelling], isLocal: boolean): string => {
        const paths = isLocal ? Object.keys(local) : Object.keys(cluster).map((name) => `/${name}`);
        return spelling(paths[index % paths.length] ?? "");
      };
      const target = verb === "rm" ? [] : [spell(to, verb === "get")];
      const both = isImplicit ? { local: withUsualModes(local), cluster: withUsualModes(cluster) } : { local, cluster };
      return { ...both, isImplicit, command: [verb, ...flags, ...from.map((one) => spell(one, verb === "put")), ...target] };
    });
}
