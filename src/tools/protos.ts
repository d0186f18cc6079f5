/** The message types of qdfs.v1 as protobufjs reads them from the .proto files. codecs.ts generates code from them. */
import protobuf from "protobufjs";
import clusterText from "../../proto/qdfs/v1/cluster.proto" with { type: "text" };
import headText from "../../proto/qdfs/v1/head.proto" with { type: "text" };
import maintenanceText from "../../proto/qdfs/v1/maintenance.proto" with { type: "text" };
import sessionText from "../../proto/qdfs/v1/session.proto" with { type: "text" };
import { assert } from "../base/errors.ts";

/**
 * Sub-messages that must be present. proto3 cannot express this, so the decoder refuses a message that lacks one, and the
 * types of messages.ts are right. The operation of a Version is not listed here, because thin clients leave it to the
 * coordinator. wire/codec.ts checks it in heads.
 */
const REQUIRED: Readonly<Record<string, readonly string[]>> = {
  Head: ["current"],
  Outcome: ["operation"],
  Chosen: ["ballot"],
  Prepare: ["ballot"],
  Accept: ["ballot"],
  Mutate: ["operation"],
  Put: ["version"],
  Promised: ["ballot"],
  Refused: ["floor"],
  Held: ["ballot"],
  Mutated: ["outcome"],
  Settled: ["ballot"],
  Change: ["ballot"],
  Complete: ["ballot"],
  Take: ["of"],
  Remember: ["of"],
  Erase: ["ballot"],
  Carried: ["of"],
  ClusterMap: ["policy"],
  MapReply: ["map"],
  AddAccountRequest: ["account"],
  AccountReply: ["account"],
  JoinReply: ["map"],
  FollowReply: ["map"],
  HeartbeatRequest: ["load"],
  StatusReply: ["policy"],
  SetQuorumReply: ["before", "after"],
  NodeStatus: ["node"],
  NodeAlarm: ["alarm"],
};

/** All message types of qdfs.v1, with field names in camelCase. */
export const root = new protobuf.Root();
for (const text of [headText, sessionText, clusterText, maintenanceText]) protobuf.parse(text, root);
for (const [name, fields] of Object.entries(REQUIRED)) {
  const type = root.lookupType(`qdfs.v1.${name}`);
  for (const field of fields) {
    const required = type.fields[field];
    assert(required !== undefined, `${name} has ${field}`);
    Object.assign(required, { rule: "required" }); // a rule of proto2, which the type does not mention
  }
}
root.resolveAll();

/** The message types of qdfs.v1, in the order of the .proto files. */
export function messageTypes(): readonly protobuf.Type[] {
  const all = root.lookup("qdfs.v1");
  assert(all instanceof protobuf.Namespace, "qdfs.v1 is a package");
  return all.nestedArray.filter((nested) => nested instanceof protobuf.Type);
}
