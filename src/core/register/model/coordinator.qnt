/// The coordinator: phase 1 in full, folded (P24) or promised before (P7); settling (P6); the decision (P8, P12, P13); and phase
/// 2 (src/datanode/coordinator/file-change.ts, src/core/register/proposer.ts).
module coordinator {
  import words.* from "./words"
  import head.* from "./head"
  import checks.* from "./checks"
  import acceptor.* from "./acceptor"

  pure def withReplica(s: State, n: Node, replica: Replica): State = { ...s, replicas: s.replicas.set(n, replica) }
  pure def withCoordinator(s: State, n: Node, c: Coordinator): State = { ...s, coordinators: s.coordinators.set(n, c) }
  pure def setsOf(s: State, b: Ballot): Configuration = s.rules.configurations.get(configurationOf(b))

  pure val FREE: Coordinator = {
    phase: Idle, op: NO_OP, attempt: 0, proposed: false, mustSee: 0, ballot: ABSENT, answers: Map(),
    head: NO_HEAD, settling: false, marked: false, acks: Set(), next: ABSENT, ready: ABSENT, readyHead: NO_HEAD,
    known: ABSENT, knownHead: NO_HEAD
  }

  /// P10: a count must be reached in every set of the configuration, never over their union.
  pure def counted(rules: Rules, sets: Configuration, nodes: Set[Node], need: (ReplicaSet) => int): bool =
    if (rules.planted == "counts-over-the-union")
      sets.exists(group => nodesOf(sets).intersect(nodes).size() >= need(group))
    else reaches(sets, nodes, need)

  // Answers to clients.

  pure def conclude(s: State, op: Op, answer: Answer): State =
    if (s.operations.get(op).answer != Pending) s
    else {
      val t = { ...s, operations: s.operations.setBy(op, o => { ...o, answer: answer }) }
      blame(t, answer != Applied and answer != Unknown and s.final.keys().exists(f => holds(s.final.get(f), op)),
        "P13 applied, and the client is told it is not")
    }

  /// An attempt has ended and can have no effect any more, as if it was never made.
  pure def endDefinitely(s: State, op: Op): State =
    if (op == SETTLE) s else { ...s, operations: s.operations.setBy(op, o => { ...o, open: o.open - 1 }) }

  pure def answerApplied(s: State, c: Coordinator, log: List[Op]): State = {
    val t = conclude(tell(s, log, c.mustSee, "I4 an answer is older than what was known"), c.op, Applied)
    { ...t, acknowledged: if (log.length() > t.acknowledged.length()) log else t.acknowledged }
  }

  /// A refusal of a first attempt is final only while no other attempt may still apply the operation.
  pure def answerRefused(s: State, c: Coordinator, log: List[Op], recorded: bool): State = {
    val t = tell(s, log, c.mustSee, "P8 a refusal from a head that was superseded")
    val u = if (recorded) t else endDefinitely(t, c.op)
    if (recorded or c.attempt > 1 or u.operations.get(c.op).open == 0) conclude(u, c.op, Refused) else u
  }

  pure def finish(s: State, n: Node): State =
    withCoordinator(s, n, {
      ...s.coordinators.get(n), phase: Idle, op: NO_OP, attempt: 0, proposed: false, mustSee: 0, ballot: ABSENT, answers: Map(),
      head: NO_HEAD, settling: false, marked: false, acks: Set(), next: ABSENT
    })

  /// The coordinator pauses between two tries of its operation.
  pure def pause(s: State, n: Node): State =
    withCoordinator(s, n, { ...s.coordinators.get(n), phase: Idle, ballot: ABSENT, answers: Map(), acks: Set(), marked: false })

  // Ballots and proposals.

  /// A new ballot of this coordinator, never used before (P3).
  pure def freshBallot(s: State, n: Node): Ballot =
    ballot(s.replicas.get(n).configuration, s.replicas.get(n).counter + 1, n)
  pure def issue(s: State, n: Node): State = withReplica(s, n, underCeiling(s.replicas.get(n), s.replicas.get(n).counter + 1))

  /// `base`: the mark of P24, or NO_BASE for an accept that is based on R promises.
  pure val NO_BASE: Shown = { ballot: ABSENT, head: NO_HEAD, chosen: false }

  pure def propose(s: State, n: Node, b: Ballot, value: Head, settling: bool, marked: bool, base: Shown): State = {
    val later = if (s.rules.carry) freshBallot(s, n) else ABSENT
    val t = if (s.rules.carry) issue(s, n) else s
    val msg = { ballot: b, head: value, marked: marked, base: base.ballot, forgotten: base.head.forgotten, next: later }
    val c = t.coordinators.get(n)
    withCoordinator(
      blame({ ...t, accepts: t.accepts.union(Set(msg)) },
        t.accepts.exists(a => a.ballot == b and a.head != value), "I3 two values at one ballot"),
      n, {
        ...c, phase: Accepting, ballot: b, head: value, settling: settling, marked: marked, acks: Set(), next: later,
        ready: ABSENT, answers: Map(), proposed: c.proposed or not(settling)
      })
  }

