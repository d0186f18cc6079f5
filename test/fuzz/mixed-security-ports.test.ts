/** The ports of the servers of a cluster that is becoming secure, for whoever reaches them. */
import { LONG } from "../support/long.ts";
import { testServerPorts } from "./server-ports.ts";

// server-ports.test.ts tries the same ports of a secure cluster.
if (LONG) testServerPorts(import.meta.path, "mixed");
