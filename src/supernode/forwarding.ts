/**
 * How a SuperNode that stands by passes a call on to the leader. It names the key that the caller has proved to have. The leader
 * looks that key up in its own map, and answers and audits the call as if the caller had come to it.
 */
import { callRefusalOf, isForLeader } from "../access/control-calls.ts";
import type { Gatekeeper } from "../access/gatekeeper.ts";
import { codeOf, messageOf, QdfsError } from "../base/errors.ts";
import type { Caller } from "../ports.ts";
import { type AnswerOf, type CallName, codecsOf, methodOf, type RequestOf } from "../wire/calls.ts";
import type { ForwardReply, ForwardRequest } from "../wire/messages.ts";

export type ForwardGate = Pick<Gatekeeper, "callerBehind">;

export async function forwarded<Name extends CallName>(
  name: Name,
  request: RequestOf<Name>,
  { address, proved }: Caller,
  send: (request: ForwardRequest) => Promise<ForwardReply>,
): Promise<AnswerOf<Name>> {
  const codecs = codecsOf(name);
  const { keyId = "", owner = "" } = proved ?? {};
  try {
    const { reply } = await send({ method: methodOf(name), request: codecs.request.encode(request), address, keyId, owner });
    return codecs.answer.decode(reply);
  } catch (error) {
    // A client without tickets knows of no take-overs, and would give up at once. But it waits for a SuperNode that is starting.
    const isOlderCommand = "ticket" in request && request.ticket === "";
    throw isOlderCommand && codeOf(error) === "SUPERSEDED" ? new QdfsError("CLUSTER_WAITING", messageOf(error)) : error;
  }
}

/**
 * The leader's side. `names`: the calls that `handle` answers. `gate`: undefined in an open cluster.
 * @throws QdfsError BAD_REQUEST, ACCESS_DENIED, or like `handle`
 */
export async function answerForwarded<Name extends CallName>(
  { method, request: bytes, address, keyId, owner }: ForwardRequest,
  names: readonly Name[],
  gate: ForwardGate | undefined,
  handle: (name: Name, request: RequestOf<Name>, caller: Caller) => Promise<AnswerOf<Name>>,
): Promise<ForwardReply> {
  const name = names.find((one) => methodOf(one) === method);
  const request = name && codecsOf(name).request.decode(bytes);
  if (name === undefined || request === undefined || !isForLeader(name, request))
    throw new QdfsError("BAD_REQUEST", "this is not a call that SuperNodes pass on");
  const caller = (await gate?.callerBehind({ keyId, owner }, address)) ?? { address, node: 0 };
  const refusal = callRefusalOf(name, caller);
  if (refusal !== undefined) throw refusal;
  return { reply: codecsOf(name).answer.encode(await handle(name, request, caller)) };
}
