/// Erasure coding of one chunk (P40 to P43). Replicas code, move, take over and drop their stripes, and holders collect shards,
/// each by the map that it has adopted. Rows come and go at any time, so nothing rests on P21 and P22. The stripe has two places,
/// of which one gives the chunk: the rules do not depend on k and m.
module stripes {
  type Node = int
  type Place = int
  /// The holder of each place. Without places: no stripe, or no code.
  type Holders = Place -> Node

  /// `since` maps each replica of every set to the number of the configuration in which it joined (P15).
  type ClusterMap = { number: int, since: Node -> int, joining: Set[Node], wish: Holders }
  type Step = Idle | Code | DropCopy | Move | TakeOver
  type Attempt = { step: Step, asked: Holders, vouched: Set[Place], isVoid: bool }
  type Replica = { row: bool, copy: bool, stripe: Holders, attempt: Attempt }
  /// A shard that its holder wants to delete. `waits` has the replicas that have not yet answered that they do not need it.
  type Doom = { holder: Node, place: Place, number: int, waits: Set[Node] }

  type State = {
    planted: str,
    maps: List[ClusterMap],
    adopted: Node -> int,
    replicas: Node -> Replica,
    shards: Set[(Node, Place)],
    dooms: Set[Doom],
    happened: Set[str]
  }

  var s: State

  pure val REPLICAS = Set(1, 2)
  pure val HOLDERS = Set(3, 4, 5)
  pure val PLACES = Set(0, 1)
  pure val K = 1
  pure val NO_HOLDER = 0
  pure val NONE: Holders = Map()
  pure val FIRST_WISH: Holders = Map(0 -> 3, 1 -> 4)
  pure val WISHES = Set(NONE, FIRST_WISH, Map(0 -> 3, 1 -> 5))
  pure val IDLE: Attempt = { step: Idle, asked: NONE, vouched: Set(), isVoid: false }
  pure val EMPTY: Replica = { row: false, copy: false, stripe: NONE, attempt: IDLE }

  val newest = s.maps[s.maps.length() - 1]
  def mapOf(node: Node): ClusterMap = s.maps[s.adopted.get(node)]
  def at(r: Node): Replica = s.replicas.get(r)
  def breaks(rule: str): bool = s.planted == rule
  def having(r: Node, replica: Replica): State = { ...s, replicas: s.replicas.set(r, replica) }
  pure def noting(t: State, what: str): State = { ...t, happened: t.happened.union(Set(what)) }
  pure def isReplica(m: ClusterMap, r: Node): bool = m.since.keys().contains(r)
  pure def names(holders: Holders, place: Place, node: Node): bool = holders != NONE and holders.get(place) == node
  pure def voided(a: Attempt): Attempt = { ...a, isVoid: a.step != Idle }

  // ---------------------------------------------------------------------------------------------------------- maps

  action issue(m: ClusterMap): bool = s' = { ...s, maps: s.maps.append(m) }

  action changeWish = {
    nondet wish = WISHES.exclude(Set(newest.wish)).oneOf()
    issue({ ...newest, wish: wish })
  }

  action beginJoining = {
    nondet r = REPLICAS.exclude(newest.since.keys()).oneOf()
    val number = newest.number + 1
    issue({ ...newest, number: number, since: newest.since.put(r, number), joining: Set(r) })
  }

  /// The change of replicas is rolled back, or it completes after the barrier (P16): an old replica and the new one have adopted
  /// it.
  action endJoining = {
    nondet stays = Set(newest.joining, newest.since.keys().exclude(newest.joining)).oneOf()
    all {
      newest.joining != Set(),
      stays != newest.joining or newest.since.keys().forall(r => mapOf(r).number == newest.number),
      issue({ ...newest, number: newest.number + 1, since: stays.mapBy(r => newest.since.get(r)), joining: Set() })
    }
  }

  /// A joining replica drops its data (P15), and its coding attempt in progress writes nothing (P40).
  action adoptAt(nodes: Set[Node]): bool = {
    nondet node = nodes.filter(n => mapOf(n) != newest).oneOf()
    val joins = isReplica(newest, node) and mapOf(node).number < newest.since.get(node)
    val attempt = if (not(joins)) IDLE else if (breaks("attempt-outlasts-joining")) at(node).attempt else voided(at(node).attempt)
    val t = if (joins) having(node, { ...EMPTY, attempt: attempt }) else s
    s' = { ...t, adopted: s.adopted.set(node, s.maps.length() - 1) }
  }

  // ------------------------------------------------------------------------------------------------------ replicas

  val members = REPLICAS.filter(r => isReplica(mapOf(r), r))
  val idle = members.filter(r => at(r).attempt.step == Idle)
  val attempting = REPLICAS.filter(r => at(r).attempt.step != Idle)

