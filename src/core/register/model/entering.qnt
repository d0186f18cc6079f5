/// A DataNode comes back with a copy of its disk while its old incarnation lives on (P35; src/supernode/membership/fencing.ts,
/// CatchUp.enter). Here the new incarnation is a node of its own. Configuration 3 is configuration 1 with the new incarnation in
/// place of the old one.
module entering {
  import words.* from "./words"
  import acceptor.* from "./acceptor"
  import coordinator.* from "./coordinator"
  import configurations.* from "./configurations"

  pure val OLD_RUN: Node = 1
  pure val NEW_RUN: Node = 6

  /// The disk is copied, and the new numbers are issued. The old incarnation never adopts them, and goes on as before.
  pure def comesBack(s: State): State = {
    val copy = { ...restart(s.replicas.get(OLD_RUN), true, s.rules.planted), configuration: 0 }
    { ...withReplica(s, NEW_RUN, copy), move: { ...s.move, issued: 3 } }
  }

  pure def isEntering(s: State): bool =
    s.replicas.keys().contains(NEW_RUN) and s.move.issued == 3 and s.replicas.get(NEW_RUN).configuration == 0

  /// The new incarnation asks replicas that have adopted the new numbers. The others first settle any value not known to be
  /// chosen.
  pure def mayCopyHeld(s: State, n: Node): bool = {
    val other = s.replicas.get(n)
    and {
      other.configuration == 3 or s.rules.planted == "no-fence" or s.rules.planted == "asks-too-early",
      other.chosen or other.accepted <= s.replicas.get(NEW_RUN).accepted or s.rules.planted == "takes-the-unsettled"
    }
  }

  pure def takesOver(s: State, n: Node): State = {
    val other = s.replicas.get(n)
    val own = s.replicas.get(NEW_RUN)
    val learned = { ...learn(own, other), chosen: other.chosen }
    { ...withReplica(s, NEW_RUN, if (other.accepted > own.accepted) learned else own),
      move: { ...s.move, scanned: s.move.scanned.union(Set(n)) } }
  }

  /// The new incarnation adopts the new numbers, and can vote from then on. Before that, the barrier of P16 must shut out the old
  /// incarnation, and R others must have been asked.
  pure def mayEnter(s: State): bool = or {
    barrier(s) and (scannedEnough(s) or s.rules.planted == "copies-nothing"),
    scannedEnough(s) and s.rules.planted == "no-fence",
    s.move.scanned != Set() and s.rules.planted == "fence-of-one"
  }
}
