/** Mistakes in how several SuperNodes list, answer watchers and take commands. Unit tests find them. */
import type { UnitTestBug } from "./planted-bug.ts";

const CATALOGUES = "test/supernode/catalogues.test.ts";
const TICKETS = "test/supernode/tickets.test.ts";

export const LISTING_BUGS: readonly UnitTestBug[] = [
  {
    name: "listed-by-an-old-map",
    wrong: "a member lists by its own map, although the files have moved on (P30)",
    edits: [
      {
        file: "src/supernode/catalogue/listing-wait.ts",
        find: "if (map === this.#map || haveSameSets(this.#map, map)) return true;",
        replace: "if (map) return true;",
      },
    ],
    test: CATALOGUES,
  },
  {
    name: "listed-from-one-log",
    wrong: "a member asks too few replicas to hear of a change of replicas (P30)",
    edits: [
      {
        file: "src/supernode/catalogue/listing-wait.ts",
        find: "Math.max(logNeed(set), Math.min(set.r, set.w))",
        replace: "logNeed(set)",
      },
    ],
    test: CATALOGUES,
  },
  {
    name: "listed-after-its-logs-have-left",
    wrong: "a member keeps its catalogue, although DataNodes have left with erasures that it never read (P30)",
    edits: [
      {
        file: "src/supernode/catalogue/catalogue.ts",
        find: 'this.#outdate("DataNodes were removed while this SuperNode was away");',
        replace: "",
      },
    ],
    test: CATALOGUES,
  },
  {
    name: "listed-after-forgotten-erasures",
    wrong: "a member keeps its catalogue, although the change logs have dropped erasures that it never read (P30)",
    edits: [{ file: "src/supernode/catalogue/catalogue.ts", find: "if (change.erased) log.erasures += 1;", replace: "" }],
    test: CATALOGUES,
  },
  {
    name: "bookmark-asked-after-the-list",
    wrong: "a member asks for the end of another log after it has made its catalogue complete (P31)",
    edits: [
      {
        file: "src/supernode/catalogue/bookmarks.ts",
        find: "member.covered = end;",
        replace:
          'member.covered = bookmarkAt(log, parsePosition((await member.connection.watch({ prefix: ROOT, after: "" })).position).sequence);',
      },
    ],
    test: CATALOGUES,
  },
  {
    name: "bookmark-of-an-incomplete-list",
    wrong: "a member gives out a bookmark, although its catalogue is not complete (P31)",
    edits: [
      {
        file: "src/supernode/catalogue/bookmarks.ts",
        find: '(await listingWait.untilComplete()) === ""',
        replace: "(await listingWait.untilComplete()) !== undefined",
      },
    ],
    test: CATALOGUES,
  },
  {
    name: "bookmark-before-the-end",
    wrong: "a reader gets new bookmarks before it has reached the end of the log (P31)",
    edits: [
      {
        file: "src/supernode/catalogue/watching.ts",
        find: "{ ...place, sequence: change.sequence }",
        replace: "{ ...place, sequence: change.sequence, bookmarks: next.bookmarks }",
      },
    ],
    test: CATALOGUES,
  },
  {
    name: "command-carried-out-twice",
    wrong: "a leader carries out a command again when a member passes it on late (P46)",
    edits: [{ file: "src/supernode/tickets.ts", find: "this.#answers.get(ticket) ?? carryOut()", replace: "carryOut()" }],
    test: TICKETS,
  },
  {
    name: "ticket-of-an-earlier-leader",
    wrong: "a leader carries out a command that its predecessor may have answered (P46)",
    edits: [{ file: "src/supernode/tickets.ts", find: "!isTicketOf(map, ticket)", replace: "!map" }],
    test: TICKETS,
  },
];