  /// P40: what happens to a replica's coding attempt when its chunk row is added or removed.
  def disturbed(r: Node): Attempt = if (breaks("attempt-outlasts-its-row")) at(r).attempt else voided(at(r).attempt)

  action putCopy = {
    nondet r = members.filter(r => not(at(r).row)).oneOf()
    s' = having(r, { row: true, copy: true, stripe: NONE, attempt: disturbed(r) })
  }

  action dropRow = {
    nondet r = REPLICAS.filter(r => at(r).row).oneOf()
    s' = having(r, { ...EMPTY, attempt: disturbed(r) })
  }

  /// P41: a replica restores its full copy before it drops its stripe.
  action restoreCopy = {
    nondet r = idle.filter(r => at(r).stripe != NONE and mapOf(r).wish == NONE).oneOf()
    val copy = at(r).copy or not(breaks("stripe-dropped-first"))
    s' = having(r, { ...at(r), copy: copy, stripe: NONE }).noting("restored")
  }

  def nextStep(r: Node): Step = {
    val wish = mapOf(r).wish
    val mayCode = not(mapOf(r).joining.contains(r)) or breaks("joining-replica-codes")
    if (not(at(r).row) or wish == NONE) Idle
    else if (at(r).stripe == NONE) (if (mayCode) Code else Idle)
    else if (at(r).stripe != wish) Move
    else if (at(r).copy) DropCopy
    else Idle
  }

  action beginStep = {
    nondet r = idle.filter(r => nextStep(r) != Idle).oneOf()
    s' = having(r, { ...at(r), attempt: { ...IDLE, step: nextStep(r), asked: mapOf(r).wish } })
  }

  /// P43: a replica adopts another replica's stripe only if both are in the same configuration.
  action beginTakeOver = {
    nondet r = idle.filter(r => not(at(r).row)).oneOf()
    nondet other = members.filter(o => at(o).row and not(at(o).copy) and mapOf(o).number == mapOf(r).number).oneOf()
    s' = having(r, { ...at(r), attempt: { ...IDLE, step: TakeOver, asked: at(other).stripe } })
  }

