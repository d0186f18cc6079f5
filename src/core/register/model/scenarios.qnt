/// Initial states of the runs: policies, features, and weakened rules that the simulator must catch.
module scenarios {
  import words.* from "./words"
  import coordinator.* from "./coordinator"
  import acceptor.* from "./acceptor"
  import configurations.* from "./configurations"
  import entering.* from "./entering"
  import erasing.* from "./erasing"
  import register.* from "./register"
  export register.*

  pure def operation(kind: Kind, stamp: int): Operation =
    { kind: kind, stamp: stamp, last: 0, open: 0, sent: 0, answer: Pending, mustSee: 0 }

  pure def begin(rules: Rules, operations: Op -> Operation): State = {
    val nodes = rules.configurations.keys().map(k => nodesOf(rules.configurations.get(k))).flatten()
    {
      rules: rules,
      replicas: nodes.mapBy(n => newReplica(if (nodesOf(rules.configurations.get(1)).contains(n)) 1 else 0)),
      coordinators: nodes.mapBy(n => FREE),
      accepts: Set(), hints: Set(),
      operations: operations,
      reading: { active: false, configuration: 1, mustSee: 0, answers: Map() },
      move: { issued: 1, scanned: Set(), present: false, done: false, memory: NO_HEAD, told: Set() },
      erasing: NOT_ERASING,
      crashes: 0, saved: Map(), putBack: 0,
      votes: Map(), final: Map(), told: [], acknowledged: [], broken: Set()
    }
  }

  // Operations.

  pure val MIXED: Op -> Operation =
    Map(1 -> operation(Put, 1), 2 -> operation(Create, 2), 3 -> operation(Put, 3), 4 -> operation(Remove, 4))
  pure val DELETING: Op -> Operation =
    Map(1 -> operation(Put, 1), 2 -> operation(Create, 2), 3 -> operation(Remove, 3), 4 -> operation(Put, 4))

  // Policies.

  pure def one(n: int, w: int, r: int): int -> Configuration = Map(1 -> Set({ nodes: 1.to(n), w: w, r: r }))
  pure val SMALL_R: Set[int -> Configuration] = Set(
    one(1, 1, 1), one(2, 2, 1), one(2, 1, 2), one(2, 2, 2), one(3, 2, 2), one(3, 3, 1), one(3, 3, 2), one(4, 3, 2), one(5, 4, 2))
  pure val ANY_R: Set[int -> Configuration] = SMALL_R.union(Set(one(3, 1, 3), one(3, 2, 3), one(4, 2, 3), one(5, 3, 3)))
  pure def moving(before: ReplicaSet, after: ReplicaSet): int -> Configuration =
    Map(1 -> Set(before), 2 -> Set(before, after), 3 -> Set(after))
  pure val MOVES: Set[int -> Configuration] = Set(
    moving({ nodes: Set(1, 2, 3), w: 2, r: 2 }, { nodes: Set(1, 2, 4), w: 2, r: 2 }),
    moving({ nodes: Set(1, 2), w: 2, r: 1 }, { nodes: Set(1, 2, 3), w: 2, r: 2 }),
    moving({ nodes: Set(1, 2, 3), w: 2, r: 2 }, { nodes: Set(1, 2, 3), w: 3, r: 1 }),
    moving({ nodes: Set(1, 2, 3), w: 3, r: 3 }, { nodes: Set(1, 2, 3), w: 2, r: 2 }),
    moving({ nodes: Set(1, 2, 3), w: 3, r: 1 }, { nodes: Set(1, 2, 3), w: 1, r: 3 }),
    moving({ nodes: Set(1), w: 1, r: 1 }, { nodes: Set(2), w: 1, r: 1 }))

  /// Node 3 dies permanently and node 4 replaces it (P18). This covers every W and R of three and of four replicas with which one
  /// death cannot hide a value.
  pure def replacing(before: ReplicaSet, after: ReplicaSet): int -> Configuration =
    Map(1 -> Set(before), 2 -> Set(survivorsOf(before, Set(3)), after), 3 -> Set(after))
  pure val REPLACEMENTS: Set[int -> Configuration] = Set(
    replacing({ nodes: Set(1, 2, 3), w: 2, r: 2 }, { nodes: Set(1, 2, 4), w: 2, r: 2 }),
    replacing({ nodes: Set(1, 2, 3), w: 3, r: 1 }, { nodes: Set(1, 2, 4), w: 3, r: 1 }),
    replacing({ nodes: Set(1, 2, 3), w: 3, r: 2 }, { nodes: Set(1, 2, 4), w: 2, r: 2 }),
    replacing({ nodes: Set(1, 2, 3, 5), w: 3, r: 2 }, { nodes: Set(1, 2, 4), w: 2, r: 2 }))

