/// A disk is saved, and put back later (P34; src/core/cluster/map/lineage.ts). It is let in only if its commit count has not fallen. The
/// count never goes down while a disk runs, so this means that no commit has raised it since the disk was saved. The model checks
/// that a replica may forget everything else. It assumes that others have heard of every commit.
module lineage {
  import words.* from "./words"
  import acceptor.* from "./acceptor"

  /// No commit between these two states of a disk has raised the count. Promises and the mark "chosen" do not raise it.
  pure def hasSameCount(saved: Replica, now: Replica, planted: str): bool = and {
    (saved.diskAccepted == now.diskAccepted and saved.diskHead == now.diskHead) or planted == "accepts-uncounted",
    saved.ceiling == now.ceiling or planted == "ceiling-uncounted",
    saved.configuration == now.configuration or planted == "map-uncounted",
    saved.eraseFloor == now.eraseFloor
  }

  /// The replica after a start on the saved disk. The ghosts remember what it did in between.
  pure def fromSaved(saved: Replica, now: Replica, planted: str): Replica =
    { ...restart(saved, true, planted), everPromised: now.everPromised, everErased: now.everErased }
}
