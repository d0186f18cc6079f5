/** Uses one kind of sender directly, without a gateway. */
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import type { Message, Refusal, TargetKind } from "../../../../src/frontends/s3/notifications/senders/sender.ts";
import { readSettings } from "../../../../src/frontends/s3/notifications/senders/setting-reader.ts";
import { HANG_MS } from "../../../support/patience.ts";

type Texts = Readonly<Record<string, string>>;

export function messageOf(key: string, eventName = "s3:ObjectCreated:Put", more: object = {}): Message {
  const record = { eventTime: "2027-01-09T14:00:00.123Z", eventName, ...more };
  return { bucket: "b", key, eventName, record, body: JSON.stringify({ EventName: eventName, Key: key, Records: [record] }) };
}

export function largeMessage(sizeBytes: number): Message {
  return messageOf("b/large", undefined, { filler: "x".repeat(sizeBytes) });
}

export function problemsOf(kind: TargetKind, texts: Texts): string[] {
  return readSettings(kind, (setting) => texts[setting] ?? "").problems.map(({ setting, why }) => `${setting} ${why}`);
}

export function settingsOf<Settings>(kind: TargetKind<Settings>, texts: Texts): Settings {
  const { settings, problems } = readSettings(kind, (setting) => texts[setting] ?? "");
  if (problems.length > 0) throw new Error(JSON.stringify(problems));
  return settings;
}

export async function open(kind: TargetKind, texts: Texts, timeoutMs = HANG_MS) {
  const [closed, losses] = [new AbortController(), [] as unknown[]];
  const context = { runtime: realRuntime("quiet"), signal: closed.signal, timeoutMs, lost: (error) => void losses.push(error) };
  const sender = await kind.open(settingsOf(kind, texts), context);
  return {
    losses,
    send: (message: Message): Promise<Refusal | undefined> => sender.send(message, closed.signal),
    async [Symbol.asyncDispose]() {
      closed.abort();
      await sender.close();
    },
  };
}

/** Connects, and sends one message. Returns "accepted", or the reason of the refusal, or "failed: " and the error. */
export async function outcomeOf(kind: TargetKind, texts: Texts, message = messageOf("b/k")): Promise<string> {
  try {
    await using sender = await open(kind, texts);
    return (await sender.send(message))?.reason ?? "accepted";
  } catch (error) {
    return `failed: ${error}`;
  }
}

/** Like `outcomeOf`, but in a process with these variables, because the runtime may read them only at its start. */
export async function outcomeWith(variables: Texts, name: "redis" | "postgresql" | "mqtt", texts: Texts): Promise<string> {
  const script = `
    const { outcomeOf } = await import(${JSON.stringify(import.meta.path)});
    const kinds = await import(${JSON.stringify(`${import.meta.dir}/../../../../src/frontends/s3/notifications/senders/${name}.ts`)});
    process.stdout.write(await outcomeOf(kinds.${name.toUpperCase()}, ${JSON.stringify(texts)}));`;
  const child = Bun.spawn([process.execPath, "-e", script], { env: variables, stderr: "pipe" });
  return (await Promise.all([child.stdout.text(), child.stderr.text()])).join("");
}