  /// Nodes 3 and 4 of four die at once, as the default layout allows. Nodes 5 and 7 replace them, because 6 is NEW_RUN.
  pure val FOUR: ReplicaSet = { nodes: Set(1, 2, 3, 4), w: 3, r: 2 }
  pure val TWO_REPLACED: int -> Configuration = {
    val after = { ...FOUR, nodes: Set(1, 2, 5, 7) }
    Map(1 -> Set(FOUR), 2 -> Set(survivorsOf(FOUR, Set(3, 4)), after), 3 -> Set(after))
  }

  /// Node 1 comes back as another incarnation (P35). With R = 1 or R = N, the others cannot shut out the old incarnation.
  pure def returning(n: int, w: int, r: int): int -> Configuration = Map(
    1 -> Set({ nodes: 1.to(n), w: w, r: r }), 3 -> Set({ nodes: 2.to(n).union(Set(NEW_RUN)), w: w, r: r }))
  pure val RETURNS: Set[int -> Configuration] = Set(
    returning(3, 2, 2), returning(3, 3, 2), returning(4, 3, 2), returning(4, 2, 3), returning(5, 3, 3), returning(5, 4, 2))

  pure val SOUND: Rules = {
    configurations: one(3, 2, 2), erase: false, window: 2, attemptsMax: 2, countersMax: 40, crashesMax: 2,
    fold: false, ahead: false, carry: false, dead: Set(), backups: false, planted: ""
  }
  pure val FOLDED: Rules = { ...SOUND, fold: true }
  pure val CARRIED: Rules = { ...SOUND, carry: true }

  /// Most of the new set has never heard of the file.
  pure val FAR: int -> Configuration =
    moving({ nodes: Set(1, 2, 3), w: 2, r: 2 }, { nodes: Set(1, 4, 5), w: 2, r: 2 })

  // Initial states with a history.

  /// `nodes` hold `value`, chosen at the ballot (1, counter, 1). The client of its last operation was told.
  pure def standingAt(t: State, counter: int, value: Head, nodes: Set[Node]): State = {
    val b = ballot(1, counter, 1)
    {
      ...t,
      replicas: t.replicas.keys().mapBy(n => {
        val replica = t.replicas.get(n)
        if (nodes.contains(n)) { ...learn(replica, { ...replica, accepted: b, head: value }), everPromised: b } else replica
      }),
      accepts: t.accepts.union(Set({ ballot: b, head: value, marked: false, base: ABSENT, forgotten: 0, next: ABSENT })),
      hints: t.hints.union(Set(b)),
      votes: t.votes.put(b, { head: value, by: nodes }),
      final: t.final.put(b, value.log),
      told: value.log, acknowledged: value.log
    }
  }
  /// As above, at all replicas of the first configuration.
  pure def standing(t: State, value: Head): State = standingAt(t, 1, value, nodesOf(t.rules.configurations.get(1)))
  pure def entry(op: Op, applied: bool): Outcome = { op: op, stamp: op, applied: applied }
  pure val LIVE: Head = { log: [1], version: 1, tombstone: false, window: Set(entry(1, true)), forgotten: 0 }
  pure val DELETED: Head = { log: [1, 2], version: 2, tombstone: true, window: Set(entry(1, true), entry(2, true)), forgotten: 0 }
  /// A first attempt was sent, and its client does not know the outcome.
  pure def unheard(kind: Kind, stamp: int): Operation = { ...operation(kind, stamp), last: 1, open: 1, sent: 1 }

  /// The first attempt of `op` waits at node `n`, which has not begun it.
  pure def atWork(n: Node, op: Op, t: State): State = withCoordinator(t, n, { ...FREE, op: op, attempt: 1 })

  /// The tombstone `value` was erased at all replicas.
  pure def gone(t: State, value: Head): State = {
    val before = standing(t, value)
    { ...before, replicas: before.replicas.keys().mapBy(n => {
        val replica = before.replicas.get(n)
        if (replica.configuration == 0) replica else erased(replica, t.rules.planted)
      }) }
  }

