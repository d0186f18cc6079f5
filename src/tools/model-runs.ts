/** The runs of the models: rules that must hold, and weakened rules that must be caught. */

export interface ModelRun {
  readonly name: string;
  readonly init: string;
  readonly step: string;
  readonly stepsMax: number;
}

export interface SoundRun extends ModelRun {
  readonly witnesses: readonly Witness[];
}

export interface WeakRun extends ModelRun {
  /** The numbers of the rules and invariants that may be broken. */
  readonly breaks: readonly string[];
}

export interface ModelRuns {
  readonly name: string;
  /** Relative to the repository. */
  readonly file: string;
  readonly sound: readonly SoundRun[];
  readonly weak: readonly WeakRun[];
}

/** Something that must occur in some run. Otherwise the exploration has missed it. */
export interface Witness {
  readonly what: string;
  readonly holds: string;
}

const SEVERAL: Witness = { what: "several changes acknowledged", holds: "s.acknowledged.length() > 1" };
const FOLDED: Witness = { what: "folded", holds: "s.accepts.exists(a => a.marked)" };
const NEXT: Witness = {
  what: "next promise used",
  holds: "s.accepts.exists(a => s.accepts.exists(b => a.next == b.ballot))",
};
const MOVED: Witness = { what: "written in the new configuration", holds: "s.final.keys().exists(b => configurationOf(b) == 3)" };
const ENTERED: Witness = { what: "the new run votes", holds: "s.votes.keys().exists(b => s.votes.get(b).by.contains(NEW_RUN))" };
const PUT_BACK: Witness = { what: "a saved disk let in", holds: "s.putBack > 0" };
const RAISED: Witness = {
  what: "raised",
  holds: "s.replicas.keys().exists(r => s.replicas.get(r).everErased > s.replicas.get(r).everPromised)",
};
const RAISED_JOINT: Witness = {
  what: "raised by the joint configuration's time",
  holds: `s.move.issued > 1 and ${RAISED.holds}`,
};
const ERASED: Witness = { what: "erased", holds: "s.replicas.keys().exists(r => s.replicas.get(r).everErased > 0)" };

function sound(name: string, init: string, stepsMax: number, ...witnesses: Witness[]): SoundRun {
  return { name, init, step: "step", stepsMax, witnesses: [SEVERAL, ...witnesses] };
}

/** All of them mix policies (N 1 to 5), crashes, evictions, retries, reads and settles. */
const SOUND_RUNS: readonly SoundRun[] = [
  sound("phase 1 in full", "init", 60),
  sound("folded phase 1 (P24)", "initFolded", 60, FOLDED),
  sound("folded on what the coordinator saw chosen (P24)", "initAhead", 60, FOLDED),
  sound("R=1: folded without a mark (P24)", "initUnmarkedR1", 60),
  sound("next promises (P7)", "initCarried", 60, NEXT),
  sound("folded phase 1 and next promises (P24, P7)", "initBoth", 60, FOLDED, NEXT),
  sound("a window of one operation, three attempts (P12, P13)", "initSmallWindow", 60, FOLDED),
  sound("a change of configuration (P10, P16)", "initMoving", 100, MOVED),
  sound("a change of configuration, with P24 and P7", "initMovingFolded", 100, MOVED, FOLDED),
  sound("erasing (P14)", "initErasing", 100, ERASED),
  sound("erasing, with P24 and P7", "initErasingFolded", 100, ERASED, FOLDED),
  sound("a replica that failed permanently is replaced (P18)", "initDead", 100, MOVED),
  sound("a replica that failed permanently is replaced, with P24 and P7", "initDeadFolded", 100, MOVED, FOLDED),
  sound("two of four replicas fail permanently at once, and are replaced", "initTwoDead", 100, MOVED),
  sound("a DataNode comes back, and its old incarnation lives on (P35)", "initEntering", 100, ENTERED),
  sound("a DataNode comes back, and its old run lives on, with P24 and P7", "initEnteringFolded", 100, ENTERED, FOLDED),
  sound("saved disks are put back (P34)", "initBackups", 80, PUT_BACK),
  sound("saved disks are put back, with erasing, P24 and P7", "initBackupsErasing", 100, PUT_BACK, ERASED, FOLDED),
  sound("saved disks are put back while the configuration changes", "initBackupsMoving", 120, PUT_BACK, MOVED),
  sound("erasing where one is absent, and is raised (P14)", "initErasingAbsent", 100, ERASED, RAISED),
  sound("erasing where one is absent, while the configuration changes", "initErasingAbsentMoving", 150, ERASED, RAISED_JOINT),
  sound("erasing while a replica that failed permanently is replaced", "initErasingDead", 150, ERASED, MOVED),
  sound("erasing while the configuration changes", "initErasingMoving", 150, ERASED, MOVED),
  sound("erasing while the configuration changes, with P24", "initErasingMovingFolded", 150, ERASED, MOVED, FOLDED),
];

