/// The change function: from the head that phase 1 showed to the head that is proposed (src/core/register/decide.ts; P12, P13).
module head {
  import words.* from "./words"

  type Verdict = Recorded | Stale | Rejected | Changed
  /// `next` is the head to propose, with the change or with the recorded refusal.
  type Decision = { verdict: Verdict, applied: bool, next: Head }

  /// Adds an outcome to the list of recent operations. If it is full, the smallest stamp goes, and `forgotten` rises to it (P12).
  pure def remember(base: Head, outcome: Outcome, room: int, planted: str): { window: Set[Outcome], forgotten: int } = {
    val window = base.window.union(Set(outcome))
    if (window.size() <= room) { window: window, forgotten: base.forgotten }
    else {
      val oldest = window.fold(outcome, (low, o) => if (o.stamp < low.stamp) o else low)
      val forgotten = if (planted == "forgets-quietly") base.forgotten else max(base.forgotten, oldest.stamp)
      { window: window.exclude(Set(oldest)), forgotten: forgotten }
    }
  }

  pure def refuses(base: Head, kind: Kind): bool = match kind {
    | Put => false
    | Create => not(base.tombstone)
    | Remove => base.tombstone
  }

  /// Decides an operation against a head that is known to be chosen. The id is looked up before any precondition (P12).
  pure def decide(base: Head, op: Op, kind: Kind, stamp: int, rules: Rules): Decision = {
    val recorded = base.window.filter(o => o.op == op)
    if (recorded != Set()) { verdict: Recorded, applied: recorded.exists(o => o.applied), next: base }
    else if (stamp <= base.forgotten) { verdict: Stale, applied: false, next: base }
    else {
      val applied = not(refuses(base, kind))
      val memory = remember(base, { op: op, stamp: stamp, applied: applied }, rules.window, rules.planted)
      val after: Head = {
        log: base.log.append(if (applied) op else -op),
        version: if (applied) base.version + 1 else base.version,
        tombstone: if (applied) kind == Remove else base.tombstone,
        window: memory.window,
        forgotten: memory.forgotten
      }
      { verdict: if (applied) Changed else Rejected, applied: applied, next: after }
    }
  }
}
