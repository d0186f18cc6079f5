/** The words by which the doctor recognizes a server's report that its open database was replaced, as by a cache mover. */
export const REPLACED_DATABASE = "another program replaced the open database";
export const POSSIBLE_LOSS = "Acknowledged writes may be lost";
