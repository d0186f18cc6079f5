/// Changing the replicas: configuration 1, joint 2, 3 (P5, P10, P16). The old set may consist of survivors only (P18). The model
/// has one file, so a rescan is about one key.
module configurations {
  import words.* from "./words"
  import checks.* from "./checks"
  import acceptor.* from "./acceptor"
  import coordinator.* from "./coordinator"

  /// P18: a replica set without its dead replicas, which never answer again (src/core/cluster/map/standing.ts). R of the survivors are
  /// scanned, not N-W+1.
  pure def survivorsOf(group: ReplicaSet, dead: Set[Node]): ReplicaSet = {
    val nodes = group.nodes.exclude(dead)
    val w = group.w - group.nodes.intersect(dead).size()
    { nodes: nodes, w: max(1, w), r: if (group.r < nodes.size()) group.r else nodes.size() }
  }

  /// The set that the change began with, without its dead.
  pure def oldSet(s: State): ReplicaSet =
    survivorsOf(s.rules.configurations.get(1).fold({ nodes: Set(), w: 0, r: 0 }, (_, group) => group), s.rules.dead)

  /// A replica dies permanently. Everything that it or its coordinator had in memory or on disk is lost.
  pure def dies(s: State, n: Node): State =
    { ...s,
      replicas: s.replicas.setBy(n, replica => { ...replica, configuration: DEAD }),
      coordinators: s.coordinators.set(n, FREE) }

  /// The joint configuration is issued only after the operator has declared these replicas dead.
  pure def areDead(s: State): bool =
    s.rules.dead.forall(n => s.replicas.get(n).configuration == DEAD) or s.rules.planted == "dead-lives"

  pure def adopters(s: State, configuration: int): Set[Node] =
    s.replicas.keys().filter(n => s.replicas.get(n).configuration >= configuration)

  /// N-min(R,W)+1 replicas of the old set have adopted the joint configuration, so no old quorum can form (P16).
  pure def barrier(s: State): bool = {
    val group = oldSet(s)
    val smallest = if (group.r < group.w) group.r else group.w
    or {
      group.nodes.intersect(adopters(s, 2)).size() >= group.nodes.size() - smallest + 1,
      s.rules.planted == "no-barrier"
    }
  }

  pure def scan(s: State, n: Node): State = {
    val replica = s.replicas.get(n)
    val t = {
      ...s, move: { ...s.move, scanned: s.move.scanned.union(Set(n)), present: s.move.present or replica.accepted != ABSENT }
    }
    if (replica.accepted == ABSENT) withMemory(t, replica.head) else t
  }

  /// A new replica copies, durably, what is remembered of an absent file.
  pure def remembers(replica: Replica, memory: Head): Replica =
    if (replica.accepted != ABSENT or replica.head.log.length() >= memory.log.length()) replica
    else { ...replica, head: memory, diskHead: memory }

  /// R replicas of the old set were scanned. They intersect every write quorum, and every set of N-R+1 replicas that decided a
  /// read.
  pure def scannedEnough(s: State): bool = {
    val group = oldSet(s)
    s.move.scanned.size() >= (if (s.rules.planted == "scans-one-replica" or s.rules.planted == "survivors-too-few") 1 else group.r)
  }

  /// The joint configuration may end if the file existed nowhere, or if a settle in the joint configuration stored it at W
  /// replicas of both sets. Also, W replicas of the new set must know the file's forgotten stamp.
  pure def mayFinish(s: State): bool = and {
    s.move.issued == 2,
    scannedEnough(s),
    s.move.done or not(s.move.present),
    or {
      s.move.memory.log == [],
      s.rules.planted == "moves-without-memory",
      s.rules.configurations.get(3).forall(group => s.move.told.intersect(group.nodes).size() >= group.w)
    }
  }

  /// A replica adopts the newest map issued. Its coordinator drops the operation under way and the next promise (P7).
  pure def adopt(s: State, n: Node): State =
    { ...s,
      replicas: s.replicas.setBy(n, replica => { ...replica, configuration: s.move.issued }),
      coordinators: s.coordinators.setBy(n, c => { ...c, phase: Idle, ready: ABSENT }) }

  /// I8: once something is final in a newer configuration, the replicas that are left in an older one reach neither its R nor its
  /// W.
  pure def oldIsClosed(s: State): bool =
    s.rules.configurations.keys().forall(k => {
      val left = s.replicas.keys().filter(n => s.replicas.get(n).configuration == k)
      val sets = s.rules.configurations.get(k)
      or {
        s.final.keys().forall(b => configurationOf(b) <= k),
        not(reaches(sets, left, readNeed)) and not(reaches(sets, left, writeNeed))
      }
    })
}
