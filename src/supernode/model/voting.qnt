/// How several SuperNodes choose the cluster map: votes (P25), taking over (P26), changing the voters (P29), and going on without
/// the others (P32). Each function is one step of one member. A request reaches any of the members, at any later time, or never.
/// Clocks are left out, because they decide only when a member tries to lead. Here it may try at any moment.
module voting {
  type Member = int
  /// A round and an incarnation in one number, the round first.
  type Term = int
  /// `history` has one id for each version up to this one. It stands for the incarnations and the content of the real map.
  /// `voters` has two sets while the voters change; `target` is the set in which that ends.
  type ClusterMap = { term: Term, history: List[int], members: Set[Member], voters: Set[Set[Member]], target: Set[Member] }

  /// `known` is the newest map that the member knows to be in force. `vote` is the last one that it has accepted.
  type Disk = { promised: Term, vote: ClusterMap, known: ClusterMap }
  type Role = StandingBy | Trying | Proposing | Leading | Ended
  /// `answered`: who has promised `term`, or has accepted `proposal`. `found`: the votes of those that have promised.
  type Process = { role: Role, term: Term, answered: Set[Member], found: Set[ClusterMap], proposal: ClusterMap }
  /// A call that the leader `at` is about to refuse. When it arrived, `mustSee` versions had been shown.
  type Refusal = { at: Member, term: Term, mustSee: int, confirmed: Set[Member] }

  /// `planted` names a weakened rule. The others say whether operators change the voters, put directories back, and use P32.
  type Rules = { planted: str, changes: bool, putBack: bool, alone: bool }

  type State = {
    rules: Rules,
    disks: Member -> Disk,
    saved: Member -> Disk,
    processes: Member -> Process,
    dataNodes: int -> ClusterMap,
    refusal: Refusal,
    // Every map that was ever proposed, with those that have accepted it.
    accepted: ClusterMap -> Set[Member],
    // The maps that were signed, and whose commands were answered.
    shown: Set[ClusterMap],
    nextId: int,
    // Ghosts.
    inForce: Set[ClusterMap], happened: Set[str], broken: Set[str]
  }

  pure val INCARNATIONS = 101
  pure val NO_REFUSAL: Refusal = { at: 0, term: 0, mustSee: 0, confirmed: Set() }

  pure def max(a: int, b: int): int = if (a > b) a else b
  pure def version(m: ClusterMap): int = m.history.length()
  pure def continues(later: ClusterMap, earlier: ClusterMap): bool =
    version(later) >= version(earlier) and later.history[version(earlier) - 1] == earlier.history[version(earlier) - 1]
  pure def isLater(a: ClusterMap, b: ClusterMap): bool = a.term > b.term or (a.term == b.term and version(a) > version(b))
  pure def newest(maps: Set[ClusterMap], first: ClusterMap): ClusterMap =
    maps.fold(first, (best, m) => if (version(m) > version(best)) m else best)
  pure def isMajority(who: Set[Member], m: ClusterMap): bool = m.voters.forall(v => 2 * v.intersect(who).size() > v.size())

  pure def weak(s: State, name: str): bool = s.rules.planted == name
  pure def blame(s: State, bad: bool, rule: str): State = if (bad) { ...s, broken: s.broken.union(Set(rule)) } else s
  pure def note(s: State, did: bool, what: str): State = if (did) { ...s, happened: s.happened.union(Set(what)) } else s
  pure def withDisk(s: State, m: Member, disk: Disk): State = { ...s, disks: s.disks.set(m, disk) }
  pure def withProcess(s: State, m: Member, process: Process): State = { ...s, processes: s.processes.set(m, process) }
  pure def withRole(s: State, m: Member, role: Role): State = withProcess(s, m, { ...s.processes.get(m), role: role })
  pure def inRole(s: State, role: Role): Set[Member] = s.processes.keys().filter(m => s.processes.get(m).role == role)
  pure def running(s: State, who: Set[Member]): Set[Member] = who.filter(m => s.processes.get(m).role != Ended)

  /// Whether votes can be lost. Then a map that a majority has accepted counts only once it is shown.
  pure def losesVotes(s: State): bool = s.rules.putBack or s.rules.alone

