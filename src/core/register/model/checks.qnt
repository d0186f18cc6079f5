/// The checks. Each runs at the step that could break it, and adds the number of the broken rule to `broken`, a ghost.
module checks {
  import words.* from "./words"

  pure def blame(s: State, bad: bool, rule: str): State = if (bad) { ...s, broken: s.broken.union(Set(rule)) } else s

  /// I3, exactly once (P12, P13): a final log applies no operation twice, and none that its client was told had failed.
  pure def checkLog(s: State, log: List[Op]): State = {
    val twice = log.indices().exists(i => log[i] > 0 and log.indices().exists(j => j > i and log[j] == log[i]))
    val undone = s.operations.keys().exists(op =>
      (s.operations.get(op).answer == Refused or s.operations.get(op).answer == Nothing) and holds(log, op))
    blame(blame(s, twice, "P12 applied twice"), undone, "P13 applied after the client was told it is not")
  }

  /// From now on `b` counts as the file's value, because it is chosen, or an answer or another value was based on it. I3, I4:
  /// every value accepted at a higher ballot extends it, now and later, and all final values are on one chain.
  pure def makeFinal(s: State, b: Ballot, value: Head): State =
    if (b == ABSENT or s.final.keys().contains(b)) s
    else {
      val lost = s.votes.keys().exists(v => v > b and not(isPrefix(value.log, s.votes.get(v).head.log)))
      val forked = s.final.keys().exists(f =>
        not(if (f < b) isPrefix(s.final.get(f), value.log) else isPrefix(value.log, s.final.get(f))))
      val t = blame(s, lost or forked, "I3 a final value is lost")
      checkLog({ ...t, final: t.final.put(b, value.log) }, value.log)
    }

  /// Replica `r` votes for `value` at `b`.
  pure def vote(s: State, r: Node, b: Ballot, value: Head): State = {
    val before = if (s.votes.keys().contains(b)) s.votes.get(b) else { head: value, by: Set() }
    val by = before.by.union(Set(r))
    val below = b < s.replicas.get(r).everPromised
    val erased = b <= s.replicas.get(r).everErased
    val lost = s.final.keys().exists(f => f < b and not(isPrefix(s.final.get(f), value.log)))
    val t = blame(
      blame(blame(s, below, "I2 accepted below a promise"), lost, "I3 a final value is lost"),
      before.head != value, "I3 two values at one ballot")
    val voted = { ...blame(t, erased, "I9 an erased ballot came back"), votes: t.votes.put(b, { head: value, by: by }) }
    if (reaches(s.rules.configurations.get(configurationOf(b)), by, writeNeed)) makeFinal(voted, b, value) else voted
  }

  /// A client is told `log`. When it asked, `mustSee` entries were known. I4, P8, P11.
  pure def tell(s: State, log: List[Op], mustSee: int, rule: str): State = {
    val t = blame(s, log.length() < mustSee or not(comparable(log, s.told)), rule)
    { ...t, told: if (log.length() > t.told.length()) log else t.told }
  }
}
