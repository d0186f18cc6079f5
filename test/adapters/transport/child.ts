/** Serves sessions in a process of its own, which tests kill and stop. Usage: bun child.ts [PORT]; prints HOST:PORT. */
import { serviceOf } from "../conformance/session.ts";
import { realServers } from "./real-servers.ts";

const sessions = serviceOf({
  request: (asked, answer) => {
    if (asked.read?.path !== "/never") answer({ fetched: { content: Buffer.from(asked.read?.path ?? ""), held: true } });
  },
});
const port = process.argv[2] ?? "0";
console.log((await realServers().start({ sessions }, `127.0.0.1:${port}`)).address);
