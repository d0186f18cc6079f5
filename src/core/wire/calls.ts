/** The calls of the control plane as types and functions. Their names and messages come from the services in the .proto files. */
import { type Codec, codecOf, PARTS_MAX } from "./codec.ts";
import type { Messages } from "./generated/messages.ts";
import { RPCS } from "./generated/rpcs.ts";

type Rpcs = typeof RPCS;

/** The name of a method, with a small first letter. */
export type CallName = keyof Rpcs;
export type RequestOf<Name extends CallName> = Messages[Rpcs[Name]["request"]];
export type AnswerOf<Name extends CallName> = Messages[Rpcs[Name]["answer"]];

type Service = Rpcs[CallName]["service"];
type CallOf<Of extends Service> = { [Name in CallName]: Rpcs[Name]["service"] extends Of ? Name : never }[CallName];

/** Calls as their callers make them. A request without required fields may be left out. */
export type Api<Names extends CallName> = {
  [Name in Names]: Record<never, never> extends RequestOf<Name>
    ? (request?: RequestOf<Name>) => Promise<AnswerOf<Name>>
    : (request: RequestOf<Name>) => Promise<AnswerOf<Name>>;
};

export const CALL_NAMES = Object.keys(RPCS).filter((name): name is CallName => name in RPCS);

function callsOf<Of extends Service>(...services: readonly Of[]): readonly CallOf<Of>[] {
  return CALL_NAMES.filter((name): name is CallOf<Of> => services.some((service) => service === RPCS[name].service));
}

export const SUPERNODE_CALLS = callsOf("Cluster", "SuperNode");
export const DATANODE_CALLS = callsOf("Cluster", "Member", "Maintenance");
export type SuperNodeCall = (typeof SUPERNODE_CALLS)[number];
export type DataNodeCall = (typeof DATANODE_CALLS)[number];

/** The service and the method, as in "SuperNode/Join". */
export function methodOf(name: CallName): string {
  return `${RPCS[name].service}/${RPCS[name].method}`;
}

export function codecsOf<Name extends CallName>(
  name: Name,
): { readonly request: Codec<RequestOf<Name>>; readonly answer: Codec<AnswerOf<Name>> } {
  const request: Rpcs[Name]["request"] = RPCS[name].request;
  const answer: Rpcs[Name]["answer"] = RPCS[name].answer;
  return { request: codecOf(request, PARTS_MAX), answer: codecOf(answer) };
}

/** An object with a function for each of these calls. `Extra`: what the functions take after the request. */
export function forEachCall<Names extends CallName, Extra extends unknown[] = []>(
  names: readonly Names[],
  make: <Name extends Names>(name: Name) => (request: RequestOf<Name>, ...extra: Extra) => Promise<AnswerOf<Name>>,
): { [Name in Names]: (request: RequestOf<Name>, ...extra: Extra) => Promise<AnswerOf<Name>> } {
  // The type of `fromEntries` forgets which value belongs to which key.
  return Object.fromEntries(names.map((name) => [name, make(name)])) as never;
}
