/// The fast read (P11, src/core/register/reader.ts). R answers decide it, or more. If it stays undecided, a coordinator settles the
/// file. A reader that accepts doubt may stop at any R answers instead (P73), so they must show all that clients were told.
module reader {
  import words.* from "./words"
  import checks.* from "./checks"
  import acceptor.* from "./acceptor"
  import coordinator.* from "./coordinator"

  pure def beginReading(s: State, configuration: int): State =
    { ...s, reading: { active: true, configuration: configuration, mustSee: s.told.length(), answers: Map() } }

  pure def readAnswer(s: State, r: Node): State = {
    val answers = s.reading.answers.put(r, shown(s.replicas.get(r)))
    val sets = s.rules.configurations.get(s.reading.configuration)
    val best = highest(answers)
    val holders = answers.keys().filter(a => answers.get(a).ballot == best.ballot)
    val known = or {
      holders.exists(a => answers.get(a).chosen),
      // A ballot from before the last change may have been chosen with a smaller R (src/core/register/reader.ts). If replicas are
      // dead, the change skips a configuration number, so no earlier ballot counts (rebalance-plan.ts, begun).
      and {
        or {
          configurationOf(best.ballot) >= s.reading.configuration,
          configurationOf(best.ballot) + 1 == s.reading.configuration and (s.rules.dead == Set() or s.reading.configuration != 2)
        },
        counted(s.rules, sets, holders, decisiveNeed)
      },
      s.rules.planted == "read-without-settle"
    }
    if (counted(s.rules, sets, answers.keys(), readNeed) and known)
      makeFinal(
        tell({ ...s, reading: { ...s.reading, active: false, answers: Map() } }, best.head.log, s.reading.mustSee,
          "I4 a read is older than what was known"),
        best.ballot, best.head)
    else {
      val lacksKnown = best.head.log.length() < s.reading.mustSee and not(s.rules.erase)
      blame({ ...s, reading: { ...s.reading, answers: answers } }, counted(s.rules, sets, answers.keys(), readNeed) and lacksKnown,
        "I4 a value in doubt is older than what was known")
    }
  }
}
