/** Child processes that must not outlive this one. Whoever starts one registers it here. */

/** A Child (supervisor/child.ts), or a process of Bun. */
interface Killable {
  readonly exited: Promise<unknown>;
  kill(signal: NodeJS.Signals): void;
}

const alive = new Set<Killable>();

process.on("exit", () => {
  for (const child of alive) child.kill("SIGKILL");
});

/** Kills the child when this process exits, if it is still running. */
export function endWithThisProcess(child: Killable): void {
  alive.add(child);
  void child.exited.then(() => alive.delete(child));
}