  /// The holder cancels its planned deletion (P42). If it lacks the shard, it accepts one only if its own map names it as the
  /// holder (P43).
  action vouch = {
    nondet r = attempting.oneOf()
    val a = at(r).attempt
    nondet place = a.asked.keys().filter(p => a.asked.get(p) != NO_HOLDER).exclude(a.vouched).oneOf()
    val holder = a.asked.get(place)
    val isSent = Set(Code, Move).contains(a.step) and names(mapOf(holder).wish, place, holder)
    val isHeld = isSent or s.shards.contains((holder, place))
    val t = having(r, { ...at(r), attempt: { ...a, vouched: if (isHeld) a.vouched.union(Set(place)) else a.vouched } })
    s' = {
      ...t,
      shards: if (isHeld) s.shards.union(Set((holder, place))) else s.shards,
      dooms: s.dooms.filter(d => d.holder != holder or d.place != place or breaks("vouch-keeps-the-doom"))
    }
  }

  def mayFinish(a: Attempt): bool =
    if (a.step == TakeOver) a.vouched.size() >= K
    else if (a.step == Code and breaks("coded-with-k")) a.vouched.size() >= K
    else if (a.step == Move and breaks("moved-unasked")) true
    else a.vouched == PLACES

  /// When a stripe is taken over, the places of holders that did not answer stay empty.
  action finish = {
    nondet r = attempting.filter(r => mayFinish(at(r).attempt)).oneOf()
    val a = at(r).attempt
    val taken = PLACES.mapBy(p => if (a.vouched.contains(p) or breaks("taken-over-unasked")) a.asked.get(p) else NO_HOLDER)
    val ended = { ...at(r), attempt: IDLE }
    s' =
      if (a.isVoid) having(r, ended)
      else if (a.step == TakeOver) having(r, { ...EMPTY, row: true, stripe: taken }).noting("taken over")
      else if (a.step == DropCopy) having(r, { ...ended, copy: false }).noting("copy dropped")
      else having(r, { ...ended, stripe: a.asked }).noting(if (a.step == Move) "moved" else "coded")
  }

  /// A crash loses the process's attempts and planned deletions. A call that times out has the same effect.
  action crash = {
    nondet node = attempting.union(s.dooms.map(d => d.holder)).oneOf()
    val t = if (REPLICAS.contains(node)) having(node, { ...at(node), attempt: IDLE }) else s
    s' = { ...t, dooms: s.dooms.filter(d => d.holder != node) }
  }

  // ------------------------------------------------------------------------------------------------------- holders

  action doom = {
    nondet shard = s.shards.filter(x => s.dooms.forall(d => d.holder != x._1)).oneOf()
    val m = mapOf(shard._1)
    val asked = if (breaks("only-old-set-asked")) m.since.keys().exclude(m.joining) else m.since.keys()
    s' = { ...s, dooms: s.dooms.union(Set({ holder: shard._1, place: shard._2, number: m.number, waits: asked })) }
  }

  /// P42
  def needs(r: Node, d: Doom): bool = or {
    names(at(r).stripe, d.place, d.holder),
    names(at(r).stripe, d.place, NO_HOLDER),
    at(r).attempt.step != Idle and not(breaks("attempt-needs-nothing")),
    mapOf(r).number != d.number and not(breaks("old-map-answered"))
  }

  action ask = {
    nondet d = s.dooms.oneOf()
    nondet r = d.waits.oneOf()
    val waits = if (breaks("one-answer-enough")) Set() else d.waits.exclude(Set(r))
    val others = s.dooms.exclude(Set(d))
    s' = { ...s, dooms: if (needs(r, d)) others else others.union(Set({ ...d, waits: waits })) }
  }

  action delete = {
    nondet d = s.dooms.filter(d => d.waits == Set()).oneOf()
    s' = { ...s, shards: s.shards.exclude(Set((d.holder, d.place))), dooms: s.dooms.exclude(Set(d)) }.noting("collected")
  }

  // ---------------------------------------------------------------------------------------------------- invariants

  /// The replicas whose rows count, now or when they have adopted the newest map.
  val current = newest.since.keys().filter(r => mapOf(r).number >= newest.since.get(r))

  def namedPlaces(r: Node): Set[Place] = at(r).stripe.keys().filter(p => at(r).stripe.get(p) != NO_HOLDER)

  val namesOnlyHeld = current.forall(r => namedPlaces(r).forall(p => s.shards.contains((at(r).stripe.get(p), p))))
  val rowsHaveBytes = current.forall(r => not(at(r).row) or at(r).copy or namedPlaces(r).size() >= K)

  val brokenRules = Set(
    ("I7 a stripe names a shard that its holder lacks", namesOnlyHeld),
    ("I7 a row has neither a copy nor k shards", rowsHaveBytes)
  ).filter(rule => not(rule._2)).map(rule => rule._1)
  val safe = namesOnlyHeld and rowsHaveBytes

  // ---------------------------------------------------------------------------------------------------------- runs

  /// `first` is what the first replica has. Both shards exist in any case, and `isJoint` makes the second replica join.
  action begin(planted: str, first: Replica, isJoint: bool): bool = {
    val alone = { number: 1, since: Map(1 -> 1), joining: Set(), wish: FIRST_WISH }
    val joint = { ...alone, number: 2, since: Map(1 -> 1, 2 -> 2), joining: Set(2) }
    nondet knowing = Set(Set(2), REPLICAS, REPLICAS.union(HOLDERS)).oneOf()
    s' = {
      planted: planted,
      maps: if (isJoint) [alone, joint] else [alone],
      adopted: REPLICAS.union(HOLDERS).mapBy(node => if (isJoint and knowing.contains(node)) 1 else 0),
      replicas: Map(1 -> first, 2 -> EMPTY),
      shards: PLACES.map(p => (FIRST_WISH.get(p), p)),
      dooms: Set(),
      happened: Set()
    }
  }

  pure val COPY = { ...EMPTY, row: true, copy: true }
  pure val CODED = { ...EMPTY, row: true, stripe: FIRST_WISH }

  action start(planted: str): bool = {
    nondet first = Set(EMPTY, COPY, CODED).oneOf()
    nondet isJoint = Set(false, true).oneOf()
    begin(planted, first, isJoint)
  }
  action init = start("")
  action startJoining(planted: str): bool = begin(planted, CODED, true)

  action work = any { beginStep, beginTakeOver, vouch, finish, restoreCopy }
  action collect = any { doom, ask, delete }
  action changeMap = any { changeWish, beginJoining, endJoining }
  action adopt = adoptAt(REPLICAS.union(HOLDERS))

  action step = any { work, work, collect, collect, adopt, any { putCopy, dropRow, changeMap, crash } }
  /// For runs in which rows come and go, and no map does.
  action stepRows = any { work, collect, collect, any { putCopy, dropRow } }
  /// For runs in which a stripe is taken over while a holder is asking about its shard.
  action stepAsking = any {
    collect,
    all { s.dooms.exists(d => d.waits == Set(1)), beginTakeOver },
    all { attempting != Set(), dropRow },
    all { not(at(1).row), any { vouch, finish } }
  }
  /// For runs in which the attempt of a joining replica ends only after it has left and joined again.
  action stepSlow = any {
    beginTakeOver,
    vouch,
    collect,
    collect,
    adoptAt(HOLDERS.union(Set(1))),
    all { at(2).attempt.vouched != Set(), any { dropRow, endJoining } },
    all { s.happened.contains("collected"), any { beginJoining, adoptAt(Set(2)) } },
    all { mapOf(2).number > 2, finish }
  }
}