interface Focus {
  readonly stepsMax?: number;
  readonly step?: string;
}

/** `name` is the name in the model's `rules.planted`. The run starts with `init` followed by the name in camel case. */
function weak(name: string, breaks: readonly string[], { stepsMax = 60, step = "step" }: Focus = {}): WeakRun {
  const init = `init${name.replace(/(?:^|-)(\w)/g, (_, letter: string) => letter.toUpperCase())}`;
  return { name, init, step, stepsMax, breaks };
}

/** A value that counted as final is lost. Any of these rules may detect it. */
const LOSES = ["I3", "I4", "I5", "P8"];
const WRITING: Focus = { step: "stepWriting" };
const DISTURBED: Focus = { step: "stepDisturbed" };
const MOVING: Focus = { stepsMax: 100 };
const MOVING_FIRST: Focus = { step: "stepMoving" };

const WEAK_RUNS: readonly WeakRun[] = [
  // P24
  weak("home-first", LOSES),
  weak("base-unchecked", LOSES),
  weak("fold-on-unchosen", LOSES),
  weak("fold-unmarked", LOSES),
  weak("refused-ballot-again", ["I3"], DISTURBED),
  weak("fold-while-joint", LOSES, MOVING),
  // P7
  weak("next-above-ceiling", ["I2"], DISTURBED),
  weak("next-used-twice", ["I3"], DISTURBED),
  // Acceptors, memory and disks
  weak("no-ceiling", ["I2", ...LOSES]),
  weak("ballot-reuse", ["I3"], WRITING),
  weak("accept-below-promise", ["I2"]),
  weak("ack-before-fsync", LOSES),
  weak("evict-without-floor", ["I2"]),
  weak("wiped-keeps-identity", ["I2", ...LOSES]),
  weak("accepts-uncounted", LOSES),
  weak("ceiling-uncounted", ["I2", ...LOSES]),
  weak("map-uncounted", ["I8", ...LOSES], { step: "stepMovingSaved" }),
  // Quorums, reads and settling
  weak("quorums-apart", LOSES),
  weak("read-without-settle", LOSES),
  weak("supersedes-unsettled", LOSES),
  weak("chosen-before-w", LOSES),
  // Exactly once
  weak("refusal-from-own-head", ["P8", "P13"], WRITING),
  weak("refusal-unrecorded", ["P13"], WRITING),
  weak("forgets-quietly", ["P12"], WRITING),
  // Configurations
  weak("counts-over-the-union", ["I8", ...LOSES], MOVING),
  weak("no-barrier", ["I8", ...LOSES], MOVING),
  weak("scans-one-replica", LOSES, MOVING_FIRST),
  weak("dead-lives", ["I8", ...LOSES], MOVING),
  weak("survivors-too-few", LOSES, MOVING_FIRST),
  weak("no-fence", ["I8", ...LOSES], MOVING),
  weak("fence-of-one", ["I8", ...LOSES], MOVING),
  weak("copies-nothing", LOSES, MOVING),
  weak("asks-too-early", LOSES, MOVING),
  weak("takes-the-unsettled", LOSES, MOVING_FIRST),
  // Erasing
  weak("absent-unraised", ["I9", ...LOSES], WRITING),
  weak("erases-on-one-word", LOSES, WRITING),
  weak("no-erase-floor", ["I9"], WRITING),
  weak("takes-the-erased-ballot", ["I9"], WRITING),
  weak("learns-the-erased", ["I9"], MOVING),
  weak("erase-forgets-nothing", ["P12"], WRITING),
  weak("moves-without-memory", ["I3", "I5", "P12"], MOVING_FIRST),
  weak("fold-forgets", ["I3", "I5", "P12"], MOVING_FIRST),
];