  /// I12: the maps in force form one chain. I13: every later one continues a map whose command was answered.
  pure def putInForce(s: State, m: ClusterMap): State =
    if (s.inForce.contains(m)) s
    else {
      val rivals = s.inForce.filter(other => not(continues(m, other) or continues(other, m)))
      val forked = blame(s, rivals != Set(), "I12 the maps in force fork")
      val lost = blame(forked, rivals.intersect(s.shown) != Set(), "I13 an answered command is lost")
      { ...lost, inForce: s.inForce.union(Set(m)) }
    }

  /// A member adopts a signed map from any sender. The member exits if the map does not list it.
  pure def learn(s: State, m: Member, signed: ClusterMap): State = {
    val disk = s.disks.get(m)
    if (version(signed) <= version(disk.known)) s
    else if (not(signed.members.contains(m)))
      if (weak(s, "struck-off-member-leads")) s else note(withRole(s, m, Ended), true, "ended")
    else {
      val t = withDisk(s, m, { ...disk, known: signed, promised: max(disk.promised, signed.term) })
      if (signed.term > s.processes.get(m).term) withRole(t, m, StandingBy) else t
    }
  }

  // P25: a voter. It answers whether or not its own map calls it a voter, because that map may be old.

  pure def promise(s: State, voter: Member, candidate: Member): State = {
    val disk = s.disks.get(voter)
    val term = s.processes.get(candidate).term
    val t = learn(s, candidate, disk.known)
    val process = t.processes.get(candidate)
    if (term < disk.promised or not(disk.known.members.contains(candidate))) t
    else withProcess(withDisk(t, voter, { ...disk, promised: term }), candidate,
      { ...process, answered: process.answered.union(Set(voter)), found: process.found.union(Set(disk.vote)) })
  }

  pure def accept(s: State, voter: Member, m: ClusterMap): State = {
    val disk = s.disks.get(voter)
    val isBelow = m.term < disk.promised and not(weak(s, "accepted-below-a-promise"))
    val isOvertaken = m.term == disk.vote.term and version(m) < version(disk.vote) and not(weak(s, "late-map-accepted"))
    if (isBelow or isOvertaken or not(continues(m, disk.known) or weak(s, "late-map-accepted"))) s
    else {
      val by = s.accepted.get(m).union(Set(voter))
      val stored = withDisk(s, voter, { ...disk, promised: max(disk.promised, m.term), vote: m })
      val t = { ...stored, accepted: s.accepted.set(m, by) }
      if (isMajority(by, m) and not(losesVotes(s))) putInForce(t, m) else t
    }
  }

  /// The process dies and starts again, or it gives up for lack of a majority.
  pure def standBy(s: State, m: Member): State = {
    val disk = s.disks.get(m)
    val kept =
      if (weak(s, "vote-forgotten-in-a-crash")) { ...disk, vote: disk.known }
      else if (weak(s, "promise-forgotten-in-a-crash")) { ...disk, promised: max(disk.vote.term, disk.known.term) }
      else disk
    withRole(withDisk(s, m, kept), m, StandingBy)
  }

  // P25: the leader.

  pure def propose(s: State, m: Member, wanted: ClusterMap): State = {
    val process = s.processes.get(m)
    val proposal = { ...wanted, term: process.term, history: wanted.history.append(s.nextId) }
    val t = withProcess(s, m, { ...process, role: Proposing, proposal: proposal, answered: Set(), found: Set() })
    { ...t, nextId: s.nextId + 1, accepted: s.accepted.put(proposal, Set()) }
  }

  pure def maySign(s: State, m: Member): bool = {
    val proposal = s.processes.get(m).proposal
    val by = s.accepted.get(proposal)
    if (weak(s, "signed-before-chosen")) by != Set()
    else if (weak(s, "voters-counted-over-the-union")) isMajority(by, { ...proposal, voters: Set(proposal.voters.flatten()) })
    else isMajority(by, proposal)
  }

  /// The leader signs its proposal, and answers the commands in it.
  pure def sign(s: State, m: Member): State = {
    val proposal = s.processes.get(m).proposal
    val before = newest(s.shown, proposal.with("history", [0]))
    val t = if (isMajority(s.accepted.get(proposal), proposal)) putInForce(s, proposal) else s
    val tookOver = note(t, before.term != 0 and before.term != proposal.term, "take-over")
    val amid = note(tookOver, before.term != proposal.term and proposal.voters.size() > 1, "take-over amid a change")
    val changed = note(amid, before.voters.size() > 1 and proposal.voters.size() == 1, "voters changed")
    val after = note(changed, s.happened.contains("put back"), "in force after a put-back")
    { ...learn(withRole(after, m, Leading), m, proposal), shown: s.shown.union(Set(proposal)) }
  }

