/**
 * Goes each way of docs/start/install.md, outside the checkout, and ends each with a put and a get of real files. Needs root on
 * Debian, on x64. The installs with npm are in npm.test.ts.
 */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { Exit } from "../../src/core/base/errors.ts";
import { VERSION } from "../../src/core/base/version.ts";
import { bootstrapDebian, ImageStore } from "../../src/tools/release/image.ts";
import { ROOT } from "../../src/tools/repository.ts";
import { run } from "../../src/tools/run-command.ts";
import { MinioWriter } from "../host/minio/writer.ts";
import { LONG } from "../support/long.ts";
import { RELEASE_0_11_0, releaseOf } from "../support/old-release.ts";
import { chunkRoutes } from "./chunk-routes.ts";
import { Container, type ContainerOptions, Network, unpackImage } from "./containers.ts";
import { DockerEngine } from "./docker.ts";
import { PODMAN_UID, RootlessPodman } from "./podman.ts";
import { RecordedLoad } from "./recorded-load.ts";
import { imageArchive, release } from "./release-files.ts";
import { bash, block, eventually, get, getObjects, put, putObject, putObjects, RunningProcess } from "./shell.ts";
import { commitSources, expectCommandWorks, KEY, User } from "./user.ts";

const guide = (name: string) => block("docs/start/install.md", name);
const cluster = (name: string) => block("docs/operations/gateways.md", name);
const runbook = (name: string) => block("docs/operations/runbooks.md", name);
const KEY_VARIABLES = { MINIO_ROOT_USER: KEY.accessKey, MINIO_ROOT_PASSWORD: KEY.secretKey };

let scratch: string;
let tools: string;

/** For what is slow to make, and is needed by several tests. */
function once<Made>(make: () => Promise<Made>): () => Promise<Made> {
  let made: Promise<Made> | undefined;
  return () => (made ??= make());
}

const directory = () => mkdtempSync(join(scratch, "dir-"));

/** Only its owner can read the key that this command writes. */
const makeCertificate = (address: string): string =>
  `openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=qdfs -addext subjectAltName=IP:${address} ` +
  "-keyout private.key -out public.crt";

/** The value of a variable in lines such as `NAME=value`. */
function variable(text: string, name: string): string {
  const value = new RegExp(`\\b${name}='?([^\\s']+)`).exec(text)?.[1];
  if (value === undefined) throw new Error(`no ${name} in ${text}`);
  return value;
}

/** The root file system of a server with Debian and systemd. It is kept with the tools, for the next run. */
const debian = once(async () => {
  const packages = ["systemd-sysv", "git", "curl", "zsh", "libatomic1"]; // Node.js needs the last one.
  const tar = join(tools, `../debian-${packages.join("-")}.tar`);
  if (!existsSync(tar)) {
    bootstrapDebian(`${tar}.new.tar`, packages);
    renameSync(`${tar}.new.tar`, tar);
  }
  return tar;
});

