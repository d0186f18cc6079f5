/// Erasure coding of one chunk (P40 to P43). Replicas code, move, take over and drop their stripes, and holders collect shards,
/// each by the map that it has adopted. Rows come and go at any time, so nothing rests on P21 and P22. The stripe has two places,
/// of which one gives the chunk: the rules do not depend on k and m.
///
/// With direct shards (P57, P58), a writer stores shards and has its stripe recorded. It may lie at any time: it sends wrong
/// parity, also under the name of right parity, because it can forge checksums. It cannot forge a ticket.
///
/// If the writer asks for it, holders vouch with the fingerprints of their shards (P68). The model takes these to be exact.
/// A holder's voucher can replace its vouch (P79). The writer keeps all vouchers, and may present any of them at any time.
///
/// A replica may replace a stripe by one of another code (P78). Here, that is a stripe of its own in place of a writer's.
module stripes {
  type Node = int
  type Place = int
  /// The holder of each place. Without places: no stripe, or no code.
  type Holders = Place -> Node
  /// The digest in the names of a stripe's shards. It is OWN if a replica has made them, and otherwise comes from a ticket.
  type Digest = int
  type Shard = { holder: Node, place: Place, digest: Digest }

  /// `since` maps each replica of every set to the number of the configuration in which it joined (P15).
  type ClusterMap = { number: int, since: Node -> int, joining: Set[Node], wish: Holders }
  type Step = Idle | Code | Recode | DropCopy | Move | TakeOver | Record | RecordChecked | Check | Confirm | ConfirmParity | Restore
  /// `hasCompared` is set once the other replicas have said how they store the chunk.
  /// `sawWrong` is set if a holder has vouched with the fingerprint of wrong bytes.
  type Attempt =
    { step: Step, asked: Holders, digest: Digest, vouched: Set[Place], hasCompared: bool, sawWrong: bool, isVoid: bool }
  /// `wasVerified` exists only for an invariant: this row has had a copy, or a stripe that was not marked as unchecked.
  /// `awaitsScrub` is set while only the fingerprints of the stripe have been checked. The scrub may begin at any time.
  type Replica = {
    row: bool, copy: bool, stripe: Holders, digest: Digest, unchecked: bool, awaitsScrub: bool, wasVerified: bool, attempt: Attempt
  }
  /// A shard that its holder wants to delete. `waits` has the replicas that have not yet answered that they do not need it.
  type Doom = { shard: Shard, number: int, waits: Set[Node] }

  /// `collections` is the number that its holder had begun before the shard arrived.
  type Voucher = { shard: Shard, collections: int, isWrong: bool }
  /// What a replica remembers: the collections that each holder had begun when it told its key, and whether it has released a shard.
  type Memory = { since: Node -> int, hasReleased: bool }

  type State = {
    planted: str,
    maps: List[ClusterMap],
    adopted: Node -> int,
    replicas: Node -> Replica,
    hasWriter: bool,
    shards: Set[Shard],
    // The stored shards whose bytes are wrong.
    wrong: Set[Shard],
    vouchers: Set[Voucher],
    collections: Node -> int,
    memories: Node -> Memory,
    dooms: Set[Doom],
    happened: Set[str]
  }

  var s: State

  pure val REPLICAS = Set(1, 2)
  pure val HOLDERS = Set(3, 4, 5)
  pure val PLACES = Set(0, 1)
  pure val PARITY = 1
  pure val K = 1
  pure val OWN = 0
  pure val TICKETS = Set(1, 2)
  pure val NO_HOLDER = 0
  pure val NONE: Holders = Map()
  pure val FIRST_WISH: Holders = Map(0 -> 3, 1 -> 4)
  pure val WISHES = Set(NONE, FIRST_WISH, Map(0 -> 3, 1 -> 5))
  pure val IDLE: Attempt =
    { step: Idle, asked: NONE, digest: OWN, vouched: Set(), hasCompared: false, sawWrong: false, isVoid: false }
  pure val EMPTY: Replica =
    { row: false, copy: false, stripe: NONE, digest: OWN, unchecked: false, awaitsScrub: false, wasVerified: false, attempt: IDLE }
  pure val FORGOTTEN: Memory = { since: Map(), hasReleased: false }
  pure val COPY = { ...EMPTY, row: true, copy: true, wasVerified: true }