  /// I14: a DataNode adopts only maps in force. It takes any signed map that continues its own (P36).
  pure def adopt(s: State, node: int, signed: ClusterMap): State =
    if (not(continues(signed, s.dataNodes.get(node)))) s
    else blame({ ...s, dataNodes: s.dataNodes.set(node, signed) }, not(s.inForce.contains(signed)), "I14 adopted, not in force")

  /// A voter confirms a term if it has promised no higher one.
  pure def confirm(s: State, who: Set[Member]): State = {
    val confirming = who.filter(voter => s.disks.get(voter).promised <= s.refusal.term)
    { ...s, refusal: { ...s.refusal, confirmed: s.refusal.confirmed.union(confirming) } }
  }

  pure def mayRefuse(s: State): bool = s.refusal.at != 0 and {
    val process = s.processes.get(s.refusal.at)
    process.role == Leading and process.term == s.refusal.term
      and (isMajority(s.refusal.confirmed, process.proposal) or weak(s, "refused-by-an-old-map"))
  }

  /// I15: a refusal is based on a map that is at least as new as any that was shown when the call arrived.
  pure def refuse(s: State): State = {
    val isOld = version(s.processes.get(s.refusal.at).proposal) < s.refusal.mustSee
    { ...note(blame(s, isOld, "I15 refused by an old map"), true, "refused"), refusal: NO_REFUSAL }
  }

  // P26: taking over.

  /// `heard`: the highest term that the member has heard of. Incarnations are random, so their order is not that of time.
  pure def beginTry(s: State, m: Member, heard: Term): State = {
    val incarnation = if (weak(s, "term-without-an-incarnation")) 0 else (s.nextId * 37) % INCARNATIONS
    val term = (max(heard, s.disks.get(m).promised) / INCARNATIONS + 1) * INCARNATIONS + incarnation
    val t = withProcess(s, m, { ...s.processes.get(m), role: Trying, term: term, answered: Set(), found: Set() })
    promise({ ...t, nextId: s.nextId + 1 }, m, m)
  }

  /// The map on which a new leader builds: the latest among the newest map in force and the votes that continue it.
  pure def baseOf(s: State, m: Member): ClusterMap = {
    val known = s.disks.get(m).known
    s.processes.get(m).found.filter(vote => continues(vote, known)).fold(known, (best, vote) =>
      if (if (weak(s, "newest-by-version")) version(vote) > version(best) else isLater(vote, best)) vote else best)
  }

  pure def askDataNodes(s: State, m: Member, nodes: Set[int]): State =
    if (weak(s, "datanodes-not-asked")) s else nodes.fold(s, (t, node) => learn(t, m, s.dataNodes.get(node)))

  /// Only the voters of the base count, whatever the member's own map said.
  pure def mayTakeOver(s: State, m: Member): bool = {
    val process = s.processes.get(m)
    val base = baseOf(s, m)
    process.role == Trying and isMajority(process.answered, if (weak(s, "only-old-voters-asked")) s.disks.get(m).known else base)
  }

  // P29: voters change from the old set, through both sets, to the new set. The first map of a term changes nothing, and each
  // later map waits until the previous one is in force.

  pure def ended(m: ClusterMap): ClusterMap = { ...m, voters: Set(m.target) }

  pure def towards(s: State, m: ClusterMap, target: Set[Member]): ClusterMap =
    if (m.voters.size() > 1) ended(m)
    else { ...m, target: target, voters: Set(target).union(if (weak(s, "voters-changed-at-once")) Set() else m.voters) }

  pure def takeOver(s: State, m: Member): State =
    propose(s, m, if (weak(s, "voters-changed-by-a-first-map")) ended(baseOf(s, m)) else baseOf(s, m))

  // P32: a member becomes leader without promises, and removes the other members.

  pure def goOnAlone(s: State, m: Member): State = {
    val asked = if (weak(s, "alone-from-its-own-map")) s else askDataNodes(s, m, s.dataNodes.keys())
    if (asked.processes.get(m).role == Ended) asked
    else {
      val t = beginTry(asked, m, 0)
      val proposed = propose(t, m, { ...baseOf(t, m), members: Set(m), voters: Set(Set(m)), target: Set(m) })
      note(sign(accept(proposed, m, proposed.processes.get(m).proposal), m), true, "alone")
    }
  }
}
