import { expect, test } from "bun:test";
import { QdfsError } from "../../src/core/base/errors.ts";
import { formatTicket } from "../../src/core/cluster/ticket.ts";
import { Tickets } from "../../src/supernode/tickets.ts";
import { testMap } from "../client/fakes.ts";
import { codeFrom } from "../support/refusal.ts";
import { MembersCluster } from "./members-cluster.ts";

const ledBy = (...ids) => testMap({ lives: ids.map((id) => ({ id, from: 0 })) });
const MAP = ledBy("first");

test("a command with a ticket is carried out once, and one without is carried out each time", async () => {
  const tickets = new Tickets();
  let count = 0;
  const send = (ticket) => tickets.once(MAP, ticket, async () => ++count);
  const [one, other] = [formatTicket(MAP, "1"), formatTicket(MAP, "2")];
  expect(await Promise.all([one, one, other, one, "", ""].map(send))).toEqual([1, 1, 2, 1, 3, 4]);
});

test("a command that was refused stays refused", async () => {
  const tickets = new Tickets();
  const ticket = formatTicket(MAP, "1");
  await codeFrom(tickets.once(MAP, ticket, () => Promise.reject(new QdfsError("WRONG_STATE", "not now"))));
  expect(await codeFrom(tickets.once(MAP, ticket, async () => "done"))).toBe("WRONG_STATE");
});

test("a later leader refuses the ticket, because it cannot know whether the command was carried out", async () => {
  const late = new Tickets().once(ledBy("first", "second"), formatTicket(MAP, "1"), async () => "done");
  expect(await codeFrom(late)).toBe("CONFIGURATION_STALE");
});

test("a command that a frozen member passes on late does not undo a later one", async () => {
  const cluster = await MembersCluster.of(3);
  const leader = cluster.leader();
  const frozen = cluster.members.find((member) => member !== leader);
  const quorum = (name) => ({ n: 3, w: 2, r: 2, name, dryRun: false, ticket: formatTicket(leader.superNode.map, name) });
  cluster.freeze(frozen);
  const late = cluster.at(frozen).setQuorum(quorum("custom"));
  const answer = await cluster.until(cluster.at(leader).setQuorum(quorum("custom")));
  await cluster.until(cluster.at(leader).setQuorum(quorum("majority")));
  cluster.thaw(frozen);
  expect(await cluster.until(late)).toEqual(answer);
  expect(leader.superNode.map.policy.name).toBe("majority");
});
