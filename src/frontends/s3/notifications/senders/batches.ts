/** Combines concurrent messages into batches, for targets that acknowledge a whole batch as fast as one message. */

import type { Message, Refusal } from "./sender.ts";

/** The refusal of each message, in the order of the batch. A missing element means that the message was accepted. */
type Outcomes = readonly (Refusal | undefined)[];

interface Waiting extends PromiseWithResolvers<Refusal | undefined> {
  readonly message: Message;
}

/**
 * Returns a `send` for a sender. One batch is under way at a time, and the messages that arrive meanwhile form the next one, so a
 * single message never waits. If `sendAll` rejects, all waiting messages fail with its error.
 */
export function batched(
  sendAll: (messages: readonly Message[]) => Promise<Outcomes>,
): (message: Message) => Promise<Refusal | undefined> {
  const waiting: Waiting[] = [];
  let isSending = false;
  const drain = async (): Promise<void> => {
    isSending = true;
    while (waiting.length > 0) {
      const batch = waiting.splice(0);
      try {
        const outcomes = await sendAll(batch.map(({ message }) => message));
        for (const [index, { resolve }] of batch.entries()) resolve(outcomes[index]);
      } catch (error) {
        for (const { reject } of [...batch, ...waiting.splice(0)]) reject(error);
      }
    }
    isSending = false;
  };
  return (message) => {
    const one = { message, ...Promise.withResolvers<Refusal | undefined>() };
    waiting.push(one);
    if (!isSending) void drain();
    return one.promise;
  };
}
