/// The register protocol as a state machine.
module register {
  import words.* from "./words"
  import checks.* from "./checks"
  import acceptor.* from "./acceptor"
  import coordinator.* from "./coordinator"
  import reader.* from "./reader"
  import configurations.* from "./configurations"
  import entering.* from "./entering"
  import lineage.* from "./lineage"
  import erasing.* from "./erasing"

  var s: State

  pure def free(st: State): Set[Node] =
    st.coordinators.keys().filter(n => st.coordinators.get(n).op == NO_OP and st.replicas.get(n).configuration > 0)
  pure def busy(st: State): Set[Node] = st.coordinators.keys().filter(n => st.coordinators.get(n).op != NO_OP)
  pure def hasRoom(st: State, n: Node): bool = st.replicas.get(n).counter + 2 < st.rules.countersMax

  /// A client sends an operation to a coordinator, for the first time or because an earlier attempt is not answered.
  action send = {
    nondet n = free(s).oneOf()
    nondet op = s.operations.keys().filter(o =>
      s.operations.get(o).answer == Pending and s.operations.get(o).sent < s.rules.attemptsMax).oneOf()
    val o = s.operations.get(op)
    val number = if (o.open == 0) 1 else o.last + 1
    val mustSee = if (o.sent == 0) s.told.length() else o.mustSee
    s' = withCoordinator(
      { ...s, operations: s.operations.set(op, { ...o, last: number, open: o.open + 1, sent: o.sent + 1, mustSee: mustSee }) },
      n, { ...s.coordinators.get(n), op: op, attempt: number, mustSee: mustSee, proposed: false })
  }

  action askToSettle = {
    nondet n = free(s).oneOf()
    s' = withCoordinator(s, n, { ...s.coordinators.get(n), op: SETTLE, attempt: 1, mustSee: s.told.length(), proposed: false })
  }

  action tryFrom(nodes: Set[Node]): bool = {
    nondet n = nodes.filter(m => hasRoom(s, m)).oneOf()
    any {
      s' = tryInFull(s, n),
      all { canFold(s, n), s' = tryFolded(s, n) },
      all { canUsePromise(s, n), s' = tryPromised(s, n) },
      all { canRefuseAlone(s, n), s' = refuseAlone(s, n) }
    }
  }

  action beginTry = tryFrom(busy(s).filter(n => s.coordinators.get(n).phase == Idle))
  /// The last try was refused or is not answered.
  action tryAgain = tryFrom(busy(s).filter(n => s.coordinators.get(n).phase != Idle))

  action answerPrepare = {
    nondet n = busy(s).filter(m => s.coordinators.get(m).phase == Preparing).oneOf()
    val c = s.coordinators.get(n)
    nondet r = nodesOf(setsOf(s, c.ballot)).filter(m =>
      not(c.answers.keys().contains(m)) and wouldPromise(s.replicas.get(m), c.ballot)).oneOf()
    nondet heard = Set(1, 2, 3, 4).oneOf()
    s' = prepared(s, n, r, heard > 1)
  }

  action takeAccept = {
    nondet todo = tuples(s.replicas.keys(), s.accepts).filter(((r, msg)) =>
      s.replicas.get(r).accepted != msg.ballot and canTake(s, r, msg)).oneOf()
    nondet heard = Set(1, 2, 3, 4).oneOf()
    s' = taken(s, todo._1, todo._2, heard > 1)
  }

  action hearHint = {
    nondet r = s.replicas.keys().filter(m =>
      not(s.replicas.get(m).chosen) and s.hints.contains(s.replicas.get(m).accepted)).oneOf()
    s' = withReplica(s, r, { ...s.replicas.get(r), chosen: true })
  }

  /// Catching up: a replica learns a value that a peer knows to be chosen.
  action catchUp = {
    nondet from = s.replicas.keys().filter(m => s.replicas.get(m).chosen).oneOf()
    nondet r = s.replicas.keys().filter(m =>
      s.replicas.get(m).accepted < s.replicas.get(from).accepted
        and (s.replicas.get(m).eraseFloor < s.replicas.get(from).accepted or s.rules.planted == "learns-the-erased")
        and s.replicas.get(m).configuration == s.replicas.get(from).configuration).oneOf()
    s' = blame(withReplica(s, r, learn(s.replicas.get(r), s.replicas.get(from))),
      s.replicas.get(from).accepted <= s.replicas.get(r).everErased, "I9 an erased ballot came back")
  }

  pure def restarted(st: State, n: Node, keepsMark: bool): Replica =
    if (st.rules.planted == "wiped-keeps-identity") newReplica(st.replicas.get(n).configuration)
    else restart(st.replicas.get(n), keepsMark, st.rules.planted)

  action crash = all {
    s.crashes < s.rules.crashesMax,
    nondet n = s.replicas.keys().oneOf()
    nondet keepsMark = Set(false, true).oneOf()
    s' = withCoordinator(
      { ...withReplica(s, n, restarted(s, n, keepsMark)), crashes: s.crashes + 1 }, n, FREE)
  }

  action saveDisk = {
    nondet n = s.replicas.keys().oneOf()
    s' = { ...s, saved: s.saved.put(n, s.replicas.get(n)) }
  }

  action putDiskBack = {
    nondet n = s.saved.keys().filter(m =>
      s.saved.get(m) != s.replicas.get(m) and hasSameCount(s.saved.get(m), s.replicas.get(m), s.rules.planted)).oneOf()
    val started = fromSaved(s.saved.get(n), s.replicas.get(n), s.rules.planted)
    s' = withCoordinator({ ...withReplica(s, n, started), putBack: s.putBack + 1 }, n, FREE)
  }

  action evictPromise = {
    nondet r = s.replicas.keys().filter(m => s.replicas.get(m).promise > s.replicas.get(m).accepted).oneOf()
    s' = withReplica(s, r, evict(s.replicas.get(r), s.rules.planted))
  }

  action timeOut = {
    nondet n = busy(s).oneOf()
    nondet heard = Set(false, true).oneOf()
    s' = giveUp(s, n, heard)
  }

  action clientStops = {
    nondet op = s.operations.keys().filter(o => {
      val it = s.operations.get(o)
      it.answer == Pending and it.sent > 0 and it.open == 0
    }).oneOf()
    s' = conclude(s, op, Nothing)
  }

  action read = {
    if (s.reading.active) {
      nondet r = s.replicas.keys().filter(m =>
        not(s.reading.answers.keys().contains(m)) and s.replicas.get(m).configuration == s.reading.configuration).oneOf()
      s' = readAnswer(s, r)
    } else {
      nondet configuration = s.replicas.keys().map(m => s.replicas.get(m).configuration).exclude(Set(0, DEAD)).oneOf()
      s' = beginReading(s, configuration)
    }
  }

  // Changing the replicas.

  action issueMap = all {
    s.rules.configurations.keys().contains(s.move.issued + 1),
    if (s.move.issued == 1) areDead(s) else mayFinish(s),
    s' = { ...s, move: { ...s.move, issued: s.move.issued + 1 } }
  }

  action adoptMap = {
    nondet n = s.replicas.keys().filter(m =>
      s.replicas.get(m).configuration < s.move.issued and s.replicas.get(m).configuration != DEAD
        and (m != NEW_RUN or mayEnter(s))
        and nodesOf(s.rules.configurations.get(s.move.issued)).contains(m)).oneOf()
    s' = adopt(s, n)
  }

  action die = all {
    s.rules.planted != "dead-lives",
    nondet n = s.rules.dead.filter(m => s.replicas.get(m).configuration == 1).oneOf()
    s' = dies(s, n)
  }

  action scanReplica = all {
    s.move.issued == 2,
    barrier(s),
    nondet n = oldSet(s).nodes.exclude(s.move.scanned).filter(m => s.replicas.get(m).configuration >= 2).oneOf()
    s' = scan(s, n)
  }

  action rescan = all {
    s.move.issued == 2,
    s.move.present,
    not(s.move.done),
    nondet n = free(s).filter(m => s.replicas.get(m).configuration == 2).oneOf()
    s' = withCoordinator(s, n, { ...s.coordinators.get(n), op: RESCAN, attempt: 1, mustSee: 0, proposed: false })
  }

  action carryMemory = all {
    s.move.issued == 2,
    s.move.memory.log != [],
    nondet n = nodesOf(s.rules.configurations.get(3)).exclude(s.move.told).filter(m =>
      s.replicas.get(m).configuration >= 2).oneOf()
    s' = { ...s,
      replicas: s.replicas.setBy(n, replica => remembers(replica, s.move.memory)),
      move: { ...s.move, told: s.move.told.union(Set(n)) } }
  }

  action comeBack = all {
    s.move.issued == 1,
    s.replicas.keys().contains(NEW_RUN),
    s' = comesBack(s)
  }

  action copyHeld = all {
    isEntering(s),
    nondet n = nodesOf(s.rules.configurations.get(3)).exclude(s.move.scanned.union(Set(NEW_RUN))).filter(m =>
      mayCopyHeld(s, m)).oneOf()
    s' = takesOver(s, n)
  }

  // Erasing.

  action findTombstone = all {
    s.erasing.ballot == ABSENT,
    nondet n = s.replicas.keys().filter(m => {
      val replica = s.replicas.get(m)
      replica.accepted != ABSENT and replica.head.tombstone and replica.head.version > 0
    }).oneOf()
    s' = begins(s, s.replicas.get(n).accepted)
  }

  action confirmTombstone = {
    nondet n = s.replicas.keys().exclude(s.erasing.holders).filter(m =>
      s.erasing.ballot != ABSENT and s.replicas.get(m).accepted == s.erasing.ballot).oneOf()
    s' = confirms(s, n)
  }

  action raiseAbsent = {
    nondet n = s.replicas.keys().exclude(s.erasing.holders).filter(m => mayRaise(s, m)).oneOf()
    val t = s.erasing.ballot
    s' = confirms(withReplica(s, n, raised(s.replicas.get(n), t, s.votes.get(t).head, s.rules.planted)), n)
  }

  action eraseTombstone = {
    nondet n = s.replicas.keys().filter(m => mayErase(s, m)).oneOf()
    s' = withReplica(s, n, erased(s.replicas.get(n), s.rules.planted))
  }

  action stopErasing = all { s.erasing.ballot != ABSENT, s' = { ...s, erasing: NOT_ERASING } }

  // Listing an alternative several times makes it more likely, which helps runs to make progress.

  action write = any {
    send, send, beginTry, beginTry, beginTry, tryAgain, answerPrepare, answerPrepare, answerPrepare,
    takeAccept, takeAccept, takeAccept, takeAccept, hearHint
  }

  action disturb = any { catchUp, crash, evictPromise, timeOut, clientStops }

  action change = any { issueMap, adoptMap, adoptMap, scanReplica, rescan, carryMemory, die, comeBack, copyHeld }

  action erase = any {
    findTombstone, confirmTombstone, confirmTombstone, confirmTombstone, raiseAbsent, eraseTombstone, eraseTombstone, stopErasing
  }

  action step = any {
    write, write, write, write, disturb, read, askToSettle,
    all { s.rules.configurations.keys().size() > 1, change },
    all { s.rules.erase, erase },
    all { s.rules.backups, any { saveDisk, putDiskBack } }
  }

  /// For runs with only writes and erasing.
  action stepWriting = any { write, write, write, all { s.rules.erase, erase } }

  /// For runs about the effects of crashes and time-outs.
  action stepDisturbed = any { write, write, write, crash, timeOut }

  /// For runs about what a change of configuration carries over. The change comes first.
  action stepMoving = any { change, all { s.move.issued == 3, write } }

  /// For runs about disks that are put back after a change of configuration.
  action stepMovingSaved = any { change, all { s.move.issued == 3, any { write, write, putDiskBack } } }

  /// I5: every acknowledged put is in the history at W replicas. Once the new set stands alone, its W count, even if replicas of
  /// the old set are dead.
  pure def acknowledgedIsKept(st: State): bool = {
    val keepers = st.replicas.keys().filter(r => isPrefix(st.acknowledged, st.replicas.get(r).diskHead.log))
    val live = st.rules.configurations.keys().filter(k => st.move.issued < 3 or isEntering(st) or k == 3)
    live.exists(k => reaches(st.rules.configurations.get(k), keepers, writeNeed))
  }

  val safe = and { s.broken == Set(), acknowledgedIsKept(s), oldIsClosed(s) }

  /// The broken rules, by number and name.
  val brokenRules = s.broken
    .union(if (acknowledgedIsKept(s)) Set() else Set("I5 an acknowledged change is not at W replicas"))
    .union(if (oldIsClosed(s)) Set() else Set("I8 a quorum of an old configuration can form"))
}
