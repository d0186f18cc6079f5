import { freePort } from "../../src/tools/free-port.ts";

/** The first of the ports that the servers of a page or of `qdfs server` use. */
export function freePorts(): Promise<number> {
  return freePort([1, 2, 3, 4, 80, 81, 82, 83, 84, 100, 101, 102, 103, 181, 182, 183, 201, 281, 301, 381, 401, 481]);
}