describe.if(LONG)("installation", () => {
  beforeAll(async () => {
    tools = (await new RunningProcess(["bash", join(import.meta.dir, "tools.sh")]).ok()).trim();
    scratch = realpathSync(mkdtempSync(join(tmpdir(), "qdfs-install-")));
  });
  afterAll(() => rmSync(scratch, { recursive: true, force: true }));

  describe("the executables of a release", () => {
    test("have checksums and licences, and are for the platforms in their names", async () => {
      const dist = await release();
      const checked = run(["sha256sum", "--check", "--strict", "SHA256SUMS"], dist).trim().split("\n");
      const released = readdirSync(dist).filter((name) => /^qdfs[-_]\d|^THIRD/.test(name));
      expect(checked.sort()).toEqual(released.map((name) => `${name}: OK`).sort());
      expect(released).toHaveLength(9);
      const licenses = readFileSync(join(dist, "THIRD-PARTY-LICENSES.txt"), "utf8");
      for (const name of ["Bun", "better-sqlite3", "@grpc/grpc-js", "preact"]) expect(licenses).toContain(`\n${name} `);
      for (const text of ["LGPL", "SIL OPEN FONT LICENSE"]) expect(licenses).toContain(text);
      // Mach-O's magic number and the processor. The executable has one such header, and each of its two SQLites has one.
      for (const [name, header] of Object.entries({ "macos-x64": "cffaedfe07000001", "macos-arm64": "cffaedfe0c000001" })) {
        const bytes = readFileSync(join(dist, `qdfs-${VERSION}-${name}`));
        expect(bytes.toString("hex", 0, 8)).toBe(header);
        for (const driver of ["better-sqlite3", "better-sqlite3-multiple-ciphers"]) {
          const addon = join(import.meta.dir, `../../node_modules/${driver}/prebuilds/${name.replace("macos", "darwin")}.node`);
          expect(bytes.includes(readFileSync(addon))).toBe(true);
        }
      }
    });

    test("that for x64 works", async () => {
      const user = new User(scratch);
      for (const name of ["SHA256SUMS", `qdfs-${VERSION}-linux-x64`])
        symlinkSync(join(await release(), name), join(user.home, name));
      expect(await user.run(guide("executable"))).toMatch(/ \(commit [0-9a-f]{8}/);
      await expectCommandWorks(user, "qdfs");
    });

    test("that for arm64 works under qemu-user, and is the one in its Debian package", async () => {
      const user = new User(scratch);
      const executable = join(await release(), `qdfs-${VERSION}-linux-arm64`);
      run(["dpkg-deb", "--extract", join(await release(), `qdfs_${VERSION}_arm64.deb`), join(user.home, "deb")]);
      run(["cmp", executable, join(user.home, "deb/usr/bin/qdfs")]);
      // Under qemu-user a program cannot start another, so no server may replace itself or have children.
      const qdfs = `env BUN_JSC_useFTLJIT=0 ${Bun.which("qemu-aarch64")} -L /usr/aarch64-linux-gnu ${executable}`;
      await using supernode = user.start(`exec ${qdfs} supernode --port 0 --data super --quorum n=1,w=1,r=1 --json`);
      const address = `export QDFS_SUPERNODE=${(await supernode.ready()).grpc}`;
      writeFileSync(join(user.home, "key"), crypto.getRandomValues(new Uint8Array(32)), { mode: 0o600 });
      await using datanode = user.start(`${address}; exec ${qdfs} datanode --port 0 --data node --encrypt --key-file key --json`);
      await datanode.ready();
      const key = `QDFS_S3_ACCESS_KEY=${KEY.accessKey} QDFS_S3_SECRET_KEY=${KEY.secretKey}`;
      await using gateway = user.start(`${address}; ${key} exec ${qdfs} s3 --port 0 --json`);
      const bucket = { url: `${(await gateway.ready()).endpoint}/real`, ...KEY };
      await user.run([address, put(qdfs), getObjects(bucket), putObjects(bucket), get(qdfs)].join("\n"));
    });
  });

  describe("the Debian package", () => {
    /** Starts a server, on which the package is then installed. /tmp is mounted noexec. */
    async function boot(network: Network, host: number, rootfs: string): Promise<Container> {
      const env = ["PATH=/usr/sbin:/usr/bin", "HOME=/root", "container=runc", "DEBIAN_FRONTEND=noninteractive"];
      const volumes = { "/release": await release() };
      const own = { rootfs, network: network.pathOf(host), volumes, tmpfs: ["/run", "/tmp"], hasSystemd: true };
      const server = new Container(scratch, { ...own, args: ["/sbin/init"], env, user: "0:0" });
      await eventually(() => server.run("systemctl is-active multi-user.target"));
      return server;
    }

    async function freshRoot(): Promise<string> {
      const rootfs = directory();
      run(["tar", "-xf", await debian(), "-C", rootfs]);
      // Otherwise all servers would be one machine.
      writeFileSync(join(rootfs, "etc/machine-id"), "");
      return rootfs;
    }

    const install = (server: Container, host: number) =>
      server.run(`${guide("package")}\nsed -i 's/^#host = .*/host = "10.0.0.${host}"/' /etc/qdfs/qdfs.toml`, "/release");

    test("serves one machine with `qdfs server`, and backs it up", async () => {
      using network = new Network(1);
      await using server = await boot(network, 1, await freshRoot());
      await server.run(guide("package"), "/release");
      const secrets = await server.run(guide("single"));
      const key = { accessKey: variable(secrets, "QDFS_S3_ACCESS_KEY"), secretKey: variable(secrets, "QDFS_S3_SECRET_KEY") };
      await server.run("qdfs bucket create photos --wait 1m");
      const bucket = { url: "http://10.0.0.1:9000/photos", ...key };
      await eventually(() => network.run(putObjects(bucket)));
      expect(await chunkRoutes(network, bucket, scratch)).toEqual({ put: "file", get: "file" });
      expect(await server.run("journalctl")).not.toContain(key.secretKey);
      await server.run("runuser -u qdfs -- qdfs ls /photos");
      await expect(server.run("runuser -u nobody -- qdfs ls /photos")).rejects.toThrow("--allow-other");

      await server.run(block("docs/operations/backup.md", "packaged-backup"));
      await eventually(async () => expect(await server.run("qdfs doctor")).toContain("daily at 03:00: the last success"));
      // The store knows of no backup under another name, so one is due at once.
      await server.run(`mv /mnt/backup/store /mnt/backup/moved
        echo QDFS_BACKUP_TO=/mnt/backup/moved >> /etc/default/qdfs
        systemctl restart qdfs-server`);
      await eventually(async () => expect(await server.run("journalctl")).toContain("the backup has succeeded"));
    });

    test("serves one machine with the unit `qdfs`, through a reboot, an upgrade and a purge", async () => {
      const start = `systemctl enable --now qdfs
        until [ -s /var/lib/qdfs/single-secrets ]; do sleep 1; done
        cat /var/lib/qdfs/single-secrets`;
      using network = new Network(1);
      const rootfs = await freshRoot();
      let bucket: Parameters<typeof getObjects>[0];
      {
        await using server = await boot(network, 1, rootfs);
        await install(server, 1);
        expect(await server.run("systemd-analyze verify /usr/lib/systemd/system/qdfs*.service 2>&1")).toBe("");
        expect(await server.run("systemctl list-units --no-legend 'qdfs*'")).toBe("");
        const packed = await server.run(`dpkg-deb -c /release/qdfs_${VERSION}_amd64.deb`);
        for (const file of ["man1/qdfs.1.gz", "reference/commands.md", "monitoring/alerts.yml"]) expect(packed).toContain(file);
        expect(await server.run("systemctl show --value -p RestartPreventExitStatus qdfs")).toBe("2\n");
        const complete = 'COMP_LINE="qdfs doc" COMP_POINT=8 COMP_WORDS=(qdfs doc) COMP_CWORD=1; _qdfs; declare -p COMPREPLY';
        expect(await server.run(`set +eu; . /usr/share/bash-completion/completions/qdfs; ${complete}`)).toContain("doctor");
        expect(await server.run("zsh -c 'autoload compinit; compinit; echo $_comps[qdfs]'")).toBe("_qdfs\n");
        for (const type of ["qdfs", "fuse.qdfs"])
          expect(await server.run(`mount -t ${type} home:/ /mnt 2>&1 || true`)).toMatch(/^qdfs: /);

        await server.run("sed -i 's/^#bucket/bucket/' /etc/qdfs/qdfs.toml");
        const secrets = await server.run(start);
        const [accessKey, secretKey] = [variable(secrets, "QDFS_S3_ACCESS_KEY"), variable(secrets, "QDFS_S3_SECRET_KEY")];
        bucket = { url: "http://10.0.0.1:9000/photos", accessKey, secretKey };
        await eventually(() => network.run(putObjects(bucket)));
        expect(await server.run("journalctl")).not.toContain(secretKey);
      }
      await using server = await boot(network, 1, rootfs);
      await eventually(() => network.run(getObjects(bucket)));

      const main = "/proc/$(systemctl show --value -p MainPID qdfs)";
      expect(await server.run(`stat -c %U ${main}`)).toBe("qdfs\n");
      const before = await server.run(`echo ${main}`);
      await server.run(`dpkg-deb -R /release/qdfs_${VERSION}_amd64.deb /root/next
        sed -i 's/^Version: .*/&+next/' /root/next/DEBIAN/control
        dpkg-deb -Znone -b /root/next /root/next.deb
        dpkg -i /root/next.deb`);
      expect(await server.run(`echo ${main}`)).not.toBe(before);
      expect(await server.run("systemctl is-enabled qdfs; systemctl is-active qdfs-s3 || true")).toBe("enabled\ninactive\n");
      await eventually(() => network.run(getObjects(bucket)));

      expect(await server.run("apt-get purge -y qdfs")).toContain("the data in /var/lib/qdfs is kept");
      expect(await server.run("systemctl list-units --no-legend 'qdfs*'; find /etc/systemd -name 'qdfs*'")).toBe("");
      await install(server, 1);
      await server.run(start);
      await eventually(() => network.run(getObjects(bucket)));
    });

    test("makes a cluster from one setting, the secret and one unit on each server", async () => {
      using network = new Network(3);
      await using first = await boot(network, 1, await freshRoot());
      await using second = await boot(network, 2, await freshRoot());
      await using third = await boot(network, 3, await freshRoot());
      const servers = [first, second, third];
      await Promise.all(servers.map((server) => server.run(guide("package"), "/release")));
      const secret = await first.run(`${guide("secret")}\ncat /etc/qdfs/cluster-secret`);
      for (const server of [second, third]) await server.run(guide("secret").replace("qdfs secret", `echo ${secret.trim()}`));
      await Promise.all(servers.map((server) => server.run(guide("servers"))));

      const secrets = await eventually(() => first.run("cat /var/lib/qdfs/server-secrets"));
      const key = { accessKey: variable(secrets, "QDFS_S3_ACCESS_KEY"), secretKey: variable(secrets, "QDFS_S3_SECRET_KEY") };
      const bucketAt = (host: number) => ({ url: `http://10.0.0.${host}:9000/photos`, ...key });
      await second.run("qdfs bucket create photos");
      await eventually(() => network.run(putObjects(bucketAt(3))));
      for (const text of [secret.trim(), key.secretKey]) expect(await first.run("journalctl")).not.toContain(text);
      await first.run("! runuser -u nobody cat /etc/qdfs/cluster-secret");

      // RestrictSUIDSGID forbids openat2, without which a gateway could wait for a hung disk.
      expect(await chunkRoutes(network, bucketAt(1), scratch)).toEqual({ put: "file", get: "socket" });

      await third.run("systemctl stop qdfs-server");
      await network.run(getObjects(bucketAt(1)));
      expect(await second.run("qdfs doctor || true")).toContain("> systemctl start qdfs-server   # on 10.0.0.3");
      await third.run("rm -r /var/lib/qdfs/disk; systemctl start qdfs-server");
      await second.run(runbook("replace-machine").replace("node2", "10.0.0.3"));
      await first.stop("KILL");
      await eventually(() => network.run(getObjects(bucketAt(3))));
    });

    test("upgrades a cluster of 0.11.0 under load, one server after the other, with nothing but the package", async () => {
      using network = new Network(3);
      await using first = await boot(network, 1, await freshRoot());
      await using second = await boot(network, 2, await freshRoot());
      await using third = await boot(network, 3, await freshRoot());
      const servers = [first, second, third];
      const old = join(directory(), "old");
      const { commit } = RELEASE_0_11_0;
      const repack = `dpkg-deb -R ${await release()}/qdfs_${VERSION}_amd64.deb ${old}; cp ${releaseOf(commit)} ${old}/usr/bin/qdfs
        for script in postinst prerm postrm; do git show ${commit}:deploy/debian/$script > ${old}/DEBIAN/$script; done
        sed -i 's/^Version: .*/Version: 0.11.0/' ${old}/DEBIAN/control; dpkg-deb -Znone -b ${old} ${old}.deb`;
      await new RunningProcess(bash(repack), { cwd: ROOT }).ok();
      const secret = run([releaseOf(commit), "secret"]).trim();
      for (const server of servers) {
        run(["cp", `${old}.deb`, join(server.rootfs, "root")]);
        await server.run(`dpkg -i /root/old.deb\n${guide("secret").replace("qdfs secret", `echo ${secret}`)}${guide("servers")}`);
      }
      const secrets = await eventually(() => first.run("cat /var/lib/qdfs/server-secrets"));
      const key = { accessKey: variable(secrets, "QDFS_S3_ACCESS_KEY"), secretKey: variable(secrets, "QDFS_S3_SECRET_KEY") };
      await second.run("qdfs bucket create photos --wait 2m");

      const places = [1, 2, 3].map((host) => ({ url: `http://10.0.0.${host}:9000/photos`, ...key }));
      const load = new RecordedLoad(
        (commands) => network.run(commands),
        async () => places,
      );
      await load.during(async () => {
        await load.untilMorePuts();
        for (const server of servers) await server.run(guide("package"), "/release");
        await eventually(() => first.run("qdfs doctor"));
        for (const place of places) await eventually(() => network.run(putObjects(place)));
        await load.untilMorePuts();
      });
      expect(await load.check()).toMatchObject({ verdict: "ok" });
      const { nodes } = JSON.parse(await third.run("qdfs status --json"));
      expect(nodes.map(({ version }) => version.split(" ")[0])).toEqual(Array(3).fill(VERSION));
    });

    test("makes a cluster of three servers, which survives the failures of the runbooks", async () => {
      using network = new Network(4);
      await using first = await boot(network, 1, await freshRoot());
      await using second = await boot(network, 2, await freshRoot());
      await using third = await boot(network, 3, await freshRoot());
      const servers = [first, second, third];
      const onEach = (commands: string) => Promise.all(servers.map((server) => server.run(commands)));
      await Promise.all(servers.map((server, index) => install(server, index + 1)));

      const secrets = await first.run(cluster("supernode"));
      await first.run("rm /var/lib/qdfs/secrets");
      const joining = cluster("join").replace("THE_KEY", variable(secrets, "QDFS_RECOVERY_KEY"));
      for (const server of [second, third]) await server.run(joining);
      await onEach(cluster("datanode").replace("JOIN_TOKEN", variable(secrets, "QDFS_JOIN_TOKEN")));
      const made = await third.run(cluster("login").replace("ADMIN_TOKEN", variable(secrets, "QDFS_ADMIN_TOKEN")));
      await onEach(cluster("packaged-gateway").replace("GATEWAY_TOKEN", /^qdfs1-\S+/m.exec(made)[0]));
      const key = { accessKey: variable(made, "AWS_ACCESS_KEY_ID"), secretKey: variable(made, "AWS_SECRET_ACCESS_KEY") };
      const bucketAt = (host: number) => ({ url: `http://10.0.0.${host}:9000/photos`, ...key });
      for (const host of [1, 2, 3]) await eventually(() => network.run(putObjects(bucketAt(host))));
      expect(await first.run("journalctl")).not.toContain(variable(secrets, "QDFS_RECOVERY_KEY"));
      await first.run("! runuser -u nobody cat /etc/qdfs/gateway-token");

      await first.stop("KILL");
      await network.run(getObjects(bucketAt(2)));
      await third.run(`${put("qdfs")}\n${get("qdfs")}`, "/root");
      await third.run("qdfs ls /photos");

      // The first machine is replaced by a fourth.
      // The dead DataNode is found by its state, because it loses its address when its successor joins there.
      const removeDead = async () => {
        const [, name = ""] = /^(dn-\d+) +down /m.exec(await third.run("qdfs nodes")) ?? [];
        await third.run(runbook("dead").replaceAll("node2:/mnt/disk2", name));
      };
      await eventually(() => third.run("qdfs remove sn-1"));
      await using fourth = await boot(network, 4, await freshRoot());
      await install(fourth, 4);
      await fourth.run(joining.replace("10.0.0.1", "10.0.0.2"));
      const joinToken = await third.run("qdfs token create --node | grep -o 'qdfs1-[^ ]*'");
      await fourth.run(cluster("datanode").replace("JOIN_TOKEN", joinToken.trim()));
      await fourth.run(
        cluster("packaged-gateway").replace("GATEWAY_TOKEN", (await third.run("cat /etc/qdfs/gateway-token")).trim()),
      );
      await eventually(removeDead);
      await eventually(() => third.run("qdfs doctor"));
      await eventually(() => network.run(getObjects(bucketAt(4))));

      // The disk of the third is replaced.
      await third.run(`systemctl stop qdfs-datanode\nrm -r /var/lib/qdfs/data\n${runbook("new-disk")}`);
      await eventually(removeDead);
      await eventually(() => third.run("qdfs doctor"));

      // Two machines are lost. The third has all files, on its new disk, and can change the cluster again.
      for (const server of [second, fourth]) await server.stop("KILL");
      await third.run(runbook("alone"));
      await eventually(() => third.run("qdfs token create --name afterwards"));
    });
  });

  describe("the image", () => {
    const unpack = (archive: string) => unpackImage(archive, directory());
    const image = once(async () => unpack(await imageArchive()));

    interface Service extends Partial<ContainerOptions> {
      readonly entrypoint?: readonly string[];
      readonly command?: readonly string[];
      readonly environment?: Readonly<Record<string, string>>;
    }

    /** Starts a service of a compose file. */
    async function start(network: Network, service: Service, from = image): Promise<Container> {
      const { rootfs, config } = await from();
      const variables = Object.entries(service.environment ?? { ...KEY_VARIABLES, QDFS_BUCKETS: "uploads" });
      return new Container(scratch, {
        rootfs,
        network: network.pathOf(1),
        args: [...(service.entrypoint ?? config.Entrypoint), ...(service.command ?? config.Cmd)],
        env: [...config.Env, ...variables.map(([name, value]) => `${name}=${value}`)],
        user: config.User,
        ...service,
      });
    }

    /** A directory of the host that did not exist, as Docker makes it. */
    function hostDirectory(): string {
      const path = directory();
      chmodSync(path, 0o755);
      return path;
    }

    /** Docker gives a new volume the owner and the mode of the image's directory. */
    async function namedVolume(): Promise<string> {
      const path = join(directory(), "volume");
      run(["cp", "-a", join((await image()).rootfs, "data"), path]);
      return path;
    }

    async function healthy(container: Container, from = image): Promise<void> {
      const [kind, ...check] = (await from()).config.Healthcheck.Test;
      expect(kind).toBe("CMD");
      let hasEnded = false;
      void container.process.ended.then(() => (hasEnded = true));
      await eventually(async () => hasEnded || (await container.exec(check).ok()));
      if (hasEnded) throw new Error(`the container has ended: ${container.process.stderr}`);
    }

    const bucket = { url: "http://10.0.0.1:9000/uploads", ...KEY };

    /** The service stores files as a user other than root, ends well on SIGTERM, and has the files in its next container. */
    async function expectServes(service: Service, from = image): Promise<void> {
      using network = new Network(1);
      for (const commands of [putObjects(bucket), getObjects(bucket)]) {
        await using container = await start(network, service, from);
        await healthy(container, from);
        await network.run(commands);
        const users = await container.run("for p in /proc/[0-9]*; do if grep -qs ^qdfs $p/comm; then stat -c %u $p; fi; done");
        expect(new Set(users.trim().split("\n"))).toEqual(new Set([(service.user ?? "1000").split(":")[0]]));
        expect(await container.stop()).toBe(0);
      }
    }

    test("runs the service of deploy/compose.yaml, and answers MinIO's health checks", async () => {
      const compose = [join(tools, "docker-compose"), "-f", join(ROOT, "deploy/compose.yaml"), "config", "--format=json"];
      const { minio } = JSON.parse(await new RunningProcess(compose, { env: KEY_VARIABLES }).ok()).services;
      expect(minio.image).toBe(`qdfs:${VERSION}`);
      expect(existsSync(join(minio.build.context, minio.build.dockerfile))).toBe(true);
      const service = { command: minio.command, environment: minio.environment, volumes: { "/data": await namedVolume() } };
      await expectServes(service);

      using network = new Network(1);
      await using container = await start(network, service);
      await eventually(() => container.run("mc ready local"));
      await container.exec(minio.healthcheck.test.slice(1)).ok();
      await container.run("mc alias set own http://localhost:9000 key secret && mc ready own");
      expect(await container.exec(["mc", "rb", "local/uploads"]).ended).toBe(2);
      expect(await chunkRoutes(network, bucket, scratch)).toEqual({ put: "file", get: "file" });
      expect(await network.run("curl -sS -i --noproxy '*' --compressed http://10.0.0.1:9001")).toContain("text/html");
    });

    const page = "docs/start/install.md";
    /** Writes the page's examples into files: the compose file, and then the workflow. */
    const examples = () =>
      [...readFileSync(join(ROOT, page), "utf8").matchAll(/^```yaml\n(.*?)^```$/gms)].map(([, text]) => {
        const file = join(directory(), "example.yaml");
        writeFileSync(file, text);
        return file;
      });

    async function loadImage(docker: DockerEngine): Promise<void> {
      await docker.ready();
      await docker.run(`docker load --input ${await imageArchive()}`);
    }

    test("has its buckets, restricted users and lifecycle rule when `docker compose up` returns", async () => {
      using network = new Network(1);
      await using docker = new DockerEngine(tools, directory(), network.pathOf(1));
      await loadImage(docker);
      const secrets = "ROOT_SECRET=secret-of-the-root APP_SECRET=secret-of-the-app REPORTS_SECRET=secret-of-the-reports";
      const compose = `${secrets} docker-compose -p app -f ${examples()[0]}`;
      const as = (accessKey: string, secretKey: string) => (name: string) => ({
        url: `http://127.0.0.1:9000/${name}`,
        accessKey,
        secretKey,
      });
      const [app, reports] = [as("app", "secret-of-the-app"), as("reports", "secret-of-the-reports")];
      await docker.run(`${compose} up --wait`);
      await docker.run([putObjects(app("uploads")), getObjects(reports("uploads")), putObjects(reports("exports"))].join("\n"));
      for (const refused of [putObjects(reports("uploads")), getObjects(app("exports"))])
        await expect(docker.run(refused)).rejects.toThrow("403");
      expect(await docker.run(`${putObject(reports("exports"), "/etc/passwd")} -i`)).toMatch(/^x-amz-expiration: .*"week"/im);
      expect(await docker.run(`${compose} logs`)).not.toContain("secret-of-the");

      await docker.run(`${compose} up --wait --force-recreate`);
      await docker.run(getObjects(reports("uploads")));
    });

    test("becomes a cluster with `docker compose up`, and serves while one container is down", async () => {
      using network = new Network(1);
      await using docker = new DockerEngine(tools, directory(), network.pathOf(1));
      await loadImage(docker);
      const secret = (await docker.run(`docker run --rm qdfs:${VERSION} secret`)).trim();
      const variables = `QDFS_CLUSTER_SECRET=${secret} MINIO_ROOT_USER=${KEY.accessKey} MINIO_ROOT_PASSWORD=${KEY.secretKey}`;
      const compose = (words: string) => docker.run(`${variables} docker-compose -f deploy/compose-cluster.yaml ${words}`, ROOT);
      const at = (port: number) => ({ ...bucket, url: `http://127.0.0.1:${port}/uploads` });
      await compose("up --wait");
      await docker.run(putObjects(at(9000)));
      expect(await compose("exec -T node1 qdfs nodes --json | wc -l")).toBe("6\n");
      await compose("kill node1");
      await docker.run(`${getObjects(at(9010))}\n${putObjects(at(9020))}`);
    });

    test("runs the workflow's service, and the `mc` commands for development", async () => {
      const [, workflow] = examples();
      run([join(tools, "actionlint"), workflow]);
      const { s3 } = Bun.YAML.parse(readFileSync(workflow, "utf8")).jobs.test.services;
      using network = new Network(1);
      const environment = { ...s3.env, MINIO_ROOT_PASSWORD: KEY.secretKey };
      await using container = await start(network, { environment, volumes: { "/data": await namedVolume() } });
      await healthy(container);
      for (const _ of ["first", "repeated"]) expect(await container.run(block(page, "set-up"))).toContain("uploads/");
      expect(container.process.stdout).toContain("\nAPI: http://127.0.0.1:9000\n");
      const curl = "curl -s --noproxy '*' -o /dev/null -w '%{http_code} ' http://10.0.0.1:9000/site";
      const putGetList = { public: "200 200 200 ", download: "403 200 200 ", upload: "200 403 403 ", none: "403 403 403 " };
      for (const [access, statuses] of Object.entries(putGetList)) {
        await container.run(`mc anonymous set ${access} local/site`);
        expect(await network.run(`${curl}/a -T /etc/passwd; ${curl}/a; ${curl}`)).toBe(statuses);
      }
    });

    test("serves Bitnami's volume without a command", async () => {
      const volumes = { "/data": await namedVolume(), "/bitnami/minio/data": hostDirectory() };
      await expectServes({ volumes });
      expect(readdirSync(volumes["/data"])).toEqual([]);
    });

    test("serves a relative directory on root's volume, and warns about a directory on no volume", async () => {
      await expectServes({ command: ["server", "data"], volumes: { "/data": hostDirectory() } });
      using network = new Network(1);
      await using container = await start(network, { command: ["server", "/unmounted"] });
      await healthy(container);
      expect(container.process.stderr).toContain("/unmounted is on no volume");
    });

    test("runs the three services of deploy/compose-cluster.yaml, of which one may fail", async () => {
      const secret = run([join((await image()).rootfs, "usr/local/bin/qdfs"), "secret"]).trim();
      const file = join(ROOT, "deploy/compose-cluster.yaml");
      const compose = [join(tools, "docker-compose"), "-f", file, "config", "--format=json"];
      const { services } = JSON.parse(
        await new RunningProcess(compose, { env: { ...KEY_VARIABLES, QDFS_CLUSTER_SECRET: secret } }).ok(),
      );
      using network = new Network(3);
      // In place of Docker's DNS.
      const hosts = join(hostDirectory(), "hosts");
      writeFileSync(hosts, `127.0.0.1 localhost\n${[1, 2, 3].map((host) => `10.0.0.${host} node${host}\n`).join("")}`);
      const node = (host: number) => {
        const { command, environment, volumes } = services[`node${host}`];
        const own = Object.fromEntries(volumes.map(({ target }) => [target, hostDirectory()]));
        return start(network, { command, environment, network: network.pathOf(host), volumes: { ...own, "/etc/hosts": hosts } });
      };
      await using first = await node(1);
      await using second = await node(2);
      await using third = await node(3);
      for (const container of [first, second, third]) {
        await healthy(container);
        await eventually(() => container.exec(services.node1.healthcheck.test.slice(1)).ok());
      }
      await network.run(putObjects(bucket));
      expect(await second.run("qdfs nodes --json | wc -l")).toBe("6\n");
      // A gateway reads from other machines while its own DataNode is slow. If the sandbox forbids files, this never holds.
      await eventually(async () => expect(await chunkRoutes(network, bucket, scratch)).toEqual({ put: "file", get: "file" }));
      await first.stop("KILL");
      await network.run(getObjects({ ...bucket, url: bucket.url.replace("0.1:", "0.3:") }));
      expect(await third.stop()).toBe(0);
    });

    test("passes the release's check under Docker, unlike an image that exits or loses its data", async () => {
      using network = new Network(1);
      await using docker = new DockerEngine(tools, directory(), network.pathOf(1));
      await docker.ready();
      const check = (dist: string) => docker.run(`${process.execPath} src/tools/release/check-image.ts ${dist}`, ROOT);
      expect(await check(await release())).toContain("-mc.oci.tar stored and returned 2 objects");

      const checkWithCommand = async (...command: string[]) => {
        const dist = directory();
        await docker.run(`docker create --pull=never --name broken qdfs:${VERSION}
          docker commit --change 'CMD ${JSON.stringify(command)}' broken qdfs:${VERSION}
          docker rm --volumes broken
          docker save --output ${dist}/qdfs-${VERSION}-linux-x64.oci.tar qdfs:${VERSION}`);
        return await check(dist);
      };
      await expect(checkWithCommand("server", "--no-such-flag")).rejects.toThrow("exited with code 2");
      await expect(checkWithCommand("server", "/home/qdfs/not-the-volume")).rejects.toThrow(/release: .*(key|exist)/);
      expect(await docker.run("docker ps --all --quiet; docker volume ls --quiet")).toBe("");
    });

    test("runs under rootless Podman, where the advice for a directory and for a key works", async () => {
      const archive = `qdfs-${VERSION}-linux-x64.oci.tar`;
      await using podman = new RootlessPodman(directory(), join(await release(), archive));
      await podman.run(`podman load --input ${archive}`);
      const key = `-e MINIO_ROOT_USER=${KEY.accessKey} -e MINIO_ROOT_PASSWORD=${KEY.secretKey} -e QDFS_BUCKETS=uploads`;
      // A network of its own would need /dev/net/tun, which not every machine opens to its users.
      // With --rm, the name may still be in use when `podman stop` returns (issue 22852 of Podman).
      const command = (flags: string) =>
        `podman run --replace --pull=never --name qdfs --network=host --health-cmd 'qdfs health' ${key} ${flags} qdfs:${VERSION}`;
      /** Runs the commands while a container is healthy, and returns its log. */
      const serve = async (flags: string, commands: string): Promise<string> => {
        await podman.run(command(`--detach --log-driver=k8s-file ${flags}`));
        await eventually(() => podman.run("podman healthcheck run qdfs"));
        return await podman.run(`${commands}\npodman logs qdfs 2>&1\npodman stop qdfs`);
      };
      const at = (scheme: string) => ({ ...KEY, url: `${scheme}://127.0.0.1:9000/uploads` });
      const advice = /rootless container: .*--user 0/;
      await serve("-v named:/data", putObjects(at("http")));

      await podman.run("mkdir empty own certs; echo '*' > own/.gitignore");
      expect(await serve("-v ./empty:/data", putObjects(at("http")))).toContain("podman unshare");
      expect(await podman.run("stat -c %u empty")).toBe(`${PODMAN_UID}\n`);
      await serve("--user 0 -v ./empty:/data", getObjects(at("http")));
      await podman.run("podman unshare rm -r empty");

      await expect(podman.run(command("-v ./own:/data"))).rejects.toThrow(advice);
      const certs = "-v ./certs:/root/.minio/certs";
      await podman.run(`cd certs; ${makeCertificate("127.0.0.1")}`);
      await expect(podman.run(command(certs))).rejects.toThrow(advice);
      await serve(`--user 0 -v ./own:/data ${certs}`, `export CURL_CA_BUNDLE=certs/public.crt\n${putObjects(at("https"))}`);
      expect(await podman.run(`find own ! -uid ${PODMAN_UID}`)).toBe("");
    });

    test("is not healthy without a server", async () => {
      using network = new Network(1);
      await using container = await start(network, { entrypoint: ["sleep"], command: ["infinity"] });
      await eventually(() => container.run("true"));
      expect(await container.exec((await image()).config.Healthcheck.Test.slice(1)).ended).toBe(Exit.UNAVAILABLE);
      expect(await container.exec(["timeout", "3", "mc", "ready", "local"]).ended).toBe(124);
    });

    test("takes an empty directory of root's, at any path", async () => {
      const volume = hostDirectory();
      writeFileSync(join(volume, ".gitkeep"), "");
      mkdirSync(join(volume, "lost+found"), { mode: 0o700 });
      await expectServes({ command: ["minio", "server", "/export"], volumes: { "/export": volume } });
    });

    test("backs itself up to an empty directory of root's", async () => {
      using network = new Network(1);
      const volumes = { "/data": await namedVolume(), "/keys": await namedVolume(), "/backup": hostDirectory() };
      const service = (target: string) => ({
        volumes,
        isReadOnly: true,
        environment: { ...KEY_VARIABLES, QDFS_BACKUP_TO: target, QDFS_BACKUP_KEY_FILE: "/keys/backup.key" },
      });
      {
        await using container = await start(network, service("/backup/first"));
        await healthy(container);
        // The store knows of no backup under the second name, so one is due at the next start.
        await container.run("qdfs put /bin/bash /uploads/bash; qdfs backup --to /backup/first --init; mv /backup/{first,second}");
        expect(await container.stop()).toBe(0);
      }
      await using container = await start(network, service("/backup/second"));
      await eventually(async () => expect(container.process.stderr).toContain("the backup has succeeded"));
      await container.run("qdfs doctor; qdfs backup --verify /backup/second");
    });

    test("does not let its user run a program of its own as root, and has no package cache", async () => {
      using network = new Network(1);
      const idle = { entrypoint: ["sleep"], command: ["infinity"], volumes: { "/export": hostDirectory() } };
      await using container = await start(network, idle);
      await eventually(() => container.run("true"));
      const said = await container.run(`cd /home/qdfs
        for name in realpath mountpoint find chown; do printf '#!/bin/sh\\n: > /home/qdfs/was-run\\n' > $name; chmod +x $name; done
        PATH=/home/qdfs:$PATH BASH_ENV=/home/qdfs/find sudo -n /usr/local/bin/claim-volume /export
        stat -c %u /export; ls was-run 2>/dev/null || true; ls -A /var/cache/apt`);
      expect(said).toBe("1000\n");
    });

    test("takes an entry point that makes a bucket with mkdir", async () => {
      const command = ["-c", 'mkdir -p /data/uploads && minio server --address ":9000" --console-address ":9001" /data'];
      await expectServes({ entrypoint: ["sh"], command, environment: KEY_VARIABLES, volumes: { "/data": hostDirectory() } });
    });

    test("speaks HTTPS with the certificate that is mounted where MinIO looks for it, once it may read the key", async () => {
      const certs = hostDirectory();
      run(bash(makeCertificate("10.0.0.1")), certs);
      using network = new Network(1);
      const service = { entrypoint: ["/opt/bin/minio"], volumes: { "/data": await namedVolume(), "/root/.minio/certs": certs } };
      await using refused = await start(network, service);
      expect(await refused.process.ended).toBe(Exit.LOCAL);
      expect(refused.process.stderr).toContain("chown 1000 /root/.minio/certs/private.key");
      run(["chown", "1000", "private.key"], certs);
      await using container = await start(network, service);
      await healthy(container);
      const secure = { ...bucket, url: bucket.url.replace("http", "https") };
      await network.run(`export CURL_CA_BUNDLE=${certs}/public.crt\n${putObjects(secure)}\n${getObjects(secure)}`);
    });

    test("runs read-only, without privileges, and as any user, with or without a /tmp", async () => {
      const confined = { isReadOnly: true, isConfined: true };
      await expectServes({ ...confined, volumes: { "/data": await namedVolume() } });
      await expectServes({ ...confined, user: "4711:4711", tmpfs: ["/tmp"], volumes: { "/data": await namedVolume() } });
    });

    test.each([
      ["a part of MinIO's data", ".minio.sys/config.json", "qdfs import"],
      ["other files of root's", "notes/todo.txt", "chown -R 1000:1000"],
    ])("leaves a volume with %s as it is, and says what to do", async (_, file, advice) => {
      const volume = hostDirectory();
      mkdirSync(dirname(join(volume, file)));
      writeFileSync(join(volume, file), "{}");
      using network = new Network(1);
      await using container = await start(network, { volumes: { "/data": volume } });
      expect(await container.process.ended).toBeGreaterThan(0);
      expect(container.process.stderr).toContain(advice);
      expect({ owner: statSync(volume).uid, names: readdirSync(volume) }).toEqual({ owner: 0, names: [dirname(file)] });
    });

    test("starts on root's volume of MinIO and changes no owner, or names the one directory that it needs", async () => {
      const minio = new MinioWriter(hostDirectory());
      minio.object("uploads/old", { body: "from MinIO" });
      const service = { environment: KEY_VARIABLES, volumes: { "/data": minio.root } };
      using network = new Network(1);
      {
        await using confined = await start(network, { ...service, isConfined: true });
        expect(await confined.process.ended).toBe(Exit.LOCAL);
        expect(confined.process.stderr).toContain("install -d -o 1000 /data/.qdfs");
      }
      await using container = await start(network, service);
      await healthy(container);
      const signed = `--aws-sigv4 aws:amz:us-east-1:s3 -u '${KEY.accessKey}:${KEY.secretKey}' -H x-amz-content-sha256:UNSIGNED-PAYLOAD`;
      expect(await network.run(`curl -fsS --noproxy '*' ${signed} ${bucket.url}/old`)).toBe("from MinIO");
      expect(run(bash("find . -path ./.qdfs -prune -uid 1000 -print -o ! -uid 0 -print"), minio.root).trim()).toBe("./.qdfs");
      expect(await container.stop()).toBe(0);
    });

    test("is built by the Dockerfile from the sources alone", async () => {
      // In place of the public image with Node.js: Debian, this machine's Node.js and npm, and its way to npm's registry.
      const node = directory();
      run(["tar", "-xf", await debian(), "-C", node]);
      cpSync(realpathSync(Bun.which("node") ?? ""), join(node, "usr/bin/node"));
      cpSync(join(realpathSync(Bun.which("npm") ?? ""), "../.."), join(node, "usr/lib/node_modules/npm"), { recursive: true });
      symlinkSync("../lib/node_modules/npm/bin/npm-cli.js", join(node, "usr/bin/npm"));
      cpSync("/etc/ssl/certs/ca-certificates.crt", join(node, "etc/npm.crt"));
      writeFileSync(join(node, "root/.npmrc"), `cafile=/etc/npm.crt\nregistry=${run(["npm", "config", "get", "registry"])}`);

      const store = new ImageStore(directory());
      store.import(node, "localhost/node");
      store.import(await debian(), "localhost/debian");
      // The build is a quick one, because npm.test.ts runs the same script with machine code, also without other compilers.
      const values = ["BUILD_IMAGE=localhost/node", "BASE_IMAGE=localhost/debian", "QDFS_QUICK_BUILD=1"];
      const sources = directory();
      const commit = commitSources(sources);
      const archive = join(directory(), "image.tar");
      store.build(
        sources,
        values.map((value) => `--build-arg=${value}`),
        archive,
      );
      store.clear();
      const built = unpack(archive);
      expect(run([join(built.rootfs, "usr/local/bin/qdfs"), "--version"])).toBe(`${VERSION} (commit ${commit})\n`);
      await expectServes({ volumes: { "/data": hostDirectory() } }, async () => built);
    });
  });
});