  /// Begins a try with a full phase 1: asks for R promises.
  pure def tryInFull(s: State, n: Node): State = {
    val c = s.coordinators.get(n)
    val again = s.rules.planted == "refused-ballot-again" and c.phase == Accepting and c.marked
    val b = if (again) c.ballot else freshBallot(s, n)
    withCoordinator(if (again) s else issue(s, n), n, {
      ...c, phase: Preparing, ballot: b, answers: Map(), acks: Set(), marked: false, ready: ABSENT
    })
  }

  pure def decisionOf(s: State, c: Coordinator, base: Head): Decision =
    decide(base, c.op, s.operations.get(c.op).kind, s.operations.get(c.op).stamp, s.rules)

  /// What may be proposed on a head without asking other replicas: a change, or a refusal to be recorded. Answering a refusal
  /// takes R answers (P8).
  pure def canCarryOut(s: State, c: Coordinator, base: Head): bool =
    c.op > 0 and (match decisionOf(s, c, base).verdict {
      | Changed => true
      | Rejected => c.attempt > 1 or c.proposed
      | _ => false
    })

  /// P24: the base of a folded accept. This is the head that the coordinator's own replica has accepted, if it is known to be
  /// chosen, or a head that the coordinator saw chosen itself.
  pure def foldBase(s: State, n: Node): Shown = {
    val replica = s.replicas.get(n)
    val c = s.coordinators.get(n)
    if (s.rules.ahead and c.known > replica.accepted) { ballot: c.known, head: c.knownHead, chosen: true } else shown(replica)
  }

  /// P24: folding needs a configuration that is not joint, R of at most 2, and a base that is known to be chosen.
  pure def canFold(s: State, n: Node): bool = {
    val replica = s.replicas.get(n)
    val sets = s.rules.configurations.get(replica.configuration)
    and {
      s.rules.fold,
      sets.size() == 1 or s.rules.planted == "fold-while-joint",
      sets.exists(group => group.nodes.contains(n)) and sets.forall(group => group.r <= 2),
      wouldPromise(replica, freshBallot(s, n)),
      foldBase(s, n).chosen or s.rules.planted == "fold-on-unchosen",
      canCarryOut(s, s.coordinators.get(n), foldBase(s, n).head)
    }
  }

  /// P24: promises a ballot to itself and sends the accept at once, marked with its base.
  pure def tryFolded(s: State, n: Node): State = {
    val b = freshBallot(s, n)
    val base = foldBase(s, n)
    val promised = withReplica(issue(s, n), n, promise(s.replicas.get(n), b))
    val value = decisionOf(s, s.coordinators.get(n), base.head).next
    val marked = s.rules.planted != "fold-unmarked"
    propose(makeFinal(promised, base.ballot, base.head), n, b, value, false, marked, base)
  }

  pure def canUsePromise(s: State, n: Node): bool = {
    val c = s.coordinators.get(n)
    and {
      c.ready != ABSENT,
      configurationOf(c.ready) == s.replicas.get(n).configuration,
      canCarryOut(s, c, c.readyHead)
    }
  }

  /// P7: proposes at the ballot that was promised with the last accept.
  pure def tryPromised(s: State, n: Node): State = {
    val c = s.coordinators.get(n)
    val used = propose(s, n, c.ready, decisionOf(s, c, c.readyHead).next, false, false, NO_BASE)
    if (s.rules.planted == "next-used-twice") withCoordinator(used, n, { ...used.coordinators.get(n), ready: c.ready }) else used
  }

  /// P8 weakened: answers a refusal from the head of its own replica.
  pure def canRefuseAlone(s: State, n: Node): bool = and {
    s.rules.planted == "refusal-from-own-head",
    s.coordinators.get(n).op > 0,
    shown(s.replicas.get(n)).chosen,
    decisionOf(s, s.coordinators.get(n), s.replicas.get(n).head).verdict == Rejected
  }
  pure def refuseAlone(s: State, n: Node): State =
    finish(answerRefused(s, s.coordinators.get(n), s.replicas.get(n).head.log, false), n)

  // Phase 1.

  /// A change of configuration learns what is remembered of an absent file. The new replicas must be told again.
  pure def withMemory(s: State, value: Head): State =
    if (value.log.length() <= s.move.memory.log.length()) s else { ...s, move: { ...s.move, memory: value, told: Set() } }

  /// Selects the answer with the highest ballot. Among absent answers, it selects the one with the newest forgotten stamp (P14).
  pure def highest(answers: Node -> Shown): Shown =
    answers.keys().fold({ ballot: ABSENT, head: NO_HEAD, chosen: true }, (best, r) => {
      val a = answers.get(r)
      if (a.ballot > best.ballot or a.ballot == best.ballot and a.head.log.length() > best.head.log.length()) a else best
    })

