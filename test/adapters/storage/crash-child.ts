/** Commits without end, and prints the sequence number of each acknowledged commit. crash.test.ts kills it. */
import { SqliteNodeStore } from "../../../src/adapters/storage/datanode/node-store.ts";
import { acceptOf, writes } from "../conformance/node-writes.ts";

const [path = "", first = "1"] = process.argv.slice(2);
const store = SqliteNodeStore.open(path, "disk-1");
for (let counter = Number(first); ; counter += 2) {
  const content = new Uint8Array(3000 + (counter % 5000)).fill(counter % 251);
  // Two files and the ceiling in one commit: all of it must survive, or nothing.
  const accepts = [counter, counter + 1].map((each) => acceptOf(`/f${each % 40}`, each, { content }));
  await store.commit(writes({ accepts, ceiling: counter + 1 }));
  process.stdout.write(`${counter + 1}\n`);
  store.maintain();
}
