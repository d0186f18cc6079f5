/** Forwards local ports to the Unix socket of machines-relay.ts. Usage: SOCKET LOCAL_PORT:HOST:PORT… */
import { once } from "node:events";
import { connect, createServer } from "node:net";

const [socket = "", ...forwards] = process.argv.slice(2);
for (const forward of forwards) {
  const [localPort, host, port] = forward.split(":");
  const server = createServer({ noDelay: true }, (near) => {
    const far = connect({ path: socket });
    near.on("error", () => far.destroy());
    far.on("error", () => near.destroy());
    far.write(`${host} ${port}\n`);
    near.pipe(far).pipe(near);
  });
  await once(server.listen(Number(localPort), "127.0.0.1"), "listening");
}
process.stdout.write("ready\n");