/** `start` is an action of the model that takes the name of the weakened rule. */
function weakVote(name: string, start: string, step = "stepVoting", breaks = ["I12", "I13"]): WeakRun {
  return { name, init: `${start}("${name}")`, step, stepsMax: 60, breaks };
}

function soundRun(name: string, init: string, ...happened: string[]): SoundRun {
  const witnesses = happened.map((what) => ({ what, holds: `s.happened.contains("${what}")` }));
  return { name, init, step: "step", stepsMax: 80, witnesses };
}

const SUPERNODES: ModelRuns = {
  name: "several SuperNodes",
  file: "src/supernode/model/elections.qnt",
  sound: [
    soundRun("three voters (P25, P26)", "init", "take-over"),
    { ...soundRun("old leaders refuse calls", "init", "take-over", "refused"), step: "stepRefusing" },
    soundRun("five voters", "initFive", "take-over"),
    soundRun("the voters change among three members (P29)", 'changingThree("")', "voters changed", "take-over amid a change"),
    soundRun("the voters change among five members", 'changing("")', "voters changed", "take-over amid a change"),
    soundRun("directories are put back", 'puttingBack("")', "take-over", "in force after a put-back"),
    soundRun("one goes on alone, and the others come back (P32)", 'goingAlone("")', "alone", "ended"),
  ],
  weak: [
    // P25
    weakVote("vote-forgotten-in-a-crash", "weakened"),
    weakVote("promise-forgotten-in-a-crash", "weakened"),
    weakVote("accepted-below-a-promise", "weakened"),
    weakVote("late-map-accepted", "weakened", "stepLate"),
    weakVote("signed-before-chosen", "weakened", "step", ["I12", "I13", "I14"]),
    weakVote("two-maps-of-one-version", "weakened"),
    weakVote("refused-by-an-old-map", "weakened", "stepRefusing", ["I15"]),
    // P26
    weakVote("term-without-an-incarnation", "weakened"),
    weakVote("newest-by-version", "weakened"),
    weakVote("only-old-voters-asked", "changingThree"),
    weakVote("datanodes-not-asked", "puttingBack", "step"),
    // P29
    weakVote("voters-changed-at-once", "changingThree"),
    weakVote("voters-changed-by-a-first-map", "changingThree"),
    weakVote("voters-counted-over-the-union", "changingThree"),
    // P32
    weakVote("alone-from-its-own-map", "goingAlone", "step"),
    weakVote("struck-off-member-leads", "goingAlone", "step"),
  ],
};

function weakStripe(name: string, step = "step", start = "start"): WeakRun {
  return { name, init: `${start}("${name}")`, step, stepsMax: 60, breaks: ["I7"] };
}

function weakWriter(name: string, breaks: string, step = "stepResting", start = "startWriting"): WeakRun {
  return { ...weakStripe(name, step, start), breaks: [breaks] };
}

function soundStripe(name: string, init: string, step: string, ...happened: string[]): SoundRun {
  return { ...soundRun(name, init, ...happened), step };
}

