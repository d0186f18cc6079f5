/**
 * Keeps sealed versions (core/register/sealed.ts) from the clients and gateways of older releases. They would serve the encrypted
 * bytes as content, and their copies would drop the seal. A head names the chunks of all its versions, so it is withheld whole.
 */
import { QdfsError } from "../core/base/errors.ts";
import type { Path } from "../core/base/ids.ts";
import { fileOf } from "../core/base/register-name.ts";
import { levelFor } from "../core/cluster/levels/features.ts";
import type { Caller } from "../core/ports.ts";
import { isSealed, SEALED } from "../core/register/sealed.ts";
import { headCodec } from "../core/wire/codec.ts";
import { failureAnswer } from "../core/wire/failure.ts";
import type { Request } from "../core/wire/generated/messages.ts";
import type { Reply } from "./replica/commit-batch.ts";

/** Returns `reply`, or for an older client a function that replaces a head with a sealed version by a refusal. */
export function withoutSealedHeads({ read, settle }: Request, reply: Reply, { node, storeLevel }: Caller): Reply {
  const path = (read ?? settle)?.path;
  if (path === undefined || node !== 0 || storeLevel === undefined || storeLevel >= levelFor("customerKeys")) return reply;
  return (body) => {
    const head = (body.held ?? body.settled)?.head;
    reply(head !== undefined && hasSealedVersion(head) ? failureAnswer(refusal(path)) : body);
  };
}

function hasSealedVersion(head: Uint8Array): boolean {
  if (!Buffer.from(head.buffer, head.byteOffset, head.length).includes(SEALED)) return false;
  try {
    const { current, history } = headCodec.decode(head);
    return [current, ...history].some(isSealed);
  } catch (error) {
    if (!(error instanceof QdfsError)) throw error;
    return false; // the client cannot decode it either, and treats it as a damaged copy
  }
}

/** With any other code, older clients would report a missed quorum, and try again. */
function refusal(path: Path): QdfsError {
  const why = `${fileOf(path)} has a version that is encrypted with a client's key (SSE-C), which this release of qdfs cannot handle`;
  return new QdfsError("ACCESS_DENIED", `${why}. Upgrade this client or gateway`);
}
