/// The types of the model: ballots, heads, replicas, coordinators and the whole state (docs/internals/protocol/register.md).
module words {
  type Node = int
  type Op = int

  /// (configuration, counter, node) in one number, so that ballots compare as numbers. 0 is absent, the lowest ballot.
  type Ballot = int
  pure val ABSENT: Ballot = 0
  pure def ballot(configuration: int, counter: int, node: Node): Ballot = 1000 * configuration + 10 * counter + node
  pure def configurationOf(b: Ballot): int = b / 1000
  pure def counterOf(b: Ballot): int = (b / 10) % 100
  pure def nodeOf(b: Ballot): Node = b % 10
  pure def max(a: int, b: int): int = if (a > b) a else b

  /// The operations on a file: put, put if absent, delete.
  type Kind = Put | Create | Remove

  type Outcome = { op: Op, stamp: int, applied: bool }

  /// A file's head. `log` is a ghost variable, which only the checks use. It lists everything that became of the file: the number
  /// of each applied operation, and minus the number of each recorded refusal.
  type Head = { log: List[Op], version: int, tombstone: bool, window: Set[Outcome], forgotten: int }
  pure val NO_HEAD: Head = { log: [], version: 0, tombstone: true, window: Set(), forgotten: 0 }

  type ReplicaSet = { nodes: Set[Node], w: int, r: int }
  /// One set, or two while the configuration is joint (P10).
  type Configuration = Set[ReplicaSet]

  /// The configuration of a replica that died permanently. No ballot belongs to it, so the replica answers nothing.
  pure val DEAD = -1

  /// A DataNode as a replica. On disk: the accepted ballot and head (`disk…` is what a crash falls back to), the ceiling, the
  /// floor and the stamp that erasing left behind, and the adopted configuration. In memory: the promise, the floor of the
  /// bucket, the counter, and the chosen mark, which is written lazily.
  type Replica = {
    accepted: Ballot, head: Head, chosen: bool, diskAccepted: Ballot, diskHead: Head,
    promise: Ballot, bucketFloor: Ballot, counter: int, ceilingAtStart: int, ceiling: int,
    eraseFloor: Ballot, configuration: int,
    // Ghosts: the highest ballot that it ever promised, restarts included, and the highest that it erased.
    everPromised: Ballot, everErased: Ballot
  }

  /// A replica's state as reported in a promise or in the answer to a read.
  type Shown = { ballot: Ballot, head: Head, chosen: bool }

  type Phase = Idle | Preparing | Accepting

  /// A DataNode as a coordinator: one operation of the file at a time.
  pure val NO_OP: Op = -1
  /// SETTLE is a settle that a reader waits for. RESCAN carries the file over into a joint configuration (P16).
  pure val SETTLE: Op = 0
  pure val RESCAN: Op = -2
  type Coordinator = {
    phase: Phase, op: Op, attempt: int, proposed: bool, mustSee: int,
    ballot: Ballot, answers: Node -> Shown,
    head: Head, settling: bool, marked: bool, acks: Set[Node], next: Ballot,
    // P7: the next promise, when it may be used, and the head that it builds on.
    ready: Ballot, readyHead: Head,
    // The last ballot of which it saw W accepts, and its head.
    known: Ballot, knownHead: Head
  }

  /// An accept on the network. It stays there, so it can arrive at any time, more than once, or never. P24: `marked` with `base`,
  /// and with what the base had forgotten.
  type Accept = { ballot: Ballot, head: Head, marked: bool, base: Ballot, forgotten: int, next: Ballot }

  type Answer = Pending | Applied | Refused | Nothing | Unknown

  /// An operation as its client sees it (src/client/files/attempts.ts). `open`: attempts that may still be carried out.
  type Operation = { kind: Kind, stamp: int, last: int, open: int, sent: int, answer: Answer, mustSee: int }

  type Reading = { active: bool, configuration: int, mustSee: int, answers: Node -> Shown }

  /// A change of configuration (P16): the newest map issued, the scanned replicas, whether they had the file, whether it is
  /// carried over, what is remembered of an absent file (P14), and the new replicas that know it.
  type Move = { issued: int, scanned: Set[Node], present: bool, done: bool, memory: Head, told: Set[Node] }

  /// Erasing the tombstone at `ballot`: the replicas that were found ready (P14).
  type Erasing = { ballot: Ballot, holders: Set[Node] }

  type Rules = {
    configurations: int -> Configuration, erase: bool,
    window: int, attemptsMax: int, countersMax: int, crashesMax: int,
    // `fold`: P24 is in use. `ahead`: its base may also be a value that the coordinator saw chosen, before its own replica has
    // it. `carry`: P7 is in use.
    fold: bool, ahead: bool, carry: bool,
    // P18: replicas of the old set that die permanently. The change begins when they are declared dead.
    dead: Set[Node],
    // P34: operators save disks, and put them back later.
    backups: bool,
    // The name of a weakened rule, or "".
    planted: str
  }

  type State = {
    rules: Rules,
    replicas: Node -> Replica,
    coordinators: Node -> Coordinator,
    accepts: Set[Accept],
    // Chosen ballots whose hint is on its way.
    hints: Set[Ballot],
    operations: Op -> Operation,
    reading: Reading,
    move: Move,
    erasing: Erasing,
    crashes: int,
    // P34: what a disk held when it was last saved, and how often a saved disk was let in again.
    saved: Node -> Replica, putBack: int,
    // Ghosts. `votes`: every replica that ever accepted a ballot, and its value. `final`: ballots that are chosen, or that an
    // answer was based on. `told`: the longest log that a client was told of. `acknowledged`: the longest that was acknowledged.
    // `broken`: the rules that were seen broken.
    votes: Ballot -> { head: Head, by: Set[Node] },
    final: Ballot -> List[Op],
    told: List[Op],
    acknowledged: List[Op],
    broken: Set[str]
  }

  pure def reaches(sets: Configuration, nodes: Set[Node], need: (ReplicaSet) => int): bool =
    sets.forall(group => group.nodes.intersect(nodes).size() >= need(group))
  pure def readNeed(group: ReplicaSet): int = group.r
  pure def writeNeed(group: ReplicaSet): int = group.w
  pure def decisiveNeed(group: ReplicaSet): int = group.nodes.size() - group.r + 1
  pure def nodesOf(sets: Configuration): Set[Node] = sets.map(group => group.nodes).flatten()

  pure def isPrefix(short: List[Op], long: List[Op]): bool =
    short.length() <= long.length() and long.slice(0, short.length()) == short
  pure def comparable(a: List[Op], b: List[Op]): bool = isPrefix(a, b) or isPrefix(b, a)
  pure def holds(log: List[Op], op: Op): bool = log.select(entry => entry == op).length() > 0
}
