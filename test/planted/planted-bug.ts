export interface Edit {
  /** Path from the root of the repository. */
  readonly file: string;
  /** Must occur exactly once in the file. */
  readonly find: string;
  readonly replace: string;
}

/** A typical mistake, planted as a small change to the text of a production source. */
export interface Mistake {
  readonly name: string;
  /** Says what is wrong, and cites the protocol rules that the mistake breaks. */
  readonly wrong: string;
  readonly edits: readonly Edit[];
}

/** A mistake that the simulator finds. */
export interface PlantedBug extends Mistake {
  /** A recipe that exposes the mistake, and a seed near which it does. */
  readonly recipe: string;
  readonly seed: number;
}

/** A mistake that a unit test finds. Simulated runs find it rarely or never. */
export interface UnitTestBug extends Mistake {
  /** Path from the root of the repository. */
  readonly test: string;
  /** A pattern for the names of the tests that find the mistake. Default: all tests of the file. */
  readonly testName?: string;
}

type DisabledGuard = readonly [wrong: string, find: string, replace: string, testName?: string];

/** Mistakes in one source file that one test file finds. Each is named after what is wrong. */
export function disabledGuards(file: string, test: string, guards: readonly DisabledGuard[]): UnitTestBug[] {
  return guards.map(([wrong, find, replace, testName]) => ({
    name: wrong.replaceAll(/\W+/g, "-"),
    wrong,
    edits: [{ file, find, replace }],
    test,
    testName,
  }));
}

/** The code that deletes or overwrites data: backups, sync, provisioning, imports, the mirror, and parts of DataNodes. */
const DELETING_CODE =
  /^src\/(host|datanode\/(garbage|migration|chunks|stripes)|adapters\/storage\/datanode|frontends\/s3\/mirror)\//;

/** The code that reads and writes the replicas of a file. */
const REPLICATING_CODE = /^src\/datanode\/(coordinator|replica)\//;

/** The code that decides who a caller is and what it may do. */
const ACCESS_CODE = [
  /^src\/(core\/access\/|supernode\/tickets\.ts)/,
  /^src\/frontends\/(iam|s3\/(admin|gateway)|console\/(access|requests|sign-in))\//,
  /^src\/frontends\/s3-protocol\/(signature|secrets|post-policy|canned-acl)/,
];

/** Whether a test of `npm test` must find the mistake. In this code a long test is not enough, because few changes run it. */
export function needsDefaultTest({ edits }: Mistake): boolean {
  return edits.some(({ file }) => [DELETING_CODE, REPLICATING_CODE, ...ACCESS_CODE].some((code) => code.test(file)));
}

/** Almost no room for promises, so they are evicted all the time. This is harmless, not a bug by itself. */
export const FEW_PROMISES: Edit = {
  file: "src/core/register/promises.ts",
  find: "PROMISES_MAX = 65_536",
  replace: "PROMISES_MAX = 1",
};
/** Heads remember three operations only, so stamps are forgotten all the time. */
export const SHORT_WINDOW: Edit = {
  file: "src/core/register/decide.ts",
  find: "WINDOW_OPERATIONS = 32",
  replace: "WINDOW_OPERATIONS = 3",
};
/** Turns off next promises (P7), for bugs whose seeds need the order of messages without them. Harmless, too. */
export const NO_NEXT_PROMISES: Edit = {
  file: "src/datanode/coordinator/file-change.ts",
  find: "const next = queues.behind(path).length > changes.joined ? counter.next() : undefined;",
  replace: "const next: number | undefined = undefined;",
};