  pure def decideAt(s: State, n: Node, shown: Shown): State = {
    val c = s.coordinators.get(n)
    val t = makeFinal(s, shown.ballot, shown.head)
    if (c.op == RESCAN) finish(withMemory({ ...t, move: { ...t.move, done: true } }, shown.head), n)
    else if (c.op == SETTLE) finish(tell(t, shown.head.log, c.mustSee, "I4 a settled read is older than what was known"), n)
    else {
      val decision = decisionOf(t, c, shown.head)
      val repeated = c.attempt > 1 or c.proposed
      match decision.verdict {
        | Recorded => finish(
            if (decision.applied) answerApplied(t, c, shown.head.log) else answerRefused(t, c, shown.head.log, true), n)
        | Stale => finish(if (repeated) conclude(t, c.op, Unknown) else endDefinitely(t, c.op), n)
        | Rejected =>
            if (repeated and t.rules.planted != "refusal-unrecorded")
              propose(t, n, c.ballot, decision.next, false, false, NO_BASE)
            else finish(answerRefused(t, c, shown.head.log, false), n)
        | Changed => propose(t, n, c.ballot, decision.next, false, false, NO_BASE)
      }
    }
  }

  /// Replica `r` promises. If `heard`, the answer arrives. With R answers of every set, the highest accepted head is settled or
  /// built on.
  pure def prepared(s: State, n: Node, r: Node, heard: bool): State = {
    val c = s.coordinators.get(n)
    val t = withReplica(s, r, promise(s.replicas.get(r), c.ballot))
    if (not(heard)) t
    else {
      val answers = c.answers.put(r, shown(s.replicas.get(r)))
      val sets = setsOf(s, c.ballot)
      val u = withCoordinator(t, n, { ...c, answers: answers })
      if (not(counted(s.rules, sets, answers.keys(), readNeed))) u
      else {
        val best = highest(answers)
        val holders = answers.keys().filter(a => answers.get(a).ballot == best.ballot)
        val known = c.op != RESCAN and (holders.exists(a => answers.get(a).chosen) or counted(s.rules, sets, holders, writeNeed))
          or s.rules.planted == "supersedes-unsettled" // P6
        if (known or best.ballot == ABSENT) decideAt(u, n, best) else propose(u, n, c.ballot, best.head, true, false, NO_BASE)
      }
    }
  }

  // Phase 2.

  /// The coordinator has W accepts, so the value is chosen.
  pure def chosenAt(s: State, n: Node): State = {
    val c = s.coordinators.get(n)
    val t = withCoordinator({ ...s, hints: s.hints.union(Set(c.ballot)) }, n, { ...c, 
      ready: c.next, readyHead: c.head,
      known: max(c.known, c.ballot), knownHead: if (c.ballot > c.known) c.head else c.knownHead
    })
    if (c.op == RESCAN) finish({ ...t, move: { ...t.move, done: true } }, n)
    else if (c.settling and c.op != SETTLE) pause(t, n) // the new head follows at the next ballot (P6)
    else if (c.op == SETTLE) finish(tell(t, c.head.log, c.mustSee, "I4 a settled read is older than what was known"), n)
    else {
      val applied = c.head.log[c.head.log.length() - 1] > 0
      finish(if (applied) answerApplied(t, c, c.head.log) else answerRefused(t, c, c.head.log, true), n)
    }
  }

  /// Whether the coordinator's own replica may take its marked accept. It may after another replica has taken it, because the two
  /// are then R promises (P24). With R = 1, its own promise is a complete phase 1.
  pure def homeMayApply(s: State, msg: Accept): bool = {
    val c = s.coordinators.get(nodeOf(msg.ballot))
    and {
      c.phase == Accepting,
      c.ballot == msg.ballot,
      c.acks.size() > 0 or setsOf(s, msg.ballot).forall(group => group.r == 1)
    }
  }

  pure def canTake(s: State, r: Node, msg: Accept): bool = and {
    nodesOf(setsOf(s, msg.ballot)).contains(r),
    takes(s.replicas.get(r), r, msg, s.rules.planted),
    not(msg.marked) or nodeOf(msg.ballot) != r or homeMayApply(s, msg) or s.rules.planted == "home-first"
  }

  /// Replica `r` takes an accept. If `heard`, the answer arrives.
  pure def taken(s: State, r: Node, msg: Accept, heard: bool): State = {
    val t = withReplica(vote(s, r, msg.ballot, msg.head), r, accept(s.replicas.get(r), msg, s.rules.planted))
    val n = nodeOf(msg.ballot)
    val c = s.coordinators.get(n)
    if (not(heard) or c.phase != Accepting or c.ballot != msg.ballot or c.head != msg.head) t
    else {
      val acks = c.acks.union(Set(r))
      val u = withCoordinator(t, n, { ...c, acks: acks })
      if (counted(s.rules, setsOf(s, msg.ballot), acks, writeNeed) or s.rules.planted == "chosen-before-w") chosenAt(u, n) else u
    }
  }

  /// The operation times out. If nothing was proposed, it certainly failed, and the client is told so if the answer arrives.
  pure def giveUp(s: State, n: Node, heard: bool): State = {
    val c = s.coordinators.get(n)
    finish(if (heard and not(c.proposed) and c.op > 0) endDefinitely(s, c.op) else s, n)
  }
}
