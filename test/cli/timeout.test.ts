/** What a command says when its --timeout is over. */
import { expect, test } from "bun:test";
import { RemoveCommand } from "../../src/cli/commands/maintenance/remove.ts";
import { adviseIfInterrupted } from "../../src/cli/process/signals.ts";

test("a change of the cluster that takes too long points to its status, and not to a file", async () => {
  // The advice belongs to the process, in which another test may have run a transfer.
  adviseIfInterrupted(undefined);
  const command = Object.assign(new RemoveCommand(), {
    timeout: "1ms",
    wait: undefined,
    cluster: undefined,
    timeoutMs: () => 1,
    connectClient: () => new Promise(() => {}),
  });
  const { code, details } = await command.withClient(async () => {}).catch((error) => error);
  expect([code, details.hint]).toEqual(["OUTCOME_UNKNOWN", expect.stringContaining("`qdfs status`")]);
});
