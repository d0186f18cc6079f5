/** The ports of the servers of a cluster that is becoming secure, for whoever reaches them. */
import { LONG } from "../long.ts";
import { testServerDoors } from "./server-doors.ts";

// server-doors.test.ts tries the same doors of a secure cluster.
if (LONG) testServerDoors(import.meta.path, "mixed");
