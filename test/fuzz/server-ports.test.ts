/** The ports of the servers of a secure cluster, for whoever reaches them. */
import { testServerPorts } from "./server-ports.ts";

testServerPorts(import.meta.path, "secure");
