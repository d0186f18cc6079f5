/** A kind of target whose broker is in the test's own memory, and can be down, hang, or refuse a message. */

import type { Message, SenderContext, TargetKind } from "../../../src/frontends/s3/notifications/senders/sender.ts";

export class FakeQueue {
  /** `hanging`: a connection opens, but its messages are never answered, not even when it is closed. */
  state: "up" | "down" | "hanging" = "up";
  readonly accepted: Message[] = [];
  /** The keys, as in `bucket/key`, whose messages are too large. */
  readonly refusedKeys = new Set<string>();
  /** The context of each attempt to connect. */
  readonly attempts: SenderContext[] = [];
  /** The number of open connections, and of messages that have reached a hanging one. */
  open = 0;
  held = 0;
  /** A connection is open only when this has resolved. */
  opening: Promise<void> = Promise.resolve();

  readonly kind: TargetKind<unknown> = {
    name: "fake",
    minioName: "FAKE",
    schemes: ["fake"],
    ignored: [],
    refused: {},
    secrets: [],
    inFlightMax: 4,
    fromUrl: () => ({}),
    settingsOf: () => ({}),
    describe: () => "the fake queue",
    open: async (_settings, context) => {
      this.attempts.push(context);
      await this.opening;
      if (this.state === "down") throw new Error("the password hunter2 is wrong for fake://me:other@host");
      this.open += 1;
      const close = (): void => {
        this.open -= 1;
      };
      return { send: (message) => this.#send(message), close };
    },
  };

  get keys(): readonly string[] {
    return this.accepted.map(({ key }) => key);
  }

  async #send(message: Message) {
    if (this.state === "down") throw new Error("the connection was reset");
    if (this.state === "hanging") {
      this.held += 1;
      await new Promise(() => {});
    }
    if (this.refusedKeys.has(message.key)) return { reason: "the message is too large" };
    this.accepted.push(message);
    return undefined;
  }
}
