/** Seeds that once failed, and why. Each stands for a mistake that has been fixed (docs/testing.md). */
export interface FailedSeed {
  readonly seed: number;
  /** Never `all`: which recipe that picks for a seed changes whenever a recipe is added. */
  readonly recipe: string;
  readonly why: string;
}

export const FAILED_SEEDS: readonly FailedSeed[] = [
  {
    seed: 89,
    recipe: "swarm",
    why: "a settle was answered with the result of an earlier one of the same file: a stale strong read",
  },
  { seed: 108, recipe: "swarm", why: "a peer that answered nothing was never given up, because each call to it ended sooner" },
  { seed: 23, recipe: "crashes", why: "a put that was delivered twice was applied after it had definitely failed" },
  { seed: 222, recipe: "supernode", why: "a complete listing lacked a put whose log entry had been replaced by a newer one" },
  { seed: 36, recipe: "crashes", why: "a complete listing showed an older version, for the same reason as seed 222" },
  { seed: 26, recipe: "hot", why: "a complete listing showed a removed file, for the same reason as seed 222" },
  {
    seed: 1_022_217,
    recipe: "swarm",
    why: "a replica that caught up never got a value that a settle had found chosen without it",
  },
  { seed: 1_029_664, recipe: "duels", why: "the same as seed 1,022,217, with five replicas" },
  { seed: 1_087_964, recipe: "crashes", why: "the same as seed 1,022,217, after a restart" },
  {
    seed: 1_025_606,
    recipe: "supernode",
    why: "the check expected of an early answer what only W accepts guarantee (bug in the check)",
  },
  {
    seed: 1_090_149,
    recipe: "partitions",
    why: "an abandoned attempt was applied between the last read and the last listing (bug in the check)",
  },
  {
    seed: 3_000_611,
    recipe: "disks",
    why: "an eventual read from an outdated replica with damaged bytes failed, although newer versions were intact elsewhere",
  },
  {
    seed: 1_221,
    recipe: "grow",
    why: "a coordinator waited a minute for a chunk to be copied, and the file's other operations waited with it",
  },
  {
    seed: 5_113,
    recipe: "grow",
    why: "a client that knew one set of a joint configuration took the answer of W replicas in that set for final",
  },
  {
    seed: 20_284,
    recipe: "grow",
    why: "a value that W replicas of only one set had accepted was not settled, but counted as chosen once that set stood alone",
  },
  { seed: 4, recipe: "recovery", why: "a DataNode forgot the new SuperNode's address in a restart, and nobody else knew it" },
  {
    seed: 41,
    recipe: "recovery",
    why: "a client looked for the SuperNode only at the address in its own map, and asked no DataNode again",
  },
  {
    seed: 1_283,
    recipe: "grow-recovery",
    why: "one failed replica left both sets of a joint configuration one short, and no other replica was ever asked",
  },
  {
    seed: 1_518,
    recipe: "grow-recovery",
    why: "a recovery waited forever for a replica that had never heard of its admission",
  },
  {
    seed: 1_379,
    recipe: "grow-recovery",
    why: "the check of I6 expected earlier configurations right below the newest one's number (bug in the check)",
  },
  {
    seed: 1_176,
    recipe: "grow-recovery",
    why: "the check looked for leftover data before its holder had heard that it was leftover (bug in the check)",
  },
  {
    seed: 3_048,
    recipe: "grow-recovery",
    why: "a DataNode used a map that listed another disk under its number",
  },
  {
    seed: 88,
    recipe: "rot",
    why: "data missing from a partition that the node had joined was looked for only in the next pass of the scrub",
  },
  { seed: 173, recipe: "rot", why: "a reader with an outdated map reported a chunk as lost, although its partition had moved" },
  {
    seed: 3,
    recipe: "divergence",
    why: "a server accepted no comparison with other replicas, so data that a disk had lost was never restored",
  },
  { seed: 4, recipe: "garbage", why: "a migration waited forever for a chunk that had been collected after the scan" },
  {
    seed: 210,
    recipe: "garbage",
    why: "a new replica could not learn a tombstone after it had reported that it was ready to erase it",
  },
  { seed: 5_002, recipe: "garbage", why: "a half-erased tombstone was settled again, with versions whose bytes were gone" },
  { seed: 5_100, recipe: "garbage", why: "the same as seed 5,002, and no replica had the bytes any more" },
  {
    seed: 4,
    recipe: "quorum",
    why: "the check judged a refusal by the W of its answer, not by the W under which it was recorded (bug in the check)",
  },
  {
    seed: 272,
    recipe: "members",
    why: "with W = N no dead replica was replaced while another one was held back: a change began only if all were steady",
  },
  {
    seed: 20_468,
    recipe: "members",
    why: "the check expected more copies than there were live nodes, and no operator added the missing node (bug in the check)",
  },
  {
    seed: 300_236,
    recipe: "members",
    why: "with W = N, a dead replica was not replaced while the newcomer chosen for it came and went, though others were free",
  },
  {
    seed: 545_444,
    recipe: "members",
    why: "operations waited for a dead replica's replacement, delayed by another migration's lost request (bug in the check)",
  },
  {
    seed: 555_307,
    recipe: "members",
    why: "the same as seed 545,444, with fewer than n steady nodes",
  },
  {
    seed: 644_407,
    recipe: "members",
    why: "the same as seed 545,444, for an operation that began once there was a quorum again",
  },
  {
    seed: 91_049,
    recipe: "garbage",
    why: "false alarm of lost data: a peer did not say whether it held a tombstone, and the file was written anew meanwhile",
  },
  {
    seed: 5_011_707,
    recipe: "garbage",
    why: "a store deleted a marked copy while W others had confirmed the chunk for a late put (bug in the check)",
  },
  {
    seed: 5_003_987,
    recipe: "wipe",
    why: "the check expected a full copy although the migration waited for an operator after a lost disk (bug in the check)",
  },
  {
    seed: 5_016_830,
    recipe: "garbage",
    why: "the final search for garbage read a store in the middle of a commit (bug in the check)",
  },
  {
    seed: 5_036_421,
    recipe: "garbage",
    why: "garbage was copied again and again while a migration waited for a node whose disk was lost",
  },
  {
    seed: 5_046_363,
    recipe: "shrink",
    why: "false alarm of lost data: a replica that had rejoined a partition was compared before its copy was complete",
  },
  {
    seed: 5_071_581,
    recipe: "grow-recovery",
    why: "a new DataNode without a map was restarted with the old address of a SuperNode that had moved (bug in the check)",
  },
  {
    seed: 7_004_777,
    recipe: "rot",
    why: "a migration whose request for chunks was lost waited a minute before it asked again",
  },
  {
    seed: 7_005_764,
    recipe: "rot",
    why: "a copy of a chunk was damaged between its confirmation and the head that names it (bug in the check)",
  },
  {
    seed: 8_029_021,
    recipe: "garbage",
    why: "a read returned a version that one replica had shown before the file was erased, as the others had nothing any more",
  },
  { seed: 8_052_486, recipe: "garbage", why: "the same as seed 8,029,021" },
  {
    seed: 8_010_717,
    recipe: "grow-recovery",
    why: "a replaced SuperNode refused, for good, a member that only its successor knew",
  },
  {
    seed: 8_016_189,
    recipe: "grow-recovery",
    why: "the check gave a DataNode that left a partition late less time to drop its data than others (bug in the check)",
  },
  { seed: 8_052_586, recipe: "grow-recovery", why: "the same as seed 8,016,189" },
  {
    seed: 8_070_355,
    recipe: "garbage",
    why: "a delayed Join of a wiped disk took the address of the DataNode that ran there, and nobody could reach it again",
  },
  {
    seed: 9_509_714,
    recipe: "grow-recovery",
    why: "a DataNode began to follow an aborted recovery after its operator had looked (bug in the check)",
  },
  {
    seed: 238,
    recipe: "copies",
    why: "a SuperNode with an older directory reused the version of a map that an unreachable DataNode already had",
  },
  { seed: 901, recipe: "copies", why: "the same as seed 238" },
  {
    seed: 95_051,
    recipe: "copies",
    why: "a SuperNode kept running while DataNodes that did not answer it followed a copy of its directory",
  },
  {
    seed: 1_002_928,
    recipe: "grow-recovery",
    why: "while a SuperNode ran on an older directory, a DataNode known only to the others was not counted (bug in the check)",
  },
  {
    seed: 3_000_936,
    recipe: "members",
    why: "a copied SuperNode gave a new DataNode a number that the original had given to another one meanwhile",
  },
  {
    seed: 1_012_263,
    recipe: "shrink",
    why: "no operator repeated a drain that only a lost SuperNode directory had recorded (bug in the check)",
  },
  { seed: 1_012_782, recipe: "members", why: "the same as seed 1,012,263, for a DataNode that was declared dead" },
  {
    seed: 1_001_282,
    recipe: "duels",
    why: "a heartbeat that came while the next run joined was taken for one of a third run (bug in the check)",
  },
  {
    seed: 1_009_863,
    recipe: "grow-recovery",
    why: "a SuperNode with an older directory did not believe a DataNode that had joined after the copy was made",
  },
  {
    seed: 1_028_979,
    recipe: "quorum",
    why: "a disk was lost, and then a quorum was asked for that needs all disks (bug in the simulated faults)",
  },
  {
    seed: 1_013_922,
    recipe: "members",
    why: "a SuperNode lost its map while a DataNode was gone for good that its recovery needed (bug in the simulated faults)",
  },
  {
    seed: 1_026_818,
    recipe: "divergence",
    why: "a disk lost a chunk that the others held only for other files (bug in the simulated faults)",
  },
  {
    seed: 1_032_699,
    recipe: "copies",
    why: "the map of a copied SuperNode still counted after it had been refused (bug in the check)",
  },
  {
    seed: 1_033_404,
    recipe: "grow-recovery",
    why: "a map counted that only a newcomer without a share had adopted (bug in the check)",
  },
  {
    seed: 1_111_077,
    recipe: "upgrade",
    why: "a SuperNode got an older directory back, and two of its lives issued maps with one version (bug in the check)",
  },
  {
    seed: 2_001_130,
    recipe: "grow",
    why: "a DataNode that joined a restarted SuperNode again counted as having vanished (bug in the check)",
  },
  {
    seed: 2_004_671,
    recipe: "quorum",
    why: "as before, but only a DataNode that the older directory does not list had the newer map (bug in the check)",
  },
  { seed: 10_018_635, recipe: "rot", why: "listings waited for ever for a value that only a former replica had accepted" },
  {
    seed: 11_001_025,
    recipe: "divergence",
    why: "a disk lost the last row of combined changes, but not the others (bug in the simulated faults)",
  },
  {
    seed: 11_003_569,
    recipe: "members",
    why: "operations waited for a dead DataNode that a new SuperNode had not noticed yet (bug in the check)",
  },
  { seed: 11_004_929, recipe: "divergence", why: "an eventual read returned a copy that was never chosen (bug in the check)" },
  { seed: 11_011_930, recipe: "upgrade", why: "a DataNode that had moved after a crash did not count as having vanished" },
  { seed: 11_015_891, recipe: "garbage", why: "an erased file began again with two versions at once (bug in the check)" },
  {
    seed: 11_048_664,
    recipe: "disks",
    why: "a chunk was stored by a process whose disk had been copied before, and counted as lost (bug in the check)",
  },
  { seed: 11_064_076, recipe: "swarm", why: "an alarm about a damaged disk counted as false (bug in the check)" },
  {
    seed: 11_081_298,
    recipe: "versions",
    why: "an archived version was said not to exist, because nobody could be asked whether it does",
  },
  {
    seed: 1_002_406,
    recipe: "copies",
    why: "the SuperNode did not reach DataNodes that had just started, so an older copy of a disk took the place of the newest",
  },
  {
    seed: 1_008_790,
    recipe: "grow-recovery",
    why: "a recovery gave up for a SuperNode that had returned, whose start was not taken into account (bug in the check)",
  },
  {
    seed: 1_019_024,
    recipe: "grow-recovery",
    why: "a DataNode took the address of its SuperNode from an older map of another DataNode, and was away for ever",
  },
  {
    seed: 1_049_304,
    recipe: "grow-recovery",
    why: "a new DataNode waited for ever for a SuperNode that had given up its recovery (bug in the simulated operator)",
  },
  {
    seed: 1_062_739,
    recipe: "garbage",
    why: "a get of a large file that was overwritten again and again said that there is no such file",
  },
  {
    seed: 1_068_494,
    recipe: "copies",
    why: "the SuperNode was cut off from those that knew a disk, admitted an older copy, and then refused the newest",
  },
  {
    seed: 1_016_175,
    recipe: "members",
    why: "a client could not refresh its map, and called a file corrupt whose chunk was at a new DataNode",
  },
  {
    seed: 1_048_390,
    recipe: "recovery",
    why: "at each start, a DataNode waited twice for a SuperNode that was lost, which held up the recovery",
  },
  {
    seed: 1_070_532,
    recipe: "copies",
    why: "an older copy knew only a replaced SuperNode and served, so the newest disk was refused: a limit of P33 (bug in the check)",
  },
];
