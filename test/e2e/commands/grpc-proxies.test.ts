/** Commands with --grpc through real nginx, Traefik and OpenSSH, with the settings of the manual. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { userInfo } from "node:os";
import { join } from "node:path";
import { Exit } from "../../../src/core/base/errors.ts";
import { KIB, MIB } from "../../../src/core/limits.ts";
import { endWithThisProcess } from "../../../src/tools/children.ts";
import { freePort } from "../../../src/tools/free-port.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { run, runCommand } from "../../../src/tools/run-command.ts";
import { builtBinary, scratch, startCluster, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { installFromConda, manualBlock, nginxPreamble, PROXIES } from "../proxies.ts";

/** Returns the commands that make `port` lead to the gRPC port at `target`. */
type Forwarder = (target: string, dir: string, port: number) => string[][] | Promise<string[][]>;

const currentNginx = (): string => join(installFromConda("nginx", "1.31.1"), "bin/nginx");

const nginx =
  (more: string): Forwarder =>
  (target, dir, port) => {
    const server = manualBlock("nginx grpc").replace("17000", "443").replace("127.0.0.1:7000", target);
    return [PROXIES.nginx(more + server, dir, port, currentNginx())];
  };

const nginxStream: Forwarder = (target, dir, port) => {
  const stream = `stream { server { listen 127.0.0.1:${port}; proxy_pass ${target}; } }`;
  writeFileSync(join(dir, "config"), `load_module lib/nginx/modules/ngx_stream_module.so; ${nginxPreamble(dir)} ${stream}`);
  return [[currentNginx(), "-e", "stderr", "-c", join(dir, "config")]];
};

const traefik: Forwarder = (target, dir, port) => [
  PROXIES.traefik(manualBlock("yaml grpc").replace("127.0.0.1:7000", target), dir, port, "grpc"),
];

/** Tracing delays each frame, as a busy machine does. Frames then overrun any window that the server narrows. */
const slowTraefik: Forwarder = async (...route) =>
  (await traefik(...route)).map((command) => ["env", "GODEBUG=http2debug=2", ...command]);

const traefikTcp: Forwarder = (address, dir, port) => {
  const routers = { grpc: { rule: "HostSNI(`*`)", service: "grpc" } };
  const services = { grpc: { loadBalancer: { servers: [{ address }] } } };
  return [PROXIES.traefik(JSON.stringify({ tcp: { routers, services } }), dir, port, "grpc")];
};

const ssh: Forwarder = async (target, dir, port) => {
  const [bin, key, sshPort] = [join(installFromConda("openssh", "10.5p1"), "bin"), join(dir, "key"), String(await freePort())];
  run([`${bin}/ssh-keygen`, "-q", "-t", "ed25519", "-N", "", "-f", key]);
  // For root, sshd would need an account and a directory of its own.
  const [user, ...asUser] = userInfo().uid === 0 ? ["nobody", "unshare", "--map-user=nobody"] : [userInfo().username];
  const server = ["-oListenAddress=127.0.0.1", `-oAuthorizedKeysFile=${key}.pub`, "-oStrictModes=no", "-oPidFile=none"];
  const client = ["-oStrictHostKeyChecking=no", "-oUserKnownHostsFile=/dev/null", "-oConnectionAttempts=60", "-oBatchMode=yes"];
  return [
    [...asUser, `${bin}/sshd`, "-De", "-f", "/dev/null", "-h", key, "-p", sshPort, ...server],
    [`${bin}/ssh`, "-F", "none", "-i", key, "-p", sshPort, ...client, "-N", "-L", `${port}:${target}`, `${user}@127.0.0.1`],
  ];
};

