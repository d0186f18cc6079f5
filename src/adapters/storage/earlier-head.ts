/** The head of an earlier row only describes that row's version, so a store can restore it from the accepted value. */
import { headAlone } from "../../core/register/head.ts";
import { versionsOf } from "../../core/register/holdings.ts";
import { headCodec, readableHead } from "../../core/wire/codec.ts";

/** Undefined if the accepted head is damaged, or does not name the version that the operation made. */
export function earlierHead(acceptedHead: Uint8Array, operationId: string): Uint8Array | undefined {
  const accepted = readableHead(acceptedHead);
  const version = accepted && versionsOf(accepted).find(({ operation }) => operation.random === operationId);
  return version && headCodec.encode(headAlone(version));
}
