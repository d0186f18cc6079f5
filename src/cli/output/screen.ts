/** A full screen that is redrawn repeatedly, with plain ANSI sequences. The terminal is restored when the process ends. */
import { oneLine } from "../../core/base/text.ts";
import type { Output } from "./output.ts";

const [OPEN, CLOSE] = ["\u001b[?1049h\u001b[?25l", "\u001b[?25h\u001b[?1049l"]; // alternate screen, no cursor
const [BEGIN, END] = ["\u001b[?2026h", "\u001b[?2026l"]; // terminals that support these draw a frame at once
const [HOME, CLEAR_LINE, CLEAR_REST] = ["\u001b[H", "\u001b[K", "\u001b[J"];
const CTRL_C = "\u0003";

/** Whether a full-screen view is possible: there is a terminal, and --json is not given. */
export function hasScreen({ options }: Output): boolean {
  return !options.json && process.stdout.isTTY === true && process.stdin.isTTY === true && process.env.TERM !== "dumb";
}

export class Screen {
  readonly #restore = (): void => {
    process.stdin.setRawMode(false);
    process.stdout.write(CLOSE);
  };

  /** `onKey` gets each key, `onResize` is called when the terminal is resized. */
  constructor(onKey: (key: string) => void, onResize: () => void) {
    process.once("exit", this.#restore);
    process.stdin.setRawMode(true);
    process.stdin.on("data", (keys: Buffer) => {
      for (const key of keys.toString()) onKey(key === CTRL_C ? "q" : key);
    });
    process.stdout.on("resize", onResize);
    process.stdout.write(OPEN);
  }

  get rows(): number {
    return process.stdout.rows || 24;
  }

  /** Lines that are too long or too many are cut. Control characters are made harmless, because names are untrusted. */
  draw(lines: readonly string[]): void {
    const columns = process.stdout.columns || 80;
    const shown = lines.slice(0, this.rows).map((line) => `${Bun.sliceAnsi(oneLine(line), 0, columns)}${CLEAR_LINE}`);
    process.stdout.write(`${BEGIN}${HOME}${shown.join("\r\n")}${CLEAR_REST}${END}`);
  }

  close(): void {
    process.off("exit", this.#restore);
    this.#restore();
    process.stdin.pause();
  }
}
