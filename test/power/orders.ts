/** The commands that can be written to the file `control` of a mounted file system. */
export type Order =
  | { readonly do: "add"; readonly disk: string }
  /** `seed` decides which unflushed pages and names survive. Null: none. */
  | { readonly do: "lose-power"; readonly disk: string; readonly seed: number | null }
  /** Changes what a flush does to files and directories whose path matches. */
  | { readonly do: "flush-rule"; readonly path: string; readonly flush: FlushBehaviour }
  /** Writes to files whose path matches fail with EDQUOT from now on. Null: to none. */
  | { readonly do: "quota"; readonly path: string | null }
  /** Reads that include this byte of a file whose path matches fail with EIO from now on. */
  | { readonly do: "bad-sector"; readonly path: string; readonly offset: number }
  /** From now on, keeps what a power loss would leave at random writes, renames and flushes. Each of these is a moment. */
  | { readonly do: "watch"; readonly disk: string; readonly chance: number; readonly seed: number }
  /** Sets the text that is kept with each moment from now on. */
  | { readonly do: "note"; readonly text: string }
  /** The answer is how many moments were kept. */
  | { readonly do: "end-watch" }
  /** Writes what was left at a moment to a disk. The answer is the text that was kept with the moment. */
  | { readonly do: "show"; readonly moment: number; readonly disk: string };

/** `lies`: the flush succeeds, and makes nothing durable. `fails`: it ends with an I/O error. */
export type FlushBehaviour = "works" | "lies" | "fails";