const STRIPES: ModelRuns = {
  name: "stripes",
  file: "src/datanode/stripes/model/stripes.qnt",
  sound: [
    soundStripe("codes and replicas change (P40 to P43)", "init", "step", "coded", "copy dropped", "moved", "restored"),
    soundStripe("rows come and go (P42)", "init", "stepRows", "coded", "collected"),
    soundStripe("rows come and go while a replica joins", 'startJoining("")', "stepRows", "taken over"),
    soundStripe("a stripe is taken over while a holder asks", 'startJoining("")', "stepAsking", "taken over", "collected"),
    soundStripe("a joining replica misses maps (P43)", 'startJoining("")', "stepSlow", "collected"),
    soundStripe("a writer lies while rows and codes change (P57, P58)", 'startWriting("")', "stepWriter", "recorded", "checked"),
    soundStripe("a writer lies while a replica joins", 'startWritingJoint("")', "stepWriter", "recorded", "taken over"),
    soundStripe("holders collect a writer's shards", 'startWritingJoint("")', "stepRecording", "recorded", "collected"),
    soundStripe("replicas agree on one stripe", 'startWriting("")', "stepResting", "wrong parity found", "result taken", "coded"),
    soundStripe(
      "fingerprints are checked (P68)",
      'startWriting("")',
      "stepReplacing",
      "recorded as checked",
      "wrong parity refused",
    ),
    soundStripe(
      "vouchers stand in for vouches (P79)",
      'startWriting("")',
      "stepVouchers",
      "voucher taken",
      "recorded",
      "collected",
    ),
    soundStripe("a stripe replaces another (P78)", 'startChecked("")', "stepRecoding", "recoded", "collected"),
    soundStripe("a writer forges a shard that moves", 'startMoving("")', "stepResting", "moved", "writer's stripe given up"),
    soundStripe("a writer forges a shard that is taken over", 'startChecked("")', "stepForging", "collected"),
  ],
  weak: [
    // P40, P41
    weakStripe("coded-with-k", "stepRows"),
    weakStripe("attempt-outlasts-its-row", "stepRows"),
    weakStripe("attempt-outlasts-joining", "stepSlow", "startJoining"),
    weakStripe("joining-replica-codes", "stepRows"),
    weakStripe("stripe-dropped-first"),
    // P42
    weakStripe("vouch-keeps-the-doom", "stepRows"),
    weakStripe("attempt-needs-nothing", "stepRows"),
    weakStripe("old-map-answered", "stepRows", "startJoining"),
    weakStripe("one-answer-enough", "stepRows", "startJoining"),
    weakStripe("only-old-set-asked", "stepRows", "startJoining"),
    // P43
    weakStripe("moved-unasked"),
    weakStripe("taken-over-unasked", "stepAsking", "startJoining"),
    // P57
    weakWriter("shard-stored-without-a-ticket", "P58"),
    weakWriter("writer-stripe-recorded-unvouched", "I7", "stepRecording"),
    weakWriter("recorded-with-k-vouches", "I7", "stepRecording"),
    weakWriter("writer-names-holders", "P57"),
    weakWriter("writer-stripe-replaces-a-row", "P58"),
    weakWriter("copy-gives-way-to-a-writer", "P58"),
    weakWriter("recorded-while-joining", "I7", "stepRecording", "startWritingJoint"),
    // P58
    weakWriter("parity-never-checked", "P58"),
    weakWriter("checked-by-take-over", "P58"),
    { ...weakWriter("checked-by-take-over", "P58", "stepForging", "startChecked"), name: "result-kept-by-take-over" },
    weakWriter("two-stripes-stay", "P58"),
    weakWriter("coded-beside-a-writers-stripe", "P58"),
    weakWriter("moved-to-a-forged-shard", "P58", "stepResting", "startMoving"),
    weakWriter("checked-at-other-holders", "P58", "stepResting", "startMoving"),
    // P68
    weakWriter("fingerprints-not-compared", "P58"),
    weakWriter("stripe-never-scrubbed", "P58"),
    weakWriter("checked-with-k-fingerprints", "P58"),
    // P78, P79
    weakWriter("recoded-with-k", "I7", "stepRecoding", "startChecked"),
    weakWriter("voucher-outlasts-a-release", "I7", "stepVouchers"),
    weakWriter("voucher-older-than-the-memory", "I7", "stepVouchers"),
  ],
};

function weakThin(name: string, step = "stepMoving", start = "startThin"): WeakRun {
  return { name, init: `${start}("${name}")`, step, stepsMax: 40, breaks: ["I16"] };
}

const THIN_ROWS: ModelRuns = {
  name: "thin rows",
  file: "src/datanode/thinning/model/thin-rows.qnt",
  sound: [
    soundStripe("replicas, quorums and ballots change (P75, P76)", 'start("")', "step", "thinned", "accepted again"),
    soundStripe("confirmations grow old", 'start("")', "stepLate", "thinned after a change"),
    soundStripe("thin rows move", 'startThin("")', "stepMoving", "made whole", "thinned after a change"),
  ],
  weak: [
    // P75
    weakThin("w-confirmations-enough", "step", "start"),
    weakThin("ballot-not-checked", "step", "start"),
    weakThin("configuration-not-checked", "stepLate", "start"),
    weakThin("another-k-confirmed"),
    weakThin("place-by-position"),
    // P76
    weakThin("any-shard-counts"),
    weakThin("joining-replica-not-awaited"),
  ],
};

export const MODELS: readonly ModelRuns[] = [
  { name: "the register", file: "src/core/register/model/scenarios.qnt", sound: SOUND_RUNS, weak: WEAK_RUNS },
  SUPERNODES,
  STRIPES,
  THIN_ROWS,
];
