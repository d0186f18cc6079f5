/** Where other machines, and commands on the same machine, reach a `qdfs server` that has a list (machines/machine-port.ts). */

/** The machine port is this much above --port. The ports of the DataNodes follow it. */
export const MACHINE_PORT_OFFSET = 100;
/** Answers programs on the same machine with the server's directories. */
export const LOCAL_ROUTE = "/local";
