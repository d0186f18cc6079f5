/// Thin rows of one version (P75, P76). Replicas ask each other for their pieces, thin their rows and make them whole, each by the
/// configuration that it has adopted, while replicas and quorums change. Answers may be arbitrarily old. The version may leave
/// the head and come back, at a new ballot and on only W replicas. Losses are not steps: I16 assumes the worst in every state.
module thinRows {
  type Node = int
  type ReplicaSet = { nodes: Set[Node], w: int }
  /// `before` and `after` differ while it is joint. Its number is its index in the list of configurations.
  type Configuration = { before: ReplicaSet, after: ReplicaSet }
  /// `k` is 0 without a piece, and 1 for whole bytes.
  type Row = { k: int, place: int, ballot: int }
  /// The confirmations that a replica has collected.
  type Attempt = { number: int, ballot: int, confirmed: Set[Node] }

  type State = {
    planted: str,
    configurations: List[Configuration],
    adopted: Node -> int,
    rows: Node -> Row,
    attempts: Node -> Attempt,
    // The newest chosen ballot.
    ballot: int,
    // The replicas that the migration of the newest configuration has counted.
    completed: Set[Node],
    happened: Set[str]
  }

  var s: State

  pure val NODES = Set(1, 2, 3, 4, 5)
  pure val FOUR = { nodes: Set(1, 2, 3, 4), w: 3 }
  pure val FIVE = { nodes: NODES, w: 3 }
  pure val SETS = Set(FOUR, FIVE, { nodes: Set(2, 3, 4, 5), w: 3 }, { nodes: Set(1, 2, 3), w: 2 })
  pure val NO_ROW: Row = { k: 0, place: 0, ballot: 0 }
  pure val IDLE: Attempt = { number: -1, ballot: 0, confirmed: Set() }

  pure def min(a: int, b: int): int = if (a < b) a else b
  pure def kOf(replicas: ReplicaSet): int = min(replicas.nodes.size() - replicas.w + 1, replicas.w)
  pure def isJoint(c: Configuration): bool = c.before != c.after
  pure def replicasOf(c: Configuration): Set[Node] = c.before.nodes.union(c.after.nodes)
  pure def noting(t: State, what: str): State = { ...t, happened: t.happened.union(Set(what)) }

  val last = s.configurations.length() - 1
  val newest = s.configurations[last]
  def breaks(rule: str): bool = s.planted == rule
  def row(r: Node): Row = s.rows.get(r)
  def attempt(r: Node): Attempt = s.attempts.get(r)
  def configurationAt(r: Node): Configuration = s.configurations[s.adopted.get(r)]
  def whole(ballot: int): Row = { k: 1, place: 0, ballot: ballot }
  def placeOf(r: Node): int =
    if (breaks("place-by-position")) configurationAt(r).after.nodes.filter(other => other <= r).size() else r

  // ---------------------------------------------------------------------------------------------------------- P75

  def others(r: Node): Set[Node] = configurationAt(r).after.nodes.exclude(Set(r))
  def isAsking(r: Node): bool = attempt(r).number == s.adopted.get(r) and attempt(r).ballot == row(r).ballot

  def confirms(peer: Node, a: Attempt): bool = and {
    s.adopted.get(peer) == a.number,
    row(peer).ballot == a.ballot,
    row(peer).k == 1 or row(peer).k == kOf(configurationAt(peer).after) or breaks("another-k-confirmed")
  }

  /// Asks the other replicas, of which one sometimes does not answer. An outdated attempt is replaced.
  action ask = {
    nondet r = NODES.oneOf()
    nondet skipped = 1.to(4 * NODES.size()).oneOf()
    val a = if (isAsking(r)) attempt(r) else { number: s.adopted.get(r), ballot: row(r).ballot, confirmed: Set() }
    val confirmed = others(r).exclude(Set(skipped)).filter(peer => confirms(peer, a))
    all {
      row(r).k == 1,
      configurationAt(r).after.nodes.contains(r),
      not(isJoint(configurationAt(r))),
      s' = { ...s, attempts: s.attempts.set(r, { ...a, confirmed: a.confirmed.union(confirmed) }) }
    }
  }

  def mayThin(r: Node): bool = {
    val a = attempt(r)
    row(r).k == 1 and a != IDLE and and {
      a.number == s.adopted.get(r) or breaks("configuration-not-checked"),
      a.ballot == row(r).ballot or breaks("ballot-not-checked"),
      val replicas = s.configurations[a.number].after
      a.confirmed.size() + 1 >= (if (breaks("w-confirmations-enough")) replicas.w else replicas.nodes.size())
    }
  }

  action thin = all {
    NODES.exists(r => mayThin(r)),
    nondet r = NODES.filter(r => mayThin(r)).oneOf()
    val shard = { ...row(r), k: kOf(s.configurations[attempt(r).number].after), place: placeOf(r) }
    val what = if (attempt(r).number > 0) "thinned after a change" else "thinned"
    s' = { ...s, rows: s.rows.set(r, shard), attempts: s.attempts.set(r, IDLE) }.noting(what)
  }

