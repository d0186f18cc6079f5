import { NodeState } from "../../wire/generated/messages.ts";

/** What people call the states of a DataNode. */
export const STATE_NAMES: Readonly<Record<NodeState, string>> = {
  [NodeState.UP]: "up",
  [NodeState.SUSPECT]: "suspect",
  [NodeState.DOWN]: "down",
};