  /// Node `n` proposed `op`, which no replica has taken yet, and crashed.
  pure def crashed(n: Node, op: Op, t: State): State = {
    val value: Head = { log: [op], version: 1, tombstone: false, window: Set(entry(op, true)), forgotten: 0 }
    {
      ...withReplica(t, n, restart(underCeiling(t.replicas.get(n), 1), false, t.rules.planted)),
      accepts: Set({ ballot: ballot(1, 1, n), head: value, marked: false, base: ABSENT, forgotten: 0, next: ABSENT })
    }
  }

  /// Begins with nothing, or with a tombstone whose operations were not all answered.
  action beginErasing(rules: Rules): bool = any {
    s' = begin(rules, DELETING),
    s' = standing(begin(rules, Map(1 -> unheard(Put, 1), 3 -> operation(Put, 3), 4 -> operation(Remove, 4))), DELETED)
  }

  // Sound rules.

  action init = { nondet c = ANY_R.oneOf() s' = begin({ ...SOUND, configurations: c }, MIXED) }
  action initFolded = { nondet c = SMALL_R.oneOf() s' = begin({ ...FOLDED, configurations: c }, MIXED) }
  action initAhead = { nondet c = SMALL_R.oneOf() s' = begin({ ...FOLDED, ahead: true, configurations: c }, MIXED) }
  action initCarried = { nondet c = ANY_R.oneOf() s' = begin({ ...CARRIED, configurations: c }, MIXED) }
  action initBoth = { nondet c = SMALL_R.oneOf() s' = begin({ ...FOLDED, ahead: true, carry: true, configurations: c }, MIXED) }
  action initMoving = { nondet c = MOVES.oneOf() s' = begin({ ...SOUND, configurations: c }, MIXED) }
  action initMovingFolded = {
    nondet c = MOVES.oneOf()
    s' = begin({ ...FOLDED, ahead: true, carry: true, configurations: c }, MIXED)
  }
  action initErasing = beginErasing({ ...SOUND, erase: true })
  action initErasingFolded = beginErasing({ ...FOLDED, ahead: true, carry: true, erase: true })
  action initErasingMoving = beginErasing({ ...SOUND, erase: true, configurations: FAR })
  action initErasingMovingFolded = beginErasing({ ...FOLDED, erase: true, configurations: FAR })
  action initDead = { nondet c = REPLACEMENTS.oneOf() s' = begin({ ...SOUND, dead: Set(3), configurations: c }, MIXED) }
  action initDeadFolded = {
    nondet c = REPLACEMENTS.oneOf()
    s' = begin({ ...FOLDED, ahead: true, carry: true, dead: Set(3), configurations: c }, MIXED)
  }
  action initTwoDead = s' = begin({ ...FOLDED, dead: Set(3, 4), configurations: TWO_REPLACED }, MIXED)
  action initEntering = { nondet c = RETURNS.oneOf() s' = begin({ ...SOUND, configurations: c }, MIXED) }
  action initEnteringFolded = {
    nondet c = RETURNS.oneOf()
    s' = begin({ ...FOLDED, ahead: true, carry: true, configurations: c }, MIXED)
  }
  action initBackups = { nondet c = ANY_R.oneOf() s' = begin({ ...SOUND, backups: true, configurations: c }, MIXED) }
  action initBackupsErasing = beginErasing({ ...FOLDED, ahead: true, carry: true, erase: true, backups: true })
  action initBackupsMoving = { nondet c = MOVES.oneOf() s' = begin({ ...SOUND, backups: true, configurations: c }, MIXED) }
  action initErasingDead = {
    nondet c = REPLACEMENTS.oneOf()
    beginErasing({ ...SOUND, erase: true, dead: Set(3), configurations: c })
  }
  /// Node 3 has never received the file.
  action initErasingAbsent =
    s' = standingAt(begin({ ...SOUND, erase: true }, Map(1 -> unheard(Put, 1), 3 -> operation(Put, 3))), 2, DELETED, Set(1, 2))
  action initErasingAbsentMoving = s' = standingAt(begin({ ...SOUND, erase: true, configurations: FAR },
    Map(1 -> unheard(Put, 1), 3 -> operation(Put, 3))), 2, DELETED, Set(1, 2))
  action initSmallWindow = s' = begin({ ...FOLDED, window: 1, attemptsMax: 3 }, MIXED)
  /// With R = 1, the coordinator's own promise is a complete phase 1, so the accept need not be marked.
  action initUnmarkedR1 = {
    nondet c = Set(one(1, 1, 1), one(2, 2, 1), one(3, 3, 1)).oneOf()
    s' = begin({ ...FOLDED, planted: "fold-unmarked", configurations: c }, MIXED)
  }

  // Weakened rules. Each run begins close to the state in which the weakness shows, so that it is found quickly.

  pure def weak(planted: str, rules: Rules): Rules = { ...rules, planted: planted }

  action initHomeFirst = s' = begin(weak("home-first", FOLDED), MIXED)
  action initBaseUnchecked = s' = begin(weak("base-unchecked", FOLDED), MIXED)
  action initFoldOnUnchosen = s' = begin(weak("fold-on-unchosen", FOLDED), MIXED)
  action initFoldUnmarked = s' = begin(weak("fold-unmarked", FOLDED), MIXED)
  action initRefusedBallotAgain = s' = begin(weak("refused-ballot-again", FOLDED), MIXED)
  action initFoldWhileJoint = {
    nondet c = MOVES.oneOf()
    s' = begin(weak("fold-while-joint", { ...FOLDED, configurations: c }), MIXED)
  }
  action initNextAboveCeiling = s' = begin(weak("next-above-ceiling", { ...CARRIED, configurations: one(3, 3, 1) }), MIXED)
  action initNextUsedTwice = s' = begin(weak("next-used-twice", { ...CARRIED, configurations: one(1, 1, 1) }), MIXED)
  action initNoCeiling = s' = begin(weak("no-ceiling", SOUND), MIXED)
  action initBallotReuse = s' = atWork(3, 2, crashed(3, 1, begin(weak("ballot-reuse", { ...SOUND, configurations: one(3, 3, 1) }),
    Map(2 -> unheard(Put, 2)))))
  action initAcceptBelowPromise = s' = begin(weak("accept-below-promise", SOUND), MIXED)
  action initAckBeforeFsync = s' = begin(weak("ack-before-fsync", SOUND), MIXED)
  action initEvictWithoutFloor = s' = begin(weak("evict-without-floor", SOUND), MIXED)
  action initWipedKeepsIdentity = s' = begin(weak("wiped-keeps-identity", SOUND), MIXED)
  action initAcceptsUncounted = s' = begin(weak("accepts-uncounted", { ...SOUND, backups: true }), MIXED)
  action initCeilingUncounted = s' = begin(weak("ceiling-uncounted", { ...SOUND, backups: true }), MIXED)
  action initMapUncounted = {
    nondet c = MOVES.oneOf()
    val t = begin(weak("map-uncounted", { ...SOUND, backups: true, configurations: c }), MIXED)
    s' = { ...t, saved: t.replicas }
  }
  action initReadWithoutSettle = s' = begin(weak("read-without-settle", SOUND), MIXED)
  action initSupersedesUnsettled = s' = begin(weak("supersedes-unsettled", SOUND), MIXED)
  action initChosenBeforeW = s' = begin(weak("chosen-before-w", SOUND), MIXED)
  action initQuorumsApart = s' = begin({ ...SOUND, configurations: one(3, 2, 1) }, MIXED)
  action initRefusalFromOwnHead = s' = standing(begin(weak("refusal-from-own-head", SOUND),
    Map(2 -> operation(Remove, 2), 3 -> operation(Create, 3))), LIVE)
  action initRefusalUnrecorded = s' = atWork(3, 2, standing(begin(weak("refusal-unrecorded", SOUND),
    Map(2 -> unheard(Create, 2), 3 -> operation(Remove, 3))), LIVE))
  action initForgetsQuietly = s' = standing(begin(weak("forgets-quietly", { ...SOUND, window: 1 }),
    Map(1 -> unheard(Put, 1), 2 -> operation(Put, 2))), LIVE)
  action initCountsOverTheUnion = {
    nondet c = MOVES.oneOf()
    s' = begin(weak("counts-over-the-union", { ...SOUND, configurations: c }), MIXED)
  }
  action initNoBarrier = s' = begin(weak("no-barrier", {
    ...SOUND, configurations: moving({ nodes: Set(1, 2, 3), w: 3, r: 1 }, { nodes: Set(1, 2, 4), w: 2, r: 2 }) }), MIXED)
  action initScansOneReplica =
    s' = standingAt(begin(weak("scans-one-replica", { ...SOUND, configurations: FAR }),
      Map(2 -> operation(Put, 2))), 1, LIVE, Set(1, 2))
  /// The put is accepted at 1 and 2, and at 3 when its accept arrives. The delete is accepted at 1 and 2.
  action initAbsentUnraised = s' = standingAt(standingAt(begin(weak("absent-unraised", { ...SOUND, erase: true }),
    Map(3 -> operation(Put, 3))), 1, LIVE, Set(1, 2)), 2, DELETED, Set(1, 2))
  action initDeadLives = {
    nondet c = REPLACEMENTS.oneOf()
    s' = begin(weak("dead-lives", { ...SOUND, dead: Set(3), configurations: c }), MIXED)
  }
  action initNoFence = s' = begin(weak("no-fence", { ...SOUND, configurations: returning(3, 2, 2) }), MIXED)
  action initAsksTooEarly = s' = begin(weak("asks-too-early", { ...SOUND, configurations: returning(3, 2, 2) }), MIXED)
  /// Replicas 2 and 3 took one put. Replica 5 took another, which began later. No other replica gets either.
  action initTakesTheUnsettled = {
    val t = begin(weak("takes-the-unsettled", { ...SOUND, configurations: returning(5, 3, 3) }),
      Map(1 -> unheard(Put, 1), 2 -> unheard(Put, 2)))
    val first = { ballot: ballot(1, 1, 2), head: LIVE, marked: false, base: ABSENT, forgotten: 0, next: ABSENT }
    val later = { ...first, ballot: ballot(1, 1, 5), head: { ...LIVE, log: [2], window: Set(entry(2, true)) } }
    s' = comesBack(taken(taken(taken(t, 2, first, false), 3, first, false), 5, later, false))
  }
  action initFenceOfOne = s' = begin(weak("fence-of-one", { ...SOUND, configurations: returning(3, 2, 2) }), MIXED)
  action initCopiesNothing = s' = begin(weak("copies-nothing", { ...SOUND, configurations: returning(3, 2, 2) }), MIXED)
  /// A read returned the value that 1 holds and 3 held, while W is all three.
  action initSurvivorsTooFew = {
    val t = begin(weak("survivors-too-few", { ...SOUND, dead: Set(3),
      configurations: replacing({ nodes: Set(1, 2, 3), w: 3, r: 2 }, { nodes: Set(1, 2, 4), w: 2, r: 2 }) }), Map(2 -> operation(Put, 2)))
    s' = { ...standingAt(t, 1, LIVE, Set(1, 3)), acknowledged: [], hints: Set(),
      replicas: standingAt(t, 1, LIVE, Set(1, 3)).replicas.keys().mapBy(n =>
        { ...standingAt(t, 1, LIVE, Set(1, 3)).replicas.get(n), chosen: false }) }
  }
  /// Node 3 has never received the delete.
  action initErasesOnOneWord = s' = { ...standingAt(standing(begin(weak("erases-on-one-word", { ...SOUND, erase: true }),
    Map(3 -> operation(Create, 3))), LIVE), 2, DELETED, Set(1, 2)), accepts: Set() }
  action initNoEraseFloor = s' = standing(begin(weak("no-erase-floor", { ...SOUND, erase: true }),
    Map(3 -> operation(Put, 3))), DELETED)
  action initTakesTheErasedBallot = s' = standing(begin(weak("takes-the-erased-ballot", { ...SOUND, erase: true }),
    Map(3 -> operation(Put, 3))), DELETED)
  action initLearnsTheErased = s' = standing(begin(weak("learns-the-erased", { ...SOUND, erase: true }),
    Map(3 -> operation(Put, 3))), DELETED)
  action initEraseForgetsNothing = s' = gone(begin(weak("erase-forgets-nothing", { ...SOUND, erase: true }),
    Map(1 -> unheard(Put, 1))), DELETED)
  action initMovesWithoutMemory = s' = gone(begin(weak("moves-without-memory", { ...SOUND, erase: true, configurations: FAR }),
    Map(1 -> unheard(Put, 1))), DELETED)
  action initFoldForgets = s' = gone(begin(weak("fold-forgets", { ...FOLDED, erase: true, configurations: FAR }),
    Map(1 -> unheard(Put, 1))), DELETED)
}