const ROUTES: Readonly<Record<string, [name: string, files: number, forwarder: Forwarder][]>> = {
  open: [
    ["nginx, which ends a connection after 1,000 calls", 1_100, nginx("")],
    ["nginx with a limit of 20 calls", 200, nginx("keepalive_requests 20;")],
    ["Traefik", 200, traefik],
    ["a Traefik that writes slowly", 200, slowTraefik],
    ["ssh -N -L", 50, ssh],
  ],
  secure: [
    ["nginx", 50, nginxStream],
    ["Traefik", 50, traefikTcp],
    ["ssh -N -L", 50, ssh],
  ],
};

describe.if(LONG).each(["open", "secure"])("in a cluster that is %s", (kind) => {
  let cluster: LocalCluster;
  beforeAll(async () => {
    // With this budget, the windows of uploads become wide and narrow in turn.
    const superFlags = ["--memory", "128MiB", ...(kind === "secure" ? ["--secure"] : [])];
    cluster = await startCluster({ nodes: 1, quorum: "n=1", superFlags });
  });
  afterAll(() => cluster?.stop());

  async function startRoute(forwarder: Forwarder, cleanup: AsyncDisposableStack) {
    const [dir, port] = [cleanup.use(scratch()).path, await freePort()];
    const programs = (await forwarder(cluster.supernode.ready.grpc, dir, port)).map((command) =>
      cleanup.use(Bun.spawn(command, { env: { PATH: process.env.PATH, HOME: dir } })),
    );
    for (const program of programs) endWithThisProcess(program);
    const env = { HOME: dir, QDFS_SUPERNODE: String(cluster.env.QDFS_SUPERNODE).replace(/[^@]*$/, `127.0.0.1:${port}`) };
    const qdfs = (...args: string[]) => runCommand(builtBinary(), [...args, "--grpc"], { env });
    await until(async () => {
      for (const { exitCode } of programs) expect(exitCode).toBeNull();
      return (await qdfs("ls")).exit === Exit.DONE;
    });
    return { dir, env, qdfs };
  }

  test.each(ROUTES[kind])("a tree is stored once, read and removed through %s", async (_, files, forwarder) => {
    await using cleanup = new AsyncDisposableStack();
    const { dir, qdfs } = await startRoute(forwarder, cleanup);
    const succeed = async (...args: string[]): Promise<string> => {
      const { exit, stdout, stderr } = await qdfs(...args);
      expect(exit, stderr).toBe(Exit.DONE);
      return stdout.toString();
    };
    const [tree, back, path] = [join(dir, "tree"), join(dir, "back"), `/${crypto.randomUUID()}`];
    mkdirSync(tree);
    for (let at = 1; at < files; at++) writeFileSync(join(tree, `${at}`), randomBytes(at < 200 && at % 5 === 0 ? 700 * KIB : at));
    writeFileSync(join(tree, "0"), randomBytes(20 * MIB));

    await succeed("put", "-r", tree, path);
    expect((await succeed("ls", "-r", "--json", path)).match(/"version":\d+/g)).toEqual(Array(files).fill('"version":1'));
    await succeed("get", "-r", path, back);
    run(["diff", "-r", tree, back]);
    const refused = await qdfs("put", "--if-absent", join(tree, "0"), `${path}/0`);
    expect(refused.exit, refused.stderr).toBe(Exit.PRECONDITION);
    await succeed("rm", "-r", path);
    expect((await qdfs("cat", `${path}/0`)).exit).toBe(Exit.NOT_FOUND);
  });

  if (kind === "open")
    test("an upload outlasts the proxies' default timeouts of a minute", async () => {
      await using cleanup = new AsyncDisposableStack();
      const script = '{ head -c 1M /dev/zero; sleep 65; echo; } | "$0" put --grpc -q - /slow$$ && "$0" cat --grpc /slow$$';
      const routes = [await startRoute(nginx(""), cleanup), await startRoute(traefik, cleanup)];
      const uploads = routes.map(({ env }) =>
        runCommand("/bin/bash", ["-c", script, builtBinary()], { env, timeoutMs: 180_000 }),
      );
      for (const { stdout, stderr } of await Promise.all(uploads)) expect(stdout.length, stderr).toBe(MIB + 1);
    });
});
