/// The acceptor of a replica (P1-P5, P24), and what crashes and evictions leave of it (src/core/register/acceptor.ts, promises.ts,
/// counter.ts). Every step is a commit of its own: check and write are one step, and the answer comes after it (P1, I1).
module acceptor {
  import words.* from "./words"
  import checks.* from "./checks"

  /// How far above the counter a replica raises its durable ceiling.
  pure val CEILING_STEP = 1

  /// An empty disk. Configuration 0 means that the node belongs to none yet.
  pure def newReplica(configuration: int): Replica = {
    accepted: ABSENT, head: NO_HEAD, chosen: false, diskAccepted: ABSENT, diskHead: NO_HEAD,
    promise: ABSENT, bucketFloor: ABSENT, counter: 0, ceilingAtStart: 0, ceiling: 1, eraseFloor: ABSENT,
    configuration: configuration, everPromised: ABSENT, everErased: ABSENT
  }

  /// The floor of P2 without the ceiling, which is a bare counter.
  pure def floor(replica: Replica): Ballot =
    max(max(replica.promise, replica.bucketFloor), max(replica.eraseFloor, replica.accepted))

  pure def wouldPromise(replica: Replica, b: Ballot): bool =
    configurationOf(b) == replica.configuration and counterOf(b) >= replica.ceilingAtStart and b > floor(replica)

  /// Before a replica hears, promises or issues a counter, it raises its durable ceiling above that counter (P3).
  pure def underCeiling(replica: Replica, counter: int): Replica = {
    ...replica,
    counter: max(replica.counter, counter),
    ceiling: if (counter >= replica.ceiling) counter + CEILING_STEP else replica.ceiling
  }

  pure def promise(replica: Replica, b: Ballot): Replica =
    { ...underCeiling(replica, counterOf(b)), promise: max(replica.promise, b), everPromised: max(replica.everPromised, b) }

  /// Whether replica `r` takes an accept. It takes a marked one (P24) if it would promise the ballot and has accepted nothing
  /// above the base. The coordinator's own replica has promised the ballot already, and the coordinator itself decides when to
  /// ask it.
  pure def takes(replica: Replica, r: Node, msg: Accept, planted: str): bool =
    if (msg.marked and nodeOf(msg.ballot) != r)
      wouldPromise(replica, msg.ballot) and (replica.accepted <= msg.base or planted == "base-unchecked")
        // Refuse an absent base that has forgotten less than this replica (P14).
        and (replica.accepted != ABSENT or replica.head.forgotten <= msg.forgotten or planted == "fold-forgets")
    else
      configurationOf(msg.ballot) == replica.configuration
        and counterOf(msg.ballot) >= replica.ceilingAtStart
        // Refuse the erased ballot itself, too: its accept may still be on its way (P14, I9).
        and (msg.ballot > replica.eraseFloor or planted == "takes-the-erased-ballot")
        and msg.ballot >= (if (planted == "accept-below-promise") replica.accepted else floor(replica))

  pure def store(replica: Replica, b: Ballot, value: Head, chosen: bool, planted: str): Replica = {
    ...replica, accepted: b, head: value, chosen: chosen,
    diskAccepted: if (planted == "ack-before-fsync") replica.diskAccepted else b,
    diskHead: if (planted == "ack-before-fsync") replica.diskHead else value
  }

  pure def accept(replica: Replica, msg: Accept, planted: str): Replica = {
    val same = replica.accepted == msg.ballot
    val heard = underCeiling(replica, counterOf(msg.ballot))
    val stored = store(heard, msg.ballot, msg.head, same and replica.chosen, planted)
    // P7: the coordinator's next ballot is promised in the same step.
    if (msg.next == ABSENT) stored
    else if (planted == "next-above-ceiling")
      { ...stored, promise: max(stored.promise, msg.next), everPromised: max(stored.everPromised, msg.next) }
    else promise(stored, msg.next)
  }

  /// The process dies and starts again. Memory is lost, and everything below the old ceiling counts as promised (P2, P3).
  pure def restart(replica: Replica, keepsMark: bool, planted: str): Replica = {
    ...replica,
    accepted: replica.diskAccepted, head: replica.diskHead,
    chosen: keepsMark and replica.chosen and replica.accepted == replica.diskAccepted,
    promise: ABSENT, bucketFloor: ABSENT,
    ceilingAtStart: if (planted == "no-ceiling") 0 else replica.ceiling,
    counter: if (planted == "no-ceiling" or planted == "ballot-reuse") counterOf(replica.diskAccepted) else replica.ceiling
  }

  /// The promise table is full. The promise is dropped, and the floor of its bucket rises (P2).
  pure def evict(replica: Replica, planted: str): Replica = {
    ...replica, promise: ABSENT,
    bucketFloor: if (planted == "evict-without-floor") replica.bucketFloor else max(replica.bucketFloor, replica.promise)
  }

  /// Learns a value that a peer knows to be chosen, whatever was promised. This is not a vote (Acceptor.learns).
  pure def learn(replica: Replica, from: Replica): Replica =
    store(underCeiling(replica, counterOf(from.accepted)), from.accepted, from.head, true, "")

  /// The replica's answer to a prepare or a read. An absent file counts as chosen.
  pure def shown(replica: Replica): Shown =
    { ballot: replica.accepted, head: replica.head, chosen: replica.chosen or replica.accepted == ABSENT }
}
