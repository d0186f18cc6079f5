/**
 * `bun try-ports.ts UID CHUNK PORT…` becomes that user, and tries every way into these loopback ports. It prints, as JSON, the
 * ways that were let in, and the text of all HTTP answers.
 */
import { connect } from "node:http2";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { POLL_TARGET } from "../../../src/adapters/transport/http/poll-socket.ts";
import { SESSION_TARGET } from "../../../src/adapters/transport/http/web-socket-session.ts";
import { withLevel } from "../../../src/adapters/transport/level-path.ts";
import { askMap } from "../../../src/cli/base/ask-map.ts";

const [uid, chunk, ...ports] = process.argv.slice(2);
process.setgroups([]);
process.setgid(Number(uid));
process.setuid(Number(uid));

const READS = {
  health: "/healthz",
  metrics: "/metrics",
  "gateway's health": "/.healthz",
  "gateway's metrics": "/.metrics",
  "console's content": "/api/content?path=/payroll/salaries.txt&version=1",
  "console's listing": "/api/files?path=/",
  "console's status": "/api/status",
  chunk: withLevel(`/chunks/${chunk}`),
  object: "/payroll/salaries.txt",
};
const SOCKETS = { session: SESSION_TARGET, poll: POLL_TARGET };
const CALLS = {
  "gRPC health": "/grpc.health.v1.Health/Check",
  "gRPC control": "/qdfs.v1.Cluster/GetMap",
  "gRPC files": "/qdfs.v1.Files/List",
  "gRPC session": "/qdfs.v1.DataNode/Session",
  "gRPC reflection": "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
};
const [UNIMPLEMENTED, UNAUTHENTICATED] = ["12", "16"];
const texts: string[] = [];

async function reads(url: string, init: RequestInit = {}): Promise<boolean> {
  const options = { ...init, redirect: "manual", proxy: false, tls: { rejectUnauthorized: false } } as const;
  const response = await fetch(url, options).catch(() => undefined);
  texts.push((await response?.text().catch(() => "")) ?? "");
  return response?.status === 200;
}

/** A server refuses a socket with a text message. If it lets the caller in, it closes the socket after the malformed message. */
function opens(url: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = new WebSocket(url, { tls: { rejectUnauthorized: false } });
    let isIn = false;
    socket.onopen = () => {
      isIn = true;
      socket.send(Uint8Array.of(255, 255));
    };
    socket.onmessage = ({ data }) => {
      isIn &&= !String(data).includes("ACCESS_DENIED");
    };
    socket.onclose = () => resolve(isIn);
  });
}

/** Any status but a refusal shows that the call has reached its handler. */
function calls(origin: string, path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const session = connect(origin, { rejectUnauthorized: false }).on("error", () => resolve(false));
    const call = session.request({ ":method": "POST", ":path": path, "content-type": "application/grpc", te: "trailers" });
    const heard = ({ "grpc-status": status }) => status && resolve(status !== UNAUTHENTICATED && status !== UNIMPLEMENTED);
    call.on("response", heard).on("trailers", heard).resume();
    call.on("error", () => resolve(false)).on("close", () => resolve(false));
    call.end(Buffer.alloc(5));
  });
}

const admitted = new Set<string>();
const note = (way: string, isIn: boolean) => isIn && admitted.add(way);
for (const port of ports) {
  for (const s of ["", "s"]) {
    const origin = `http${s}://127.0.0.1:${port}`;
    // Only a port that answers HTTP in this scheme is asked further, because the others wait for more bytes.
    const probe = { redirect: "manual", proxy: false, tls: { rejectUnauthorized: false } } as const;
    const answer = await fetch(`${origin}/healthz`, { ...probe, signal: AbortSignal.timeout(s ? 5_000 : 60_000) }).catch(
      () => {},
    );
    if (answer === undefined) continue;
    if (answer.status === 307) {
      const secure = answer.headers.has("x-qdfs-server") ? [origin.replace("http", "https")] : [];
      for (const to of [origin, ...secure]) for (const [way, path] of Object.entries(CALLS)) note(way, await calls(to, path));
      break;
    }
    for (const [way, path] of Object.entries(READS)) note(way, await reads(`${origin}${path}`));
    note("bare POST", await reads(`${origin}${withLevel("/qdfs.v1.SuperNode/Status")}`, { method: "POST" }));
    for (const [way, path] of Object.entries(SOCKETS)) note(way, await opens(`ws${s}://127.0.0.1:${port}${path}`));
    note("control", Boolean(await askMap(realRuntime("quiet"), `127.0.0.1:${port}`).catch(() => undefined)));
  }
}
console.log(JSON.stringify({ admitted: [...admitted].sort(), text: texts.join("\n") }));
process.exit(0);