  /// A repair stores whole bytes: at a replica that is behind, or whose shard has another k.
  action repair = {
    nondet r = NODES.oneOf()
    all {
      s.adopted.get(r) == last,
      not(isJoint(newest)) and newest.after.nodes.contains(r),
      row(r).ballot < s.ballot or not(Set(1, kOf(newest.after)).contains(row(r).k)),
      s' = { ...s, rows: s.rows.set(r, whole(s.ballot)) }
    }
  }

  /// The version is accepted anew by W replicas. If it had left the head in between, the others may have dropped their pieces.
  action acceptAgain = {
    nondet takers = newest.after.nodes.powerset().filter(some => some.size() == newest.after.w).oneOf()
    nondet hadLeft = Set(true, false).oneOf()
    val rows = NODES.mapBy(r => if (takers.contains(r)) whole(s.ballot + 1) else if (hadLeft) NO_ROW else row(r))
    all {
      not(isJoint(newest)),
      takers.forall(r => s.adopted.get(r) == last),
      s' = { ...s, rows: rows, ballot: s.ballot + 1 }.noting("accepted again")
    }
  }

  // ---------------------------------------------------------------------------------------------------------- P76

  action beginChange = {
    nondet after = SETS.exclude(Set(newest.after)).oneOf()
    all {
      not(isJoint(newest)),
      s' = { ...s, configurations: s.configurations.append({ before: newest.after, after: after }), completed: Set() }
    }
  }

  /// All replicas but one adopt the newest configuration. One that has joined since its last one begins empty (P15).
  action adopt = {
    nondet late = NODES.union(Set(0)).oneOf()
    def hasLeft(r) = s.adopted.get(r).to(last).exists(number => not(replicasOf(s.configurations[number]).contains(r)))
    val adopting = NODES.filter(r => r != late and s.adopted.get(r) < last)
    all {
      adopting != Set(),
      s' = {
        ...s,
        adopted: NODES.mapBy(r => if (adopting.contains(r)) last else s.adopted.get(r)),
        rows: NODES.mapBy(r => if (adopting.contains(r) and hasLeft(r)) NO_ROW else row(r))
      }
    }
  }

  val uncompleted = newest.after.nodes.exclude(s.completed).filter(r => s.adopted.get(r) == last)

  action complete = all {
    isJoint(newest) and uncompleted != Set(),
    nondet r = uncompleted.oneOf()
    val fits = row(r).ballot == s.ballot and (Set(1, kOf(newest.after)).contains(row(r).k) or breaks("any-shard-counts"))
    val t = { ...s, completed: s.completed.union(Set(r)) }
    s' = if (fits) t else { ...t, rows: s.rows.set(r, whole(s.ballot)) }.noting(if (row(r).k > 1) "made whole" else "copied")
  }

  action endChange = all {
    isJoint(newest),
    s.completed.size() >= newest.after.w,
    newest.after.nodes.exclude(newest.before.nodes).subseteq(s.completed) or breaks("joining-replica-not-awaited"),
    s' = { ...s, configurations: s.configurations.append({ before: newest.after, after: newest.after }) }
  }

  // ---------------------------------------------------------------------------------------------------- invariants

  /// The worst loss takes the whole copies first. Then k shards with the same k and different places must be left (P77).
  /// While the configuration is joint, the old set serves every read.
  val survivesLosses = {
    val nodes = newest.before.nodes
    val spare = nodes.filter(r => row(r).k == 1).size() - (newest.before.w - 1)
    spare > 0 or Set(2, 3).exists(k => nodes.filter(r => row(r).k == k).map(r => row(r).place).size() + spare >= k)
  }

  val brokenRules = if (survivesLosses) Set() else Set("I16 the content does not survive the loss of W-1 replicas")
  val safe = survivesLosses

  // ---------------------------------------------------------------------------------------------------------- runs

  /// Either all replicas have shards, or all but at most one have whole bytes.
  action begin(planted: str, isThin: bool): bool = {
    nondet replicas = Set(FOUR, FIVE).oneOf()
    nondet lacking = (if (isThin) Set(0) else Set(0, 1)).oneOf()
    def first(r) = if (isThin) { k: kOf(replicas), place: r, ballot: 1 } else whole(1)
    s' = {
      planted: planted,
      configurations: [{ before: replicas, after: replicas }],
      adopted: NODES.mapBy(_ => 0),
      rows: NODES.mapBy(r => if (replicas.nodes.contains(r) and r != lacking) first(r) else NO_ROW),
      attempts: NODES.mapBy(_ => IDLE),
      ballot: 1,
      completed: Set(),
      happened: Set()
    }
  }

  action start(planted: str): bool = begin(planted, false)
  action startThin(planted: str): bool = begin(planted, true)

  action move = any { adopt, complete, endChange }
  action rarely(odds: int): bool = {
    nondet draw = 1.to(odds).oneOf()
    draw == 1
  }

  action step = any { ask, ask, thin, repair, move, all { rarely(10), beginChange }, all { rarely(10), acceptAgain } }
  /// For runs in which confirmations grow old, because rows are thinned only after a change.
  action stepLate = any {
    ask,
    move,
    all { last == 0, NODES.filter(r => mayThin(r)).size() > 2, beginChange },
    all { last > 1, thin }
  }
  /// For runs in which no replica makes its row whole unasked.
  action stepMoving = any { ask, ask, thin, move, all { last == 0 or rarely(20), beginChange } }
}