  val newest = s.maps[s.maps.length() - 1]
  def mapOf(node: Node): ClusterMap = s.maps[s.adopted.get(node)]
  def at(r: Node): Replica = s.replicas.get(r)
  def breaks(rule: str): bool = s.planted == rule
  def having(r: Node, replica: Replica): State = { ...s, replicas: s.replicas.set(r, replica) }
  pure def noting(t: State, what: str): State = { ...t, happened: t.happened.union(Set(what)) }
  pure def isReplica(m: ClusterMap, r: Node): bool = m.since.keys().contains(r)
  pure def names(holders: Holders, place: Place, node: Node): bool = holders != NONE and holders.get(place) == node
  pure def voided(a: Attempt): Attempt = { ...a, isVoid: a.step != Idle }
  pure def shardAt(holders: Holders, place: Place, digest: Digest): Shard =
    { holder: holders.get(place), place: place, digest: digest }
  pure def shardsAt(holders: Holders, digest: Digest): Set[Shard] =
    holders.keys().map(p => shardAt(holders, p, digest)).filter(x => x.holder != NO_HOLDER)
  /// The shards that a replica's stripe names.
  def named(r: Node): Set[Shard] = shardsAt(at(r).stripe, at(r).digest)
  def canRead(r: Node): bool = at(r).copy or named(r).exclude(s.wrong).size() >= K
  /// A holder never overwrites a shard.
  pure def storing(t: State, shard: Shard, isWrong: bool): State =
    if (t.shards.contains(shard)) t
    else { ...t, shards: t.shards.union(Set(shard)), wrong: if (isWrong) t.wrong.union(Set(shard)) else t.wrong }
  def forgetting(t: State, node: Node): State =
    if (REPLICAS.contains(node)) { ...t, memories: t.memories.set(node, FORGOTTEN) } else t
  def emptied(r: Node, attempt: Attempt): State = {
    val t = having(r, { ...EMPTY, attempt: attempt })
    if (at(r).row) t.noting("row dropped") else t
  }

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
    val t = if (joins) emptied(node, attempt) else s
    s' = { ...t, adopted: s.adopted.set(node, s.maps.length() - 1) }.forgetting(node)
  }

  // ------------------------------------------------------------------------------------------------------ replicas

  val members = REPLICAS.filter(r => isReplica(mapOf(r), r))
  val idle = members.filter(r => at(r).attempt.step == Idle)
  val attempting = REPLICAS.filter(r => at(r).attempt.step != Idle)

  /// P40: what happens to a replica's coding attempt when its chunk row is added or removed.
  def disturbed(r: Node): Attempt = if (breaks("attempt-outlasts-its-row")) at(r).attempt else voided(at(r).attempt)

  action putCopy = {
    nondet r = members.filter(r => not(at(r).row)).oneOf()
    s' = having(r, { ...COPY, attempt: disturbed(r) })
  }

  action dropRow = {
    nondet r = REPLICAS.filter(r => at(r).row).oneOf()
    s' = emptied(r, disturbed(r))
  }

  /// P41: a replica restores its full copy before it drops its stripe.
  action restoreCopy = {
    nondet r = idle.filter(r => at(r).stripe != NONE and mapOf(r).wish == NONE and canRead(r)).oneOf()
    val copy = at(r).copy or not(breaks("stripe-dropped-first"))
    s' = having(r, { ...COPY, copy: copy }).noting("restored")
  }

  def nextStep(r: Node): Step = {
    val wish = mapOf(r).wish
    val mayCode = not(mapOf(r).joining.contains(r)) or breaks("joining-replica-codes")
    if (not(at(r).row) or wish == NONE) Idle
    else if (at(r).stripe == NONE) (if (mayCode) Code else Idle)
    else if (at(r).stripe != wish) Move
    else if (at(r).unchecked or (at(r).awaitsScrub and not(breaks("stripe-never-scrubbed")))) Check
    else if (at(r).copy) DropCopy
    else Idle
  }

  action beginStep = {
    nondet r = idle.filter(r => nextStep(r) != Idle).oneOf()
    val asked = if (nextStep(r) == Check) NONE else mapOf(r).wish
    s' = having(r, { ...at(r), attempt: { ...IDLE, step: nextStep(r), asked: asked, digest: at(r).digest } })
  }

  /// P78: the replica reads the chunk from its stripe, and makes a new one at the holders of its map.
  action beginRecode = {
    nondet r = idle.filter(r => at(r).digest != OWN and canRead(r) and mapOf(r).wish != NONE).oneOf()
    all {
      not(mapOf(r).joining.contains(r)),
      s' = having(r, { ...at(r), attempt: { ...IDLE, step: Recode, asked: mapOf(r).wish } })
    }
  }

  /// P43: a replica adopts another replica's stripe only if both are in the same configuration.
  action beginTakeOver = {
    nondet r = idle.filter(r => not(at(r).row) or (at(r).copy and breaks("copy-gives-way-to-a-writer"))).oneOf()
    nondet other = members.filter(o => at(o).row and not(at(o).copy) and mapOf(o).number == mapOf(r).number).oneOf()
    s' = having(r, { ...at(r), attempt: { ...IDLE, step: TakeOver, asked: at(other).stripe, digest: at(other).digest } })
  }

  /// The holder cancels its planned deletion (P42). If it lacks the shard, it accepts one only if its own map names it as the
  /// holder (P43). When a writer's shard moves, the replica compares the new holder's bytes with the old holder's, because the
  /// writer may have stored others there first (P58).
  action vouch = {
    nondet r = attempting.oneOf()
    val a = at(r).attempt
    nondet place = a.asked.keys().filter(p => a.asked.get(p) != NO_HOLDER).exclude(a.vouched).oneOf()
    val holder = a.asked.get(place)
    val isSent = Set(Code, Recode, Move).contains(a.step) and names(mapOf(holder).wish, place, holder)
    val shard = shardAt(a.asked, place, a.digest)
    val isSourceWrong = a.step == Move and named(r).exists(x => x.place == place and s.wrong.contains(x))
    val t = if (isSent) s.storing(shard, isSourceWrong) else s
    val isCompared = a.step == Move and a.digest != OWN and not(breaks("moved-to-a-forged-shard"))
    val after =
      if (not(t.shards.contains(shard))) a
      else if (isCompared and t.wrong.contains(shard) != isSourceWrong) { ...a, step: Restore, asked: NONE }
      else {
        ...a,
        vouched: a.vouched.union(Set(place)),
        sawWrong: a.sawWrong or (a.step == RecordChecked and t.wrong.contains(shard))
      }
    s' = {
      ...t,
      replicas: s.replicas.set(r, { ...at(r), attempt: after }),
      dooms: s.dooms.filter(d => d.shard != shard or breaks("vouch-keeps-the-doom"))
    }
  }

  def mayFinish(a: Attempt): bool =
    if (a.step == Check or (a.step == Code and s.hasWriter)) a.hasCompared and a.vouched == a.asked.keys()
    else if (a.step == Confirm or a.step == ConfirmParity or a.step == Restore) true
    else if (a.step == TakeOver) a.vouched.size() >= K
    else if (a.step == Record and breaks("writer-stripe-recorded-unvouched")) true
    else if (a.step == Record and breaks("recorded-with-k-vouches")) a.vouched.size() >= K
    else if (a.step == RecordChecked and breaks("checked-with-k-fingerprints")) a.vouched.size() >= K
    else if (a.step == Code and breaks("coded-with-k")) a.vouched.size() >= K
    else if (a.step == Recode and breaks("recoded-with-k")) a.vouched.size() >= K
    else if (a.step == Move and breaks("moved-unasked")) true
    else a.vouched == PLACES

  /// When a stripe is taken over, the places of holders that did not answer stay empty. A writer's stripe is recorded and
  /// taken over as unchecked. Its check reads all shards, and ends with a copy if one is wrong (P58). A stripe whose
  /// fingerprints are right is recorded as checked, and any other is refused (P68).
  action finish = {
    nondet r = attempting.filter(r => mayFinish(at(r).attempt)).oneOf()
    val a = at(r).attempt
    val taken = PLACES.mapBy(p => if (a.vouched.contains(p) or breaks("taken-over-unasked")) a.asked.get(p) else NO_HOLDER)
    val ended = { ...at(r), attempt: IDLE }
    val unchecked = a.digest != OWN and a.step != RecordChecked and not(a.step == TakeOver and breaks("checked-by-take-over"))
    val wasVerified = at(r).wasVerified or not(unchecked)
    val recorded = { ...EMPTY, row: true, stripe: a.asked, digest: a.digest, unchecked: unchecked, wasVerified: wasVerified }
    val checked = { ...ended, unchecked: false, awaitsScrub: false, wasVerified: true }
    val isRight = named(r).intersect(s.wrong) == Set() or breaks("parity-never-checked")
    val restored = if (a.step == Check) "wrong parity found" else "writer's stripe given up"
    s' =
      if (a.isVoid) having(r, ended)
      else if (a.step == TakeOver) having(r, { ...recorded, stripe: taken }).noting("taken over")
      else if (a.step == Recode) having(r, recorded).noting("recoded")
      else if (a.step == Record) having(r, recorded).noting("recorded")
      else if (a.step == RecordChecked and a.sawWrong and not(breaks("fingerprints-not-compared")))
        having(r, ended).noting("wrong parity refused")
      else if (a.step == RecordChecked) having(r, { ...recorded, awaitsScrub: true }).noting("recorded as checked")
      else if (a.step == ConfirmParity) having(r, { ...checked, awaitsScrub: true }).noting("result taken")
      else if (a.step == Confirm) having(r, checked).noting("result taken")
      else if (a.step == Check and isRight) having(r, checked).noting("checked")
      else if (a.step == Check or a.step == Restore) (if (canRead(r)) having(r, COPY).noting(restored) else having(r, ended))
      else if (a.step == DropCopy) having(r, { ...ended, copy: false }).noting("copy dropped")
      else having(r, { ...ended, stripe: a.asked }).noting(if (a.step == Move) "moved" else "coded")
  }

  /// A crash loses the process's attempts and planned deletions. A call that times out has the same effect.
  action crash = {
    nondet node = attempting.union(s.dooms.map(d => d.shard.holder)).oneOf()
    val t = if (REPLICAS.contains(node)) having(node, { ...at(node), attempt: IDLE }) else s
    s' = { ...t, dooms: s.dooms.filter(d => d.shard.holder != node) }.forgetting(node)
  }

  // -------------------------------------------------------------------------------------------------------- writer

  /// P57: a holder that its own map names takes a shard of any place, but only under a name that fits the writer's ticket.
  action storeShard = {
    nondet holder = HOLDERS.filter(h => PLACES.exists(p => names(mapOf(h).wish, p, h))).oneOf()
    nondet place = PLACES.oneOf()
    nondet digest = (if (breaks("shard-stored-without-a-ticket")) TICKETS.union(Set(OWN)) else TICKETS).oneOf()
    nondet isWrong = Set(false, place == PARITY).oneOf()
    val shard = { holder: holder, place: place, digest: digest }
    val voucher = { shard: shard, collections: s.collections.get(holder), isWrong: isWrong }
    s' = if (s.shards.contains(shard)) s else { ...s, vouchers: s.vouchers.union(Set(voucher)) }.storing(shard, isWrong)
  }

  val recording = attempting.filter(r => Set(Record, RecordChecked).contains(at(r).attempt.step))

  /// P79: with a holder's key, a replica learns how many collections that holder has begun.
  action askKeys = {
    nondet r = recording.filter(r => s.memories.get(r).since.keys() == Set()).oneOf()
    s' = { ...s, memories: s.memories.set(r, { ...s.memories.get(r), since: s.collections }) }
  }

  /// P79: the holder hears nothing of this.
  action takeVoucher = {
    nondet r = recording.filter(r => s.memories.get(r).since.keys() != Set()).oneOf()
    val a = at(r).attempt
    val memory = s.memories.get(r)
    nondet v = s.vouchers.filter(v => shardsAt(a.asked, a.digest).contains(v.shard)).oneOf()
    val after = { ...a, vouched: a.vouched.union(Set(v.shard.place)), sawWrong: a.sawWrong or (a.step == RecordChecked and v.isWrong) }
    all {
      not(memory.hasReleased) or breaks("voucher-outlasts-a-release"),
      v.collections >= memory.since.get(v.shard.holder) or breaks("voucher-older-than-the-memory"),
      s' = having(r, { ...at(r), attempt: after }).noting("voucher taken")
    }
  }

  /// A replica's memory is bounded.
  action forget = {
    nondet r = REPLICAS.filter(r => s.memories.get(r).hasReleased).oneOf()
    s' = s.forgetting(r)
  }

  /// P57: the writer may send any stripe, whether or not it has stored the shards. The replica decides.
  action beginRecord = {
    nondet r = idle.filter(r => mapOf(r).wish != NONE).oneOf()
    nondet digest = TICKETS.oneOf()
    nondet kind = Set(Record, RecordChecked).oneOf()
    val claimed = WISHES.exclude(Set(NONE)).union(Set(Map(0 -> 3, 1 -> 3)))
    nondet holders = claimed.filter(h => h == mapOf(r).wish or breaks("writer-names-holders")).oneOf()
    all {
      not(at(r).row) or breaks("writer-stripe-replaces-a-row"),
      not(mapOf(r).joining.contains(r)) or breaks("recorded-while-joining"),
      s' = having(r, { ...at(r), attempt: { ...IDLE, step: kind, asked: holders, digest: digest } })
    }
  }

  /// The replicas that are about to ask the others how they store the chunk. All must answer, in the same configuration.
  def comparing(kind: Step): Set[Node] = attempting.filter(r => and {
    at(r).attempt.step == kind,
    not(at(r).attempt.hasCompared),
    mapOf(r).since.keys().forall(o => mapOf(o).number == mapOf(r).number)
  })
  def othersWithRows(r: Node): Set[Node] = mapOf(r).since.keys().filter(o => o != r and at(o).row)

  /// P58: a writer's stripe stays only if no other replica has a copy or another stripe. The result of another replica's check
  /// counts only if that replica names the same holders.
  action compareForCheck = {
    nondet r = comparing(Check).oneOf()
    val others = othersWithRows(r)
    val differs = others.exists(o => at(o).digest != at(r).digest) and not(breaks("two-stripes-stay"))
    val results = others.filter(o => and {
      at(o).digest == at(r).digest,
      not(at(o).unchecked),
      at(o).stripe == at(r).stripe or breaks("checked-at-other-holders")
    })
    val after =
      if (differs) Restore
      else if (results.exists(o => not(at(o).awaitsScrub))) Confirm
      else if (results != Set() and at(r).unchecked) ConfirmParity
      else Check
    s' = having(r, { ...at(r), attempt: { ...at(r).attempt, step: after, hasCompared: true } })
  }

  /// P58: a copy is not coded while another replica has a writer's stripe. That replica marks its stripe as unchecked again.
  action compareForCode = {
    nondet r = comparing(Code).oneOf()
    val told = othersWithRows(r).filter(o => at(o).digest != OWN and not(breaks("coded-beside-a-writers-stripe")))
    val t = having(r, { ...at(r), attempt: if (told == Set()) { ...at(r).attempt, hasCompared: true } else IDLE })
    s' = { ...t, replicas: told.intersect(idle).fold(t.replicas, (rs, o) => rs.set(o, { ...at(o), unchecked: true, awaitsScrub: false })) }
  }

  // ------------------------------------------------------------------------------------------------------- holders

  action doom = {
    nondet shard = s.shards.filter(x => s.dooms.forall(d => d.shard.holder != x.holder)).oneOf()
    val m = mapOf(shard.holder)
    val asked = if (breaks("only-old-set-asked")) m.since.keys().exclude(m.joining) else m.since.keys()
    s' = {
      ...s,
      dooms: s.dooms.union(Set({ shard: shard, number: m.number, waits: asked })),
      collections: s.collections.setBy(shard.holder, count => count + 1)
    }
  }

  /// P42
  def needs(r: Node, d: Doom): bool = or {
    named(r).contains(d.shard),
    at(r).digest == d.shard.digest and names(at(r).stripe, d.shard.place, NO_HOLDER),
    at(r).attempt.step != Idle and not(breaks("attempt-needs-nothing")),
    mapOf(r).number != d.number and not(breaks("old-map-answered"))
  }

  action ask = {
    nondet d = s.dooms.oneOf()
    nondet r = d.waits.oneOf()
    val waits = if (breaks("one-answer-enough")) Set() else d.waits.exclude(Set(r))
    val others = s.dooms.exclude(Set(d))
    val memories = s.memories.setBy(r, memory => { ...memory, hasReleased: true })
    s' = if (needs(r, d)) { ...s, dooms: others } else { ...s, dooms: others.union(Set({ ...d, waits: waits })), memories: memories }
  }

  action delete = {
    nondet d = s.dooms.filter(d => d.waits == Set()).oneOf()
    val gone = Set(d.shard)
    val t = { ...s, shards: s.shards.exclude(gone), wrong: s.wrong.exclude(gone) }
    s' = { ...t, dooms: s.dooms.exclude(Set(d)) }.noting("collected")
  }

  // ---------------------------------------------------------------------------------------------------- invariants

  /// The replicas whose rows count, now or when they have adopted the newest map.
  val current = newest.since.keys().filter(r => mapOf(r).number >= newest.since.get(r))

  val namesOnlyHeld = current.forall(r => named(r).subseteq(s.shards))
  val rowsHaveBytes = current.forall(r => not(at(r).row) or at(r).copy or named(r).size() >= K)
  val shardsApart = current.forall(r => named(r).map(x => x.holder).size() == named(r).size())
  val verifiedIsRight = current.forall(r => not(at(r).wasVerified) or named(r).intersect(s.wrong) == Set())

  /// No replica has anything left to do. Runs in which a row was dropped are left out: a stripe that was being taken over from
  /// that row can stay beside the stripe of a later put. Both are right, so this only wastes space.
  val isAtRest = and {
    not(s.happened.contains("row dropped")),
    newest.joining == Set(),
    newest.since.keys().forall(r => mapOf(r) == newest and idle.contains(r) and nextStep(r) == Idle),
    newest.wish != NONE
  }
  val oneStripeStays = not(s.hasWriter and isAtRest) or current.filter(r => at(r).row).map(r => at(r).digest).size() <= 1

  val brokenRules = Set(
    ("I7 a stripe names a shard that its holder lacks", namesOnlyHeld),
    ("I7 a row has neither a copy nor k shards", rowsHaveBytes),
    ("P57 one holder has two shards of a stripe", shardsApart),
    ("P58 a verified row relies on a wrong shard", verifiedIsRight),
    ("P58 two stripes of one chunk stay", oneStripeStays)
  ).filter(rule => not(rule._2)).map(rule => rule._1)
  val safe = namesOnlyHeld and rowsHaveBytes and shardsApart and verifiedIsRight and oneStripeStays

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
      hasWriter: false,
      shards: shardsAt(FIRST_WISH, OWN),
      wrong: Set(),
      vouchers: Set(),
      collections: HOLDERS.mapBy(_ => 0),
      memories: REPLICAS.mapBy(_ => FORGOTTEN),
      dooms: Set(),
      happened: Set()
    }
  }

  pure val CODED = { ...COPY, copy: false, stripe: FIRST_WISH }
  pure val WRITTEN = { ...EMPTY, row: true, stripe: FIRST_WISH, digest: 1, unchecked: true }
  pure val CHECKED = { ...WRITTEN, unchecked: false, wasVerified: true }

  action start(planted: str): bool = {
    nondet first = Set(EMPTY, COPY, CODED).oneOf()
    nondet isJoint = Set(false, true).oneOf()
    begin(planted, first, isJoint)
  }
  action init = start("")
  action startJoining(planted: str): bool = begin(planted, CODED, true)

  /// The writer has stored the shards of two tickets, perhaps with wrong parity. The second replica serves, or it joins.
  action beginWriting(planted: str, firsts: Set[Replica], isJoint: bool): bool = {
    val alone = { number: 1, since: Map(1 -> 1), joining: Set(), wish: FIRST_WISH }
    val joint = { ...alone, number: 2, since: Map(1 -> 1, 2 -> 2), joining: Set(2) }
    nondet first = firsts.oneOf()
    nondet knowing = Set(Set(2), REPLICAS).oneOf()
    nondet lies = TICKETS.filter(ticket => ticket != first.digest or first.unchecked).powerset().oneOf()
    s' = {
      planted: planted,
      maps: if (isJoint) [alone, joint] else [{ ...alone, since: REPLICAS.mapBy(_ => 1) }],
      adopted: REPLICAS.union(HOLDERS).mapBy(node => if (isJoint and knowing.contains(node)) 1 else 0),
      replicas: Map(1 -> first, 2 -> EMPTY),
      hasWriter: true,
      shards: TICKETS.map(ticket => shardsAt(FIRST_WISH, ticket)).flatten(),
      wrong: lies.map(ticket => shardAt(FIRST_WISH, PARITY, ticket)),
      vouchers: TICKETS.map(ticket => shardsAt(FIRST_WISH, ticket)).flatten()
        .map(x => { shard: x, collections: 0, isWrong: x.place == PARITY and lies.contains(x.digest) }),
      collections: HOLDERS.mapBy(_ => 0),
      memories: REPLICAS.mapBy(_ => FORGOTTEN),
      dooms: Set(),
      happened: Set()
    }
  }
  action startWriting(planted: str): bool = beginWriting(planted, Set(EMPTY, COPY, WRITTEN, CHECKED), false)
  action startChecked(planted: str): bool = beginWriting(planted, Set(CHECKED), false)
  action startWritingJoint(planted: str): bool = beginWriting(planted, Set(EMPTY, WRITTEN), true)

  /// The first replica has checked the writer's stripe, but has missed the map that moves its parity. The writer may have stored
  /// wrong parity at the new holder.
  action startMoving(planted: str): bool = {
    val before = { number: 1, since: REPLICAS.mapBy(_ => 1), joining: Set(), wish: FIRST_WISH }
    val moved = FIRST_WISH.set(PARITY, 5)
    nondet isWrong = Set(false, true).oneOf()
    s' = {
      planted: planted,
      maps: [before, { ...before, wish: moved }],
      adopted: REPLICAS.union(HOLDERS).mapBy(node => if (node == 1) 0 else 1),
      replicas: Map(1 -> CHECKED, 2 -> EMPTY),
      hasWriter: true,
      shards: shardsAt(FIRST_WISH, 1),
      wrong: Set(),
      vouchers: Set(),
      collections: HOLDERS.mapBy(_ => 0),
      memories: REPLICAS.mapBy(_ => FORGOTTEN),
      dooms: Set(),
      happened: Set()
    }.storing(shardAt(moved, PARITY, 1), isWrong)
  }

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

  action workWithWriter =
    any { beginRecord, compareForCheck, compareForCode, beginStep, beginTakeOver, vouch, finish, restoreCopy }
  action stepWriter = any {
    workWithWriter,
    workWithWriter,
    workWithWriter,
    collect,
    adopt,
    any { askKeys, takeVoucher },
    any { storeShard, storeShard, putCopy, dropRow, changeMap, crash }
  }
  /// For runs in which the replicas come to rest, because no row is dropped and no map is issued.
  action stepResting = any { workWithWriter, workWithWriter, workWithWriter, any { storeShard, putCopy, adopt } }
  /// For runs in which holders collect the writer's shards while its stripe is recorded.
  action stepRecording = any { workWithWriter, collect, collect }
  /// For runs in which the writer presents vouchers while holders collect, and it stores shards again.
  action stepVouchers = any { beginRecord, askKeys, takeVoucher, takeVoucher, finish, collect, collect, any { forget, storeShard } }
  /// For runs in which a writer's stripe is replaced while holders collect.
  action stepRecoding = any { beginRecode, vouch, vouch, finish, collect, collect }
  /// For runs in which a shard is collected, and stored again by the writer, before its stripe is recorded.
  action stepReplacing = any { workWithWriter, collect, collect, storeShard }
  /// For runs in which a shard is collected, and stored again by the writer, while its stripe is being taken over.
  action stepForging = any {
    all { s.shards.contains(shardAt(FIRST_WISH, PARITY, 1)), collect },
    all { s.dooms.exists(d => d.waits == Set(1) and d.shard == shardAt(FIRST_WISH, PARITY, 1)), beginTakeOver },
    all { attempting != Set(), dropRow },
    all { not(at(1).row), storeShard },
    all { s.wrong.exists(x => x.digest == 1), any { vouch, finish, beginStep, compareForCheck } }
  }
}
