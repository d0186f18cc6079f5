/** Runs the executable on a pseudo-terminal of 80 columns. */
import { expect } from "bun:test";
import { builtBinary, until } from "./harness.ts";

/** What a command shows on a terminal, once `last` has appeared. */
export async function onTerminal(
  args: readonly string[],
  last: string,
  env: Record<string, string | undefined> = {},
): Promise<string> {
  let text = "";
  const data = (_: unknown, bytes: Uint8Array): void => {
    text += new TextDecoder().decode(bytes);
  };
  const child = Bun.spawn([builtBinary(), ...args], { env, terminal: { cols: 80, data } });
  expect(await child.exited).toBe(0);
  await until(() => text.includes(last), `${last} on the terminal`);
  child.terminal?.close();
  return text.replaceAll("\r\n", "\n");
}
