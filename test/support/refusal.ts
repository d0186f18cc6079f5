import { codeOf } from "../../src/core/base/errors.ts";

/** The error code with which `attempt` throws, or the error's text if it has no code. Undefined if it does not throw. */
export function refusalOf(attempt: () => unknown): string | undefined {
  try {
    attempt();
    return undefined;
  } catch (error) {
    return codeOf(error) ?? String(error);
  }
}

/** As refusalOf, for work that ends later. Bun's `expect(…).rejects` would block everything while it waits, gRPC included. */
export async function codeFrom(work: Promise<unknown>): Promise<string | undefined> {
  return await work.then(
    () => undefined,
    (error: unknown) => codeOf(error) ?? String(error),
  );
}
