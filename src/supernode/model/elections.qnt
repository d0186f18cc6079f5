/// The runs of the model of several SuperNodes: what may happen at each step, and the initial states.
module elections {
  import voting.* from "./voting"

  var s: State

  pure val DATANODES = Set(1, 2)

  pure def begin(rules: Rules, members: Set[Member], voters: Set[Member]): State = {
    val first = { term: 0, history: [0], members: members, voters: Set(voters), target: voters }
    val disks = members.mapBy(_ => { promised: 0, vote: first, known: first })
    {
      rules: rules, disks: disks, saved: disks,
      processes: members.mapBy(_ => { role: StandingBy, term: 0, answered: Set(), found: Set(), proposal: first }),
      dataNodes: DATANODES.mapBy(_ => first),
      refusal: NO_REFUSAL, accepted: Map(), shown: Set(first), nextId: 1,
      inForce: Set(first), happened: Set(), broken: Set()
    }
  }

  val members = s.disks.keys()
  val newestShown = newest(s.shown, s.dataNodes.get(1))

  /// What the rules need once votes can be lost: a DataNode that answers has the newest map that was shown, and no other
  /// leader is about to show one.
  val dataNodesKnow = DATANODES.exists(node => s.dataNodes.get(node) == newestShown)
    and inRole(s, Proposing).forall(m => not(maySign(s, m)))

  /// A member starts an election. It has heard which term some other member has promised.
  action tryToLead = {
    nondet m = inRole(s, StandingBy).oneOf()
    nondet other = members.oneOf()
    s' = beginTry(s, m, s.disks.get(other).promised)
  }

  action collectPromises = {
    nondet m = inRole(s, Trying).oneOf()
    nondet who = members.powerset().oneOf()
    nondet nodes = DATANODES.powerset().oneOf()
    val promised = running(s, who).fold(s, (t, voter) => promise(t, voter, m))
    val t = askDataNodes(promised, m, if (losesVotes(s)) DATANODES else nodes)
    s' = if (mayTakeOver(t, m) and (not(losesVotes(s)) or dataNodesKnow)) takeOver(t, m) else t
  }

  action sendProposal = {
    nondet m = inRole(s, Proposing).oneOf()
    nondet who = members.powerset().oneOf()
    nondet hearsAnswers = Set(1, 2, 3).oneOf()
    val t = running(s, who).fold(s, (u, voter) => accept(u, voter, s.processes.get(m).proposal))
    s' = if (hearsAnswers > 1 and maySign(t, m)) sign(t, m) else t
  }

  action deliverLate = {
    nondet proposal = s.accepted.keys().oneOf()
    nondet voter = running(s, members).oneOf()
    s' = accept(s, voter, proposal)
  }

  action command = {
    nondet m = inRole(s, Leading).union(if (weak(s, "two-maps-of-one-version")) inRole(s, Proposing) else Set()).filter(l =>
      s.disks.get(l).known.term == s.processes.get(l).term).oneOf()
    nondet target = s.disks.get(m).known.members.powerset().filter(v => v.size() % 2 == 1).oneOf()
    val known = s.disks.get(m).known
    s' = propose(s, m, if (s.rules.changes) towards(s, known, target) else known)
  }

  action tellMember = {
    nondet signed = s.shown.oneOf()
    nondet m = running(s, members).oneOf()
    s' = learn(s, m, signed)
  }

  action tellDataNode = {
    nondet signed = (if (losesVotes(s)) Set(newestShown) else s.shown).oneOf()
    nondet node = DATANODES.oneOf()
    s' = adopt(s, node, signed)
  }

  action crash = {
    nondet m = running(s, members).oneOf()
    s' = standBy(s, m)
  }

  action receiveCall = {
    nondet m = inRole(s, Leading).oneOf()
    nondet who = members.powerset().oneOf()
    val refusal = { at: m, term: s.processes.get(m).term, mustSee: version(newestShown), confirmed: Set() }
    val t = confirm({ ...s, refusal: refusal }, running(s, who))
    s' = if (mayRefuse(t)) refuse(t) else t
  }

  action answerCall = {
    nondet who = members.powerset().oneOf()
    val t = confirm(s, running(s, who))
    all { mayRefuse(t), s' = refuse(t) }
  }

  action saveDirectory = {
    nondet m = members.oneOf()
    s' = { ...s, saved: s.saved.set(m, s.disks.get(m)) }
  }

  /// An operator restores a member's old directory. All members are stopped first, because a running leader could count the same
  /// voter twice.
  action putDirectoryBack = {
    nondet m = members.filter(n => s.saved.get(n) != s.disks.get(n)).oneOf()
    val stopped = running(s, members).fold(s, (t, n) => standBy(t, n))
    s' = note(withDisk({ ...stopped, accepted: Map() }, m, s.saved.get(m)), true, "put back")
  }

  /// A member continues without the others, which are down at that moment (P32). They may return once a DataNode has the new map.
  action withoutOthers = all {
    not(s.happened.contains("alone")), version(newestShown) > 1, dataNodesKnow,
    nondet m = running(s, members).oneOf()
    s' = goOnAlone(running(s, members).fold(s, (t, n) => standBy(t, n)), m)
  }

  // Listing an alternative several times makes it more likely, which helps runs to make progress.

  action lead = any { collectPromises, collectPromises, sendProposal, sendProposal, sendProposal, command, command }

  action disturb = any { tryToLead, tryToLead, tryToLead, crash, crash, deliverLate, tellMember }

  action step = any {
    lead, lead, lead, lead, disturb, disturb, any { tellDataNode, receiveCall, answerCall },
    all { losesVotes(s), tellDataNode },
    all { s.rules.putBack, any { saveDirectory, putDirectoryBack, tellDataNode } },
    all { s.rules.alone, any { withoutOthers, tellDataNode } }
  }

  /// For runs about what the members choose, without DataNodes and refusals.
  action stepVoting = any { lead, lead, lead, any { tryToLead, tryToLead, crash } }

  /// For runs about refusals.
  action stepRefusing = any { lead, lead, tryToLead, receiveCall, answerCall }

  /// For runs about requests that arrive late.
  action stepLate = any { lead, lead, lead, deliverLate, any { tryToLead, crash } }

  val brokenRules = s.broken
  val safe = s.broken == Set()

  pure val SOUND: Rules = { planted: "", changes: false, putBack: false, alone: false }

  action three(rules: Rules): bool = s' = begin(rules, 1.to(3), 1.to(3))

  action changing(planted: str): bool = {
    nondet voters = Set(Set(1), 1.to(3), 1.to(5)).oneOf()
    s' = begin({ ...SOUND, planted: planted, changes: true }, 1.to(5), voters)
  }

  action weakened(planted: str): bool = three({ ...SOUND, planted: planted })
  action puttingBack(planted: str): bool = three({ ...SOUND, planted: planted, putBack: true })
  action goingAlone(planted: str): bool = three({ ...SOUND, planted: planted, alone: true })
  action changingThree(planted: str): bool = three({ ...SOUND, planted: planted, changes: true })

  action init = three(SOUND)
  action initFive = s' = begin(SOUND, 1.to(5), 1.to(5))
}
