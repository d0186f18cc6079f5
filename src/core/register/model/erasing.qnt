/// Erasing a tombstone (P14). Every replica of every live configuration must be ready: it holds exactly the tombstone, or it
/// holds nothing, refuses everything up to the tombstone, and forgets no less (src/datanode/replica/erase-executor.ts).
module erasing {
  import words.* from "./words"
  import acceptor.* from "./acceptor"
  import coordinator.* from "./coordinator"

  pure val NOT_ERASING: Erasing = { ballot: ABSENT, holders: Set() }

  pure def begins(s: State, t: Ballot): State = { ...s, erasing: { ballot: t, holders: Set() } }

  pure def confirms(s: State, n: Node): State =
    { ...s, erasing: { ...s.erasing, holders: s.erasing.holders.union(Set(n)) } }

  /// A replica without the file is ready once its erase floor is raised. The tombstone is known to be chosen before any replica
  /// is asked.
  pure def mayRaise(s: State, n: Node): bool = and {
    s.hints.contains(s.erasing.ballot),
    s.replicas.get(n).accepted == ABSENT,
    s.replicas.get(n).configuration > 0
  }

  pure def raised(replica: Replica, t: Ballot, value: Head, planted: str): Replica = {
    val nothing = forgetting(value, planted)
    val memory = if (nothing.log.length() > replica.head.log.length()) nothing else replica.head
    val sworn = { ...replica, everErased: max(replica.everErased, t) }
    if (planted == "absent-unraised") sworn
    else { ...sworn, head: memory, diskHead: memory, eraseFloor: max(replica.eraseFloor, t) }
  }

  /// The head that remains after erasing: only the newest stamp, and the ghost log for the checks.
  pure def forgetting(value: Head, planted: str): Head = {
    val newest = value.window.fold(value.forgotten, (high, o) => max(high, o.stamp))
    { ...NO_HEAD, log: value.log, forgotten: if (planted == "erase-forgets-nothing") 0 else newest }
  }

  pure def mayErase(s: State, n: Node): bool = and {
    s.replicas.get(n).accepted == s.erasing.ballot,
    s.erasing.ballot != ABSENT,
    nodesOf(s.rules.configurations.get(s.move.issued)).forall(r => s.erasing.holders.contains(r))
      or s.rules.planted == "erases-on-one-word" and s.erasing.holders.size() > 0
  }

  /// In one transaction: check that the replica still holds exactly that ballot, remove the file, raise the erase floor and
  /// `forgotten`.
  pure def erased(replica: Replica, planted: str): Replica = {
    val nothing = forgetting(replica.head, planted)
    { ...replica, accepted: ABSENT, head: nothing, chosen: false, diskAccepted: ABSENT, diskHead: nothing,
      everErased: max(replica.everErased, replica.accepted),
      eraseFloor: if (planted == "no-erase-floor") replica.eraseFloor else max(replica.eraseFloor, replica.accepted) }
  }
}
