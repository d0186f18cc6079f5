/**
 * Runs inside the test network of machines.ts. It accepts connections on a Unix socket, whose first line is `HOST PORT`, and
 * passes them on. It ends when its standard input closes.
 */
import { connect, createServer } from "node:net";

createServer((near) => {
  near.on("error", () => {});
  near.once("data", (first) => {
    const end = first.indexOf("\n");
    const [host, port] = first.subarray(0, end).toString().split(" ");
    const far = connect(Number(port), host).setNoDelay();
    far.on("error", () => near.destroy());
    near.on("close", () => far.destroy());
    far.write(first.subarray(end + 1));
    near.pipe(far).pipe(near);
  });
}).listen(process.argv[2], () => process.stdout.write("ready\n"));

process.stdin.on("end", () => process.exit()).resume();
